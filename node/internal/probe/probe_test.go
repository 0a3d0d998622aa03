package probe

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

func TestAProbeGivesAListenerNoConnection(t *testing.T) {
	need.TCPFilters(t)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	at := l.Addr().(*net.TCPAddr).AddrPort()
	if passed, err := knock(at, false); !passed || err != nil {
		t.Fatalf("passed %v, %v", passed, err)
	}
	// The queue is in order, so a connection of the probe would come first.
	client, err := net.Dial("tcp", at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	first, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != client.LocalAddr().String() {
		t.Errorf("the listener has accepted %v before its client", first.RemoteAddr())
	}
}

func TestAProbePassesWhereTheKernelRefusesIt(t *testing.T) {
	need.TCPFilters(t)
	// A socket that is bound and does not listen keeps the port from other tests.
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	name, _ := unix.Getsockname(fd)
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(name.(*unix.SockaddrInet4).Port))
	if passed, err := knock(at, false); !passed || err != nil {
		t.Errorf("TCP: passed %v, %v", passed, err)
	}

	// A connected socket takes no datagrams of others.
	taken, err := net.Dial("udp", at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	at = taken.LocalAddr().(*net.UDPAddr).AddrPort()
	if passed, err := knock(at, true); !passed || err != nil {
		t.Errorf("UDP: passed %v, %v", passed, err)
	}
	if hasNoSocket(at) {
		t.Errorf("%v counts as vacant", at)
	}
}

func TestTargetsAreTheProxysPortsAtTheHostsOwnAddress(t *testing.T) {
	c, found := config.Parse("x.hcl", []byte(`
vip "public" { address = "192.0.2.10/24" }
vip "six" { address = "2001:db8::10/64" }
frontend "web" {
  vip     = ["public", "six"]
  http    = 80
  backend = "b"
}
frontend "dns" {
  bind    = "0.0.0.0"
  udp     = 53
  backend = "c"
}
frontend "kernel" {
  vip        = "public"
  tcp        = 81
  forwarding = "nat"
  backend    = "d"
}
frontend "local" {
  bind    = "127.0.0.1"
  http    = 82
  backend = "b"
}
backend "b" {
  server "s1" { address = "198.51.100.21:8080" }
}
backend "c" {
  server "s1" { address = "198.51.100.21:53" }
}
backend "d" {
  server "s1" { address = "198.51.100.21:81" }
}
`))
	if c == nil {
		t.Fatal(found)
	}
	advertise := netip.MustParseAddr("198.51.100.1")
	host := []netip.Addr{netip.MustParseAddr("192.0.2.10"), advertise, netip.MustParseAddr("192.0.2.1")}
	var got []string
	for _, each := range targetsOf(c, host, advertise) {
		got = append(got, fmt.Sprint(each.port, each.at, each.vips, each.frontends))
	}
	if want := []string{"80/tcp 192.0.2.1 [public] [web]", "80/tcp 192.0.2.10 [public] [web]", "80/tcp 2001:db8::10 [six] [web]", "53/udp 192.0.2.1 [public] [dns]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Each word is a round with two peers. Its first letter is the result: the probe Passes, passes
// from One peer only, Fails, fails while a Client arrives or the network is Lost or Suspected, or
// there is No answer. Its second letter is the port on the peers: Open, Admitting clients only, or
// Unknown.
func TestWhenAPortIsClosed(t *testing.T) {
	for name, c := range map[string]struct {
		rounds string
		closed bool
	}{
		"forgotten on one host":         {"FO FO FO FO", true},
		"closed later on all hosts":     {"PO FU FU FU FU", true},
		"lost packets":                  {"PO FO FO PO FO FO", false},
		"one peer's own firewall":       {"OO OO OO OO", false},
		"never open on any host":        {"FU FU FU FU FU", false},
		"opened host by host":           {"FU FU FU FO FO PO", false},
		"certain clients here":          {"PO FO FO FO FO CO FO FO FO FO", false},
		"certain clients on the holder": {"PO FU FU FU FU FA FU FU FU FU", false},
		"the whole network is lost":     {"PO FO FO FO LO LO", false},
		"the network may be lost":       {"PO FO FO SO SO SO SO", false},
		"the network was not lost":      {"PO FO FO SO SO FO", true},
		"closed before the suspicion":   {"PO FO FO FO FO SO", true},
		"repaired just after a probe":   {"PO FO FO FO FO CO", true},
		"repaired":                      {"FO FO FO FO PO", false},
		"no peer answers":               {"PO NU NU NU NU", false},
		"closed, and no peer answers":   {"FO FO FO FO NU", true},
	} {
		var l ledger
		l.follow([]*target{{port: port{Number: 80}, at: netip.MustParseAddr("192.0.2.1"), vips: []string{"public"}, frontends: []string{"web"}}})
		now, clients := time.Unix(0, 0), uint64(7)
		for _, round := range strings.Fields(c.rounds) {
			now = now.Add(time.Minute)
			own := map[byte]standing{'O': open, 'A': admits}[round[1]]
			answers := []answer{
				{node: "lb2", Results: []result{{Passed: round[0] == 'P', Own: own}}},
				{node: "lb3", Results: []result{{Passed: round[0] == 'P' || round[0] == 'O', Own: own}}},
			}
			switch round[0] {
			case 'N':
				answers = nil
			case 'C':
				clients++
			}
			l.record(now, l.request(now, nil, nil), answers, func() map[string]vipstate.Clients { return map[string]vipstate.Clients{"web": {Connections: clients}} })
			l.excuse(func(string) (bool, bool) { return round[0] == 'L', round[0] == 'S' })
		}
		if alarms := l.facts().Alarms(); (len(alarms) == 1) != c.closed || len(alarms) > 1 {
			t.Errorf("%s: %v", name, alarms)
		}
	}
}

// Each word is a round, 30 s after the last. Its first letter is what this node does with the VIP:
// it Holds it, is a Standby, or a standby whose probe has Witnessed it open. Its second letter is
// where probes fail: at the VIP, at All addresses, or Nowhere; or those of a standby are Unclear.
func TestWhenAPortIsClosedAtTheVIP(t *testing.T) {
	for rounds, want := range map[string]string{
		"HN HV HV HV HV":             "192.0.2.10",
		"WV HV HV HV HV":             "192.0.2.10",
		"HV HV HV HV HV":             "",
		"SN SN SV SV SV SV":          "192.0.2.10",
		"SV SV SV SV SV":             "",
		"SN SU SU SU SU":             "",
		"HN HV HV HV HV SN":          "",
		"HN HA HA HA HA":             "192.0.2.1",
		"HN HA HA HA HA SN":          "",
		"HN HV HV HV HV SU SU":       "192.0.2.10",
		"HN HV HV HV HV SU SU SU SU": "",
	} {
		own := &target{port: port{Number: 80}, at: netip.MustParseAddr("192.0.2.1"), vips: []string{"public"}, frontends: []string{"web"}}
		virtual := *own
		virtual.port.Network, virtual.at = netip.MustParsePrefix("192.0.2.10/32"), netip.MustParseAddr("192.0.2.10")
		virtual.virtual, virtual.sibling = true, own.port
		var l ledger
		l.follow([]*target{own, &virtual})
		now := time.Unix(0, 0)
		for _, round := range strings.Fields(rounds) {
			now = now.Add(30 * time.Second)
			l.witness(probe{Port: virtual.port}, round[0] == 'W')
			q, a := l.request(now, nil, func(string) bool { return round[0] == 'H' }), answer{node: "lb2"}
			for _, p := range q.Probes {
				passed := round[1] == 'N' || round[1] != 'A' && p.Port == own.port
				a.Results = append(a.Results, result{Passed: passed, Void: !passed && round[1] == 'U'})
			}
			l.record(now, q, []answer{a}, func() map[string]vipstate.Clients { return nil })
			l.excuse(func(string) (bool, bool) { return false, false })
		}
		var got []string
		alarms := l.facts().Alarms()
		for _, a := range alarms {
			got = append(got, strings.Fields(a.Subject)[2])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: closed at %q, want %q", rounds, got, want)
		}
	}
}

func TestManyPortsTakeTurns(t *testing.T) {
	var targets []*target
	for i := range 100 {
		targets = append(targets, &target{port: port{Number: uint16(i), UDP: i < 4}, at: netip.MustParseAddr("192.0.2.1")})
	}
	var l ledger
	l.follow(targets)
	probed := map[uint16]bool{}
	for i := range int64(3) {
		now := time.Unix(i, 0)
		q := l.request(now, func(at netip.AddrPort) bool { return at.Port() != 0 }, nil)
		if len(q.Probes) > maxProbes {
			t.Fatalf("a round has %d probes", len(q.Probes))
		}
		for _, p := range q.Probes {
			probed[p.At.Port()] = true
		}
		l.record(now, q, []answer{{Results: slices.Repeat([]result{{Passed: true}}, len(q.Probes))}}, nil)
	}
	if len(probed) != 3*maxProbes || probed[0] {
		t.Errorf("%d ports were probed; the one with a socket: %v", len(probed), probed[0])
	}
}

func TestTheDiskAlarmEndsWithTheRepair(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var d diskProbe
		go d.run(ctx, dir, func(write func() error) error { return write() })
		codes := func() (all []string) {
			time.Sleep(2 * diskEvery)
			synctest.Wait()
			for _, a := range d.alarms(dir) {
				all = append(all, a.Code)
			}
			return all
		}
		if got := codes(); !slices.Equal(got, []string{"disk_unwritable"}) {
			t.Errorf("before the repair: %v", got)
		}
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if got := codes(); got != nil {
			t.Errorf("after the repair: %v", got)
		}
	})
}

func TestAHealthyDiskIsSeldomWritten(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var d diskProbe
		go d.run(ctx, dir, func(probe func() error) error { return probe() })
		texts := map[string]bool{}
		for range writeEvery/diskEvery + 2 {
			time.Sleep(diskEvery)
			synctest.Wait()
			text, _ := os.ReadFile(filepath.Join(dir, diskFile))
			texts[string(text)] = true
		}
		if len(texts) != 2 {
			t.Errorf("%d writes in a little more than %v, want 2", len(texts), writeEvery)
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(diskEvery)
		synctest.Wait()
		if len(d.alarms(dir)) != 1 {
			t.Error("a failure between two writes was not found")
		}
	})
}

