//go:build e2e && long

package lab

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

func TestECMPKeepsTheConnectionsOfLivingNodesWithFRR(t *testing.T) { playECMP(t, "FRR") }

func TestPlannedChangesOfASpreadVIPBreakNoConnection(t *testing.T) {
	s := newSpreadStage(t, "", "", "")
	s.apply("", "")
	s.held()
	s.whole()
	s.connect(60)
	s.apply("spread = true", "")
	s.allServe()
	s.refill()
	s.intact("spread was switched on")
	first := s.fleet.Nodes()[0]
	for round := range *runs {
		holder, other := s.holding(), s.other()
		var wg sync.WaitGroup
		for _, n := range []*fleet.Node{holder, other} {
			wg.Go(func() { s.skein(n, "node", "drain", n.Name, "--drain", "1h", "--no-wait") })
		}
		wg.Wait()
		last := s.holding()
		s.serving(last.Name)
		if via := s.connect(20); via[last.Name] != 20 {
			t.Fatalf("new connections by node: %v, want all on %s", via, last.Name)
		}
		s.intact("two drains at once")
		s.skein(first, "node", "enable", holder.Name)
		s.skein(first, "node", "enable", other.Name)
		s.allServe()
		s.reshuffle()
		s.skein(first, "vip", "move", "public", s.other().Name)
		s.intact("two returns and a move")
		for _, n := range s.fleet.Nodes()[:3] {
			s.skein(n, "node", "upgrade", n.Name, "--drain", "1h")
			s.intact("the upgrade of " + n.Name)
		}
		s.allServe()

		joiner, err := s.fleet.Add(fmt.Sprint("lb4-", round))
		s.must(err)
		token, err := first.Token(s.ctx, "balancer")
		s.must(err)
		s.skein(joiner, "cluster", "join", first.Host.Addr.String(), "--config", joiner.Dir+"/node.hcl", "--token", token)
		s.restart(joiner)
		s.serving("lb1", "lb2", "lb3", joiner.Name)
		s.intact("a join")
		if via := s.connect(100); via[joiner.Name] == 0 {
			t.Fatalf("new connections by node: %v, want some on %s", via, joiner.Name)
		}
		for _, c := range s.forget(joiner.Name) {
			c.Close()
		}
		s.must(joiner.Stop(s.ctx))
		s.wantClean(joiner)
		s.skein(first, "node", "remove", joiner.Name, "--yes")
		s.fleet.Forget(joiner)
		s.intact("a stop")
	}

	s.apply("", "")
	holder := s.holding()
	s.serving(holder.Name)
	s.intact("spread was switched off")
	for _, n := range s.fleet.Nodes() {
		if n != holder {
			for _, c := range s.forget(n.Name) {
				c.Close()
			}
		}
	}
	s.wait("the directors to end", func(st *document.Status) bool { return len(st.VIPs[0].Shares) == 0 })
	s.intact("the last other connection has ended")
	for _, n := range s.fleet.Nodes() {
		s.wantClean(n)
	}
}

func TestASpreadVIPCarriesUDPAndHTTP3AndKeepsClientsSticky(t *testing.T) {
	s := newSpreadStage(t, "", "", "weight = 400")
	secure := &tls.Config{RootCAs: s.importCertificate(), ServerName: "lab.example.com"}
	s.apply("spread = true\n  virtual_mac = 51", fmt.Sprintf(`frontend "datagrams" {
  vip     = "public"
  udp     = 53
  backend = "datagrams"
  timeouts { idle = "10m" }
}
backend "datagrams" {
  check "none" {}
  server "db1" { address = "%[1]v" }
}
frontend "shop" {
  vip          = "public"
  https        = 443
  http3        = true
  certificates = ["lab"]
  backend      = "shop"
}
backend "shop" {
  server "web1" { address = "%[2]v" }
}
frontend "sticky" {
  vip     = "public"
  tcp     = 7
  backend = "sticky"
  timeouts { client = "1h" }
}
backend "sticky" {
  timeouts { server = "1h" }
  sticky "table" { key = client }
  server "db1" { address = "%[1]v" }
}
`, s.db, s.servers[0].addr))
	s.allServe()
	if via := s.connect(300); via["lb3"] < 160 || via["lb3"] > 240 {
		t.Errorf("connections by node: %v, want about 200 on lb3", via)
	}
	s.targets = []netip.AddrPort{netip.AddrPortFrom(vip, 7)}
	if via := s.connect(30); len(via) != 1 {
		t.Errorf("the connections of a sticky client by node: %v, want one node", via)
	}

	sessions := map[net.Conn]string{}
	addFlows := func() []string {
		nodes := map[string]bool{}
		for i := range 80 {
			c, err := s.client.Dial(s.ctx, "udp", netip.AddrPortFrom([]netip.Addr{vip, vip6}[i%2], 53).String())
			s.must(err)
			t.Cleanup(func() { c.Close() })
			node, session := s.viaUDP(c, 10)
			nodes[node], sessions[c] = true, session
		}
		return slices.Sorted(maps.Keys(nodes))
	}
	flowsStay := func(after string) {
		for c, want := range sessions {
			if _, got := s.viaUDP(c, 4000); got != want { // It is sent in fragments.
				t.Fatalf("after %s, a UDP flow comes from %s, and before from %s", after, got, want)
			}
		}
	}
	if nodes := addFlows(); len(nodes) != 3 {
		t.Errorf("UDP flows came through %v, want all nodes", nodes)
	}
	var requests []func() error
	for i := range 20 {
		client, end := (&carrier{target: netip.AddrPortFrom([]netip.Addr{vip, vip6}[i%2], 443), secure: secure}).http3(s.client)
		t.Cleanup(end)
		requests = append(requests, func() error { return getHTTP3(s.ctx, client, "/bytes/100000", io.Discard) })
	}
	request := func() {
		for _, get := range requests {
			s.must(get())
		}
	}
	request()
	first := s.fleet.Nodes()[0]
	s.skein(first, "node", "drain", "lb3", "--no-wait")
	s.serving("lb1", "lb2")
	flowsStay("a drain")
	request()
	if nodes := addFlows(); slices.Contains(nodes, "lb3") {
		t.Errorf("new UDP flows came through %v after the drain of lb3", nodes)
	}
	s.skein(first, "node", "enable", "lb3")
	next := map[bool]string{false: "lb1", true: "lb2"}[s.serving("lb1", "lb2", "lb3").Holder == "lb1"]
	s.skein(first, "vip", "move", "public", next)
	flowsStay("a return and a move")
	request()
	s.intact("a return and a move")
	for _, args := range [][]string{{"vip", "show", "public"}, {"top"}} {
		if out := s.skein(first, args...); !strings.Contains(out, "67 % of ") {
			t.Errorf("skein %s does not show the share of lb3:\n%s", args[0], out)
		}
	}

	// Its TCP connections keep a stopping agent running after it has closed its UDP ports.
	stopping := s.fleet.Node("lb3")
	s.must(stopping.Agent().Signal(unix.SIGTERM))
	for c := range sessions {
		s.until("another node serves a UDP flow", func() bool {
			reply := make([]byte, 100)
			_, err := c.Write(reply[:1])
			s.must(errors.Join(err, c.SetReadDeadline(time.Now().Add(time.Second))))
			n, err := c.Read(reply)
			if !errors.Is(err, os.ErrDeadlineExceeded) { // A datagram under way may be lost.
				s.must(err)
			}
			from, _, _ := strings.Cut(string(reply[:n]), "\n")
			return err == nil && s.world.HostAt(from) != stopping.Name
		})
	}
}

