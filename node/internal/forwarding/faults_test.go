package forwarding

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/node/internal/mute"
)

// Each case has two seconds of traffic, after which the probes that are due get these responses.
func TestTrafficRaisesASuspicionAndAProbeDecides(t *testing.T) {
	type counters = forward.Counters
	const tcp, udp, nat, direct = unix.IPPROTO_TCP, unix.IPPROTO_UDP, forward.NAT, forward.Direct
	failing := counters{Attempts: 20, BytesIn: 1200}
	for _, c := range []struct {
		what                   string
		path                   path
		traffic, others        counters
		syn, control, datagram response
		want                   cause
	}{
		{"no traffic", path{protocol: tcp, method: nat}, counters{}, counters{}, silent, silent, 0, healthy},
		{"forged SYNs", path{protocol: tcp, method: direct}, failing, counters{}, accepted, accepted, 0, healthy},
		{"one handshake of many", path{protocol: tcp, method: direct}, counters{Attempts: 20, Opened: 1}, counters{}, silent, accepted, 0, healthy},
		{"a probe that cannot be sent", path{protocol: tcp, method: nat}, failing, counters{}, notSent, notSent, 0, healthy},
		{"a stopped service", path{protocol: tcp, method: nat}, failing, counters{}, refused, refused, 0, refuses},
		{"a host that is off", path{protocol: tcp, method: nat}, failing, counters{}, silent, silent, 0, unreachable},
		{"a server without the address", path{protocol: tcp, method: direct}, failing, counters{}, silent, accepted, 0, ignoresRoute},
		{"the same with UDP", path{protocol: udp, method: direct}, failing, counters{}, silent, refused, silent, ignoresRoute},
		{"a firewall for all but UDP", path{protocol: udp, method: direct}, failing, counters{}, silent, silent, silent, healthy},
		{"a stopped UDP service", path{protocol: udp, method: direct}, failing, counters{}, refused, refused, refused, refuses},
		{"refusals that leave none for the probe", path{protocol: udp, method: nat}, counters{Attempts: 9, Refused: 6}, counters{}, 0, 0, silent, refuses},
		{"a service that never replies", path{protocol: udp, method: nat}, failing, failing, 0, 0, silent, healthy},
		{"the only one that does not reply", path{protocol: udp, method: nat}, failing, counters{Attempts: 20, Answered: 20}, 0, 0, silent, noReplies},
		{"one bad client with its own server", path{protocol: udp, method: nat, byClient: true}, failing, counters{Attempts: 20, Answered: 20}, 0, 0, silent, healthy},
	} {
		e, now, group, sibling := &evidence{}, time.Now(), &mute.Group{}, &evidence{}
		e.observe(c.path, counters{}, group, now)
		sibling.observe(c.path, counters{}, group, now)
		sibling.observe(c.path, c.others, group, now)
		e.observe(c.path, c.traffic, group, now)
		if e.observe(c.path, c.traffic, group, now) {
			x := e.examine(c.path, c.traffic)
			for p, got := range map[*probe]response{x.syn: c.syn, x.control: c.control, x.datagram: c.datagram} {
				if p != nil {
					p.response = got
				}
			}
			e.judge(c.path, x, c.traffic, now)
		}
		if got := e.verdict(); got.cause != c.want {
			t.Errorf("%s: got cause %d (%s), want %d", c.what, got.cause, got.why, c.want)
		}
		// The server is repaired, and has no clients that could show it.
		now = now.Add(mute.For)
		if e.observe(c.path, c.traffic, group, now) {
			e.judge(c.path, examination{syn: &probe{response: accepted}, datagram: &probe{response: silent}}, c.traffic, now)
		}
		if got := e.verdict(); got.cause != healthy {
			t.Errorf("%s: the server stays down: %s", c.what, got.why)
		}
	}
}

func TestAFaultyServerGetsNoClientsUnlessItIsTheLast(t *testing.T) {
	p := planOf(t, "direct", "server \"d\" {\naddress = \"198.18.0.4:80\"\nbackup = true\n}")
	for _, c := range []struct {
		faulty     string
		proxyHelps bool
		want       string
	}{{"a", true, "bcb"}, {"abc", true, "d"}, {"abcd", false, "abacba"}, {"abcd", true, "proxy"}} {
		found := faults{}
		for _, s := range p.Backends[0].Servers {
			if strings.Contains(c.faulty, s.Name) {
				found[forward.CounterKey{Frontend: idOf("f"), Server: serverID(s)}] = fault{cause: refuses, proxyHelps: c.proxyHelps}
			}
		}
		result := compile(p, network{}, found, &compiled{})
		got := turns(result)
		if result.setup.Listeners[front].Method == forward.Proxy {
			got = "proxy"
		}
		if got != c.want {
			t.Errorf("without %s: got %s, want %s", c.faulty, got, c.want)
		}
	}
}