// After a switchover the active node asks for a probe of the VIP, which the previous node still has.
func TestANodeDoesNotProbeItsOwnAddress(t *testing.T) {
	own := probe{At: netip.MustParseAddrPort("127.0.0.1:80")}
	got := New(Options{}).answer(request{Probes: []probe{own}}).Results[0]
	if !got.Void || got.Passed {
		t.Errorf("got %+v, want no result", got)
	}
}

func TestAPeerThatReachesNoServerClosesNoPort(t *testing.T) {
	for probers, want := range map[string]bool{"sick": false, "healthy sick": true} {
		e := &entry{failing: true, failures: closedAfter, probers: strings.Fields(probers)}
		l := ledger{entries: []*entry{e}}
		l.discount(time.Now(), func(node string) bool { return node == "sick" })
		if e.closed() != want {
			t.Errorf("probed by %s: closed is %v", probers, e.closed())
		}
	}
}

func TestAClosedClusterPortIsAnAlarmThatMovesNothing(t *testing.T) {
	var l ledger
	l.follow([]*target{clusterTarget(&config.Node{Port: 7940, Advertise: netip.MustParseAddr("192.0.2.1")})})
	now := time.Unix(1, 0)
	for _, phase := range []struct {
		open                    bool
		seconds, probes, alarms int
	}{{true, 60, 5, 0}, {false, 10, 3, 0}, {false, 30, 3, 1}, {true, 12, 1, 0}} {
		probes := 0
		for range phase.seconds {
			q := l.request(now, nil, nil)
			probes += len(q.Probes)
			l.record(now, q, []answer{{node: "lb2", Results: []result{{Passed: phase.open}}}}, nil)
			now = now.Add(time.Second)
		}
		facts := l.facts()
		if probes != phase.probes || len(facts) != phase.alarms || len(facts.Without(fact.ClusterPortClosed)) > 0 {
			t.Errorf("%+v: %d probes, %+v", phase, probes, facts)
		}
	}
}