// The switch drops the frames of one node whose source is not that node's own address.
func TestANodeWhoseFramesAreFilteredTakesNoPartInSpread(t *testing.T) {
	s := newSpreadStage(t, "", "", "")
	nft := find(t, "nft")["nft"]
	filter := func(n *fleet.Node) {
		_, err := n.Host.Output(s.ctx, nft, fmt.Sprintf(`table netdev port { chain out { type filter hook egress device %s priority 0;
			ip saddr != { %v, %v } drop; }; }`, lab.Interface, n.Host.Addr, vip))
		s.must(err)
	}
	filter(s.fleet.Node("lb3"))
	s.apply("spread = true\n  prefer = [\"lb1\"]", "")
	s.serving("lb1", "lb2")
	if via := s.connect(60); via["lb3"] > 0 || via["lb2"] == 0 {
		t.Fatalf("connections by node: %v, want them on lb1 and lb2", via)
	}
	s.wait("the reason in the status", func(st *document.Status) bool {
		return st.Verdict == document.Degraded && strings.Contains(st.VIPs[0].Shares[2].Why, "drops test packets") &&
			slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == "spread_path_broken" })
	})

	filter(s.fleet.Node("lb1"))
	s.forget("lb2")
	s.serving("lb1")
	if via := s.connect(60); via["lb1"] != 60 {
		t.Fatalf("connections by node: %v, want the holder to serve alone", via)
	}
	s.intact("the holder's frames were filtered")
}

func TestACrashOfOneNodeOfASpreadVIPCostsOnlyItsConnections(t *testing.T) {
	s := newSpreadStage(t, "", "", "")
	s.apply("spread = true", "")
	s.allServe()
	if via := s.connect(300); min(via["lb1"], via["lb2"], via["lb3"]) < 50 {
		t.Fatalf("connections by node: %v, want about 100 each", via)
	}
	for range *runs {
		for _, fault := range []struct {
			what string
			node func() *fleet.Node
			kill bool
		}{{"power loss of the holder", s.holding, false}, {"power loss of another node", s.other, false}, {"kill -9 of the holder's agent", s.holding, true}} {
			n := fault.node()
			if fault.kill {
				s.fail(fault.what, n, n.Kill)
				s.ended(n)
				s.refill()
				s.restart(n)
			} else {
				s.fail(fault.what, n, n.Host.PowerOff)
				s.refill()
				s.powerOn(n)
			}
			s.allServe()
			s.intact("the return of " + n.Name)
			s.reshuffle()
		}
		// A node that hears nobody still sends heartbeats, and cannot report that it has a fault.
		deaf := s.other()
		s.fail("a cut of one direction", deaf, func() (err error) {
			for _, h := range s.others(deaf) {
				err = errors.Join(err, s.world.CutOneWay(h, deaf.Host))
			}
			return err
		})
		s.refill()
		s.must(s.world.Heal())
		s.allServe()
		s.intact("the end of the cut")
		s.must(deaf.Stop(s.ctx)) // It still has the sockets of its former clients.
		s.restart(deaf)
		s.allServe()

		n := s.holding()
		guard := s.guardOf(n)
		s.must(unix.Kill(guard, unix.SIGKILL))
		s.until("a new guard runs", func() bool { return s.guardOf(n) != guard && s.guardOf(n) != 0 })
		s.allServe()
		s.intact("kill -9 of the holder's guard")
	}
	if samples, _ := s.watch.TwoHolders(time.Time{}); samples > 0 {
		t.Errorf("two nodes answered ARP in %d samples", samples)
	}
}
