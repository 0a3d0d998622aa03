//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// alarmed waits until so many alarms have that code.
func (s *stage) alarmed(code string, want int) *document.Status {
	s.t.Helper()
	return s.wait(fmt.Sprintf("%d alarms %s", want, code), func(st *document.Status) bool {
		return len(slices.DeleteFunc(slices.Clone(st.Alarms), func(a document.Alarm) bool { return a.Code != code })) == want
	})
}

// streamTo opens a long connection. The function that it returns fails the test if that is lost.
func (s *stage) streamTo(a netip.Addr) (intact func(when string)) {
	s.t.Helper()
	st := &lab.Stream{Target: netip.AddrPortFrom(a, tcpPort), Every: 20 * time.Millisecond}
	s.background("a stream", func(ctx context.Context) error { return st.Run(ctx, s.client) })
	intact = func(when string) {
		s.t.Helper()
		before := st.Report().Echoed
		s.until(when+": the stream goes on", func() bool { return st.Report().Echoed > before+1 || !st.Report().Cut.IsZero() })
		if report := st.Report(); !report.Cut.IsZero() {
			s.t.Fatalf("%s: the stream is lost: %s", when, report.Why)
		}
	}
	intact("at the start")
	return intact
}

// The router ends all sessions, and takes the holder back last.
func TestLossOfAllSessionsMovesNothing(t *testing.T) {
	r := newRacks(t, "BIRD", nil)
	r.serve(r.config("", ""))
	holder, intact := r.routedTo(nil), r.streamTo(bgpVIP)
	epoch := r.whole().VIPs[0].Epoch
	r.bird(`disable "lb*"`)
	r.alarmed("bgp_no_router", 3)
	for _, h := range append(r.others(holder), holder.Host) {
		r.bird(fmt.Sprintf(`enable "%s_*"`, h.Name))
	}
	r.ready()
	intact("after the sessions have returned")
	if now := r.whole().VIPs[0].Epoch; now != epoch {
		t.Errorf("the epoch was %v, and is %v", epoch, now)
	}
}

// A switch takes the carrier from all nodes. The holder gets it back last.
func TestLossOfAllCarriersMovesNothing(t *testing.T) {
	s := newStage(t)
	s.whole()
	holder, intact := s.holding(), s.streamTo(vip)
	hosts := append(s.others(holder), holder.Host)
	for _, h := range hosts {
		s.must(s.world.Unplug(h))
	}
	s.until("the holder releases the address", func() bool { return strings.Contains(holder.GuardLogTail(20), "vip released") })
	for _, h := range hosts[:2] {
		s.must(s.world.Plug(h))
	}
	// A question to the cluster would wait for the holder, and outlast the standby's patience.
	standby := client.New(s.fleet.Node(hosts[0].Name).Socket())
	defer standby.Close()
	s.until("a standby waits", func() bool {
		r, err := standby.Node(s.ctx)
		return err == nil && strings.Contains(fmt.Sprint(r.Guard.Unable), "has only just returned")
	})
	s.must(s.world.Plug(holder.Host))
	s.whole()
	intact("after the carriers have returned")
}

// A wrong AS reaches one standby, and fails the apply. A good change then reaches all nodes, and no
// client notices.
func TestBGPSettingsReachOneNodeAfterTheOther(t *testing.T) {
	r := newRacks(t, "BIRD", nil)
	r.serve(r.config("", ""))
	holder, intact := r.routedTo(nil), r.streams(2)
	typo := filepath.Join(r.dir, "typo.hcl")
	r.must(os.WriteFile(typo, []byte(strings.ReplaceAll(r.config("", ""), "asn = 65000", "asn = 65009")), 0o600))
	out, err := holder.Skein(r.ctx, "apply", typo)
	if err == nil {
		t.Errorf("the apply has succeeded:\n%s", out)
	}
	r.contains("skein apply", fmt.Sprint(out, err), "the router is in AS 65000, and its peer block has asn = 65009", "skein rollback")
	if a := r.alarmed("bgp_change_failed", 1).Alarms; slices.ContainsFunc(a, func(a document.Alarm) bool { return a.Node == holder.Name }) {
		t.Errorf("the holder has tried the settings: %+v", a)
	}
	r.skein("rollback", "--yes")
	r.ready()
	r.alarmed("bgp_change_failed", 0)
	intact("after a wrong change")

	begin := time.Now()
	r.apply(r.config(`hold_time = "30s"`, ""))
	for _, n := range r.whole().Nodes {
		for _, p := range n.Report.BGP.Peers {
			if !p.Established || p.Since.Before(begin) {
				t.Errorf("%s has no new session after the apply: %+v", n.Name, p)
			}
		}
	}
	intact("after a good change")
}

// Without "direct", BIRD treats iBGP as multihop, and so its BFD, also within one subnet.
func TestBFDWithBIRDsInternalBGP(t *testing.T) {
	r := newRacksIn(t, "BIRD", []int{1}, func(b *lab.BGP) {
		b.More = fmt.Sprintf("protocol bgp lb1 { local 198.18.1.1 as 65000; neighbor %v as 65000; passive; bfd on; ipv4 { import all; export none; }; }\n", b.Neighbours[0].Addr)
		b.Neighbours = nil
	})
	r.apply("bgp {\nasn = 65000\npeer \"tor\" {\naddress = \"198.18.1.1\"\nasn = 65000\nbfd = true\n}\n}\n" +
		strings.Replace(r.service(""), fmt.Sprintf(`, "%v/128"`, bgpVIP6), "", 1))
	r.until("BFD is up", func() bool { return strings.Contains(r.skein("vip", "explain", "public"), "established, BFD up") })
}