func TestAnIdleClientOfDirectIsAskedLessAndLessOften(t *testing.T) {
	e := forward.Entry{Flow: forward.FlowOf(client, front), Connection: forward.Connection{Method: forward.Direct}}
	var asked []time.Duration
	for idle := time.Duration(0); idle < 10*time.Minute; idle += sweepEvery {
		if mayBeReset(e, forward.Time(idle-sweepEvery), forward.Time(idle)) {
			asked = append(asked, idle)
		}
	}
	if len(asked) != 4 || asked[0] != 6*time.Second || asked[3] != 320*time.Second {
		t.Errorf("asked after %v", asked)
	}
}

func TestANodeTakesNewFlowsOnlyAtItsOwnVIPs(t *testing.T) {
	p, now := planOf(t, "nat", ""), time.Now()
	conf := &config.Config{VIPs: []*config.VIP{{Name: "v", Addresses: []netip.Prefix{netip.MustParsePrefix("198.18.0.100/24")}}}}
	before := &applied{}
	for _, step := range []struct {
		what      string
		addressed bool
		want      forward.Method
	}{{"a standby", false, forward.Proxy}, {"the holder", true, forward.NAT}, {"just after a move", false, forward.NAT}, {"later", false, forward.Proxy}} {
		a := appliedOf(p, 0)
		a.places.addressed = map[string]bool{"v": step.addressed}
		a.leaveToHolders(conf, network{}, before, now)
		if got, routes := a.setup.Listeners[front].Method, a.setup.Transit[front.Address] != 0; got != step.want || routes == step.addressed {
			t.Errorf("%s: got method %d, and routes the address: %v", step.what, got, routes)
		}
		before, now = a, now.Add(2*lateClients)
	}
}

func TestAUDPFlowOutlivesTheChangeToAProxy(t *testing.T) {
	p := planOf(t, "nat", "")
	before, proxy := compile(p, network{}, nil, &compiled{}), planOf(t, "proxy", "")
	proxy.Frontends[0].Mode = config.UDP
	a := &applied{compiled: compile(proxy, network{}, nil, before), held: map[forward.Address]time.Time{front.Address: {}}}
	e := entryOf(p, 1, forward.Now())
	if got := a.fateOf(e, e.Seen, nil); got != keep {
		t.Errorf("got the fate %d", got)
	}
}

func TestOnlyRealClientsCountAsStuck(t *testing.T) {
	for _, c := range []struct {
		what           string
		once, repeated int
		link           uint32
		known, want    bool
	}{
		{"forged SYNs of a known client", 100, 5, 2, true, false},
		{"forged SYNs without a route", 100, 5, 3, false, false},
		{"repeated SYNs of a stranger", 0, 100, 2, false, false},
		{"a known client", 2, 3, 2, true, true},
		{"a client without a route", 2, 3, 3, false, true},
	} {
		s := &handshakeSample{known: map[forward.Address]bool{client.Address: c.known}}
		for i := range c.once + c.repeated {
			e := forward.Entry{Flow: forward.FlowOf(client, front), Connection: forward.Connection{Answered: true, ClientLink: c.link, BytesIn: 60}}
			if i < c.repeated {
				e.BytesIn *= 2
			}
			s.add(e, 0)
		}
		if _, got := s.stuck(network{}); got != c.want {
			t.Errorf("%s: got %v", c.what, got)
		}
	}
}

func TestOnlyRealClientsShowThatADirectServerMissesThem(t *testing.T) {
	key := forward.CounterKey{Frontend: 1, Server: 1}
	for _, c := range []struct {
		what                  string
		known, repeat, reset  bool
		completed, bySiblings int
		want                  bool
	}{
		{what: "clients that have connected before", known: true, bySiblings: 1, want: true},
		{what: "strangers that repeat their SYN, while other servers work", repeat: true, bySiblings: 20, want: true},
		{what: "forged SYNs", bySiblings: 20},
		{what: "repeated forged SYNs at a quiet site", repeat: true},
		{what: "a monitor that resets each handshake", known: true, reset: true, bySiblings: 20},
		{what: "a server that reaches some clients", known: true, completed: 1, bySiblings: 20},
	} {
		s := newDirectSample()
		add := func(n int, from netip.AddrPort, conn forward.Connection) {
			conn.Frontend, conn.Method = 1, forward.Direct
			e := forward.Entry{Flow: forward.FlowOf(forward.EndpointOf(from, unix.IPPROTO_TCP), front), Connection: conn}
			for range n {
				s.add(e, 2*time.Second)
			}
		}
		served, waits := netip.MustParseAddrPort("198.18.1.1:4000"), netip.MustParseAddrPort("198.18.1.2:4000")
		add(c.completed, served, forward.Connection{Server: 1, WasOpen: true, Born: 2})
		add(c.bySiblings, served, forward.Connection{Server: 2, WasOpen: true})
		if c.known {
			waits = served
		}
		opening := forward.Connection{Server: 1, State: forward.Opening, BytesIn: 60, Born: 1}
		if c.repeat {
			opening.BytesIn *= 2
		}
		if c.reset {
			opening.State = forward.Closed
		}
		add(minStuck, waits, opening)
		if got := s.waitingFor(key).IsValid(); got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
	}
}