// Each node has an FRR of its own, which reads skein's table as the manual shows. The route follows
// a planned move, and leaves a frozen holder by its MED. Then the VIP is spread.
func TestBGPByWayOfFRRsTable(t *testing.T) {
	find(t, "/usr/lib/frr/bgpd")
	r := newRacks(t, "BIRD", func(b *lab.BGP) { b.Password = "" })
	conf := strings.ReplaceAll(shown(t, "guides/bgp.md", "frr.conf of a node"), "65001", fmt.Sprint(r.bgp.NeighbourAS))
	for _, n := range r.fleet.Nodes() {
		session := fmt.Sprintf(" neighbor %v remote-as %d\n neighbor %[1]v timers connect 1\n", r.router.Gateway(n.Host.Rack()), r.bgp.ASN)
		own := lab.Router{Host: n.Host}
		r.must(own.StartFRR(lab.BGP{Dir: filepath.Join(r.dir, "frr-"+n.Name), ASN: r.bgp.NeighbourAS, Zebra: conf, More: session + conf}))
	}
	apply := func(vipLines string) {
		r.apply("bgp { table = 100 }\n" + strings.Replace(r.service(vipLines), fmt.Sprintf(`, "%v/128"`, bgpVIP6), "", 1))
	}
	apply("")
	routed := func(but *fleet.Node) (n *fleet.Node) {
		r.until("the router sends to one node", func() bool {
			hops := r.router.NextHops(bgpVIP)
			if len(hops) == 1 {
				n = r.fleet.Node(hops[0])
			}
			return len(hops) == 1 && n != but
		})
		return n
	}
	r.whole()
	first, intact := routed(nil), r.streamTo(bgpVIP)
	r.skein("vip", "move", "--no-wait", "public", r.others(first)[0].Name)
	second := routed(first)
	r.until("the former holder withdraws", func() bool { return !r.announcedBy(first) })
	intact("after a move")
	r.must(second.Host.Signal(unix.SIGSTOP))
	routed(second)
	if !r.announcedBy(second) {
		t.Error("the router has lost the frozen node's route, so the MED has decided nothing")
	}
	r.must(second.Host.Signal(unix.SIGCONT))

	needsEBPF(t)
	r.whole()
	apply("spread = true")
	r.until("the holder's route has survived its new MED", func() bool { return len(r.router.NextHops(bgpVIP)) == 3 })
}

// The holder loses a tenth of its packets. Its address moves, and cannot be moved back meanwhile.
func TestAddressLeavesALossyLink(t *testing.T) {
	s := newStage(t)
	s.whole()
	holder := s.holding()
	other := s.fleet.Node(s.others(holder)[0].Name)
	s.must(s.world.Lose(holder.Host, 10))
	s.until("the address moves", func() bool { return !slices.Contains([]string{"", holder.Name}, s.holder()) })
	s.alarmed("packet_loss", 1)
	s.until("the loss is shown", func() bool {
		out, _ := other.Skein(s.ctx, "node", "show", other.Name)
		return strings.Contains(out, "% lost")
	})
	s.until("a move back is refused", func() bool {
		_, err := other.Skein(s.ctx, "vip", "move", "public", holder.Name)
		return err != nil && strings.Contains(err.Error(), "has packet loss")
	})
}

// All agents stop, the holder's last. It serves new clients until one of the others is back.
func TestStoppingHolderServesUntilANodeReturns(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		n, err := s.fleet.Add(name)
		s.must(err)
		n.Drain = "30s" // The stream ends with the drain, which has to outlast two starts.
	}
	s.stageOn(webOf, echoOf)
	s.whole()
	holder, intact, begin := s.holding(), s.streamTo(vip), time.Now()
	for _, h := range s.others(holder) {
		s.must(s.fleet.Node(h.Name).Stop(s.ctx))
	}
	s.must(holder.Agent().Signal(unix.SIGTERM))
	s.until("the holder finds no taker", func() bool { return strings.Contains(holder.LogTail(100), "no other node takes over") })
	for _, h := range s.others(holder) {
		s.must(s.fleet.Node(h.Name).Start())
	}
	s.until("the address moves", func() bool { return !slices.Contains([]string{"", holder.Name}, s.holder()) })
	intact("after the move")
	if o := s.settled(begin); o.Errors["refused"] > 0 {
		t.Errorf("clients were refused: %v", o.Errors)
	}
}

// A lone node with an open TCP session refused new clients for its whole drain.
func TestLoneNodeAcceptsClientsWhileItStops(t *testing.T) {
	r := newSingle(t)
	n := r.fleet.Nodes()[0]
	r.apply(fmt.Sprintf("frontend \"db\" {\nbind = %q\ntcp = %d\nbackend = \"db\"\n}\nbackend \"db\" {\nserver \"db1\" { address = %q }\n}\n",
		n.Host.Addr, tcpPort, echoOf(r.stage, r.host("db1"))))
	intact := r.streamTo(n.Host.Addr)
	r.must(n.Agent().Signal(unix.SIGTERM))
	r.until("the node finds no taker", func() bool { return strings.Contains(n.LogTail(100), "no other node takes over") })
	r.streamTo(n.Host.Addr)
	intact("during the stop")
}
