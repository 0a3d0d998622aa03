//go:build e2e

package lab

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// spreadStage is a cluster whose VIP is spread, with long connections through it.
type spreadStage struct {
	*stage
	targets []netip.AddrPort

	mu sync.Mutex
	// mu guards the following.
	conns []*lab.Connection
}

func viaOf(s *stage, h *lab.Host) netip.AddrPort {
	addr, err := h.ServeVia(echoPort)
	s.must(err)
	return addr
}

func needsEBPF(t *testing.T) {
	if !lab.HostRoot() {
		t.Skip("eBPF needs root")
	}
}

// harden gives a host strict reverse path filtering, and a firewall that drops every packet of a
// connection whose start it has not seen.
func (s *stage) harden(h *lab.Host) {
	s.t.Helper()
	s.must(h.Sysctl("net.ipv4.conf.all.rp_filter", "1"))
	_, err := h.Output(s.ctx, find(s.t, "nft")["nft"], `table inet host { chain input { type filter hook input priority 0; policy drop;
		ct state established,related accept; meta l4proto ipv6-icmp accept; ct state invalid drop;
		tcp flags & (syn | ack) == syn accept; meta l4proto udp accept; }; }`)
	s.must(err)
}

// newSpreadStage starts a cluster with a node for each line, which goes into its node.hcl.
func newSpreadStage(t *testing.T, lines ...string) *spreadStage {
	needsEBPF(t)
	s := &spreadStage{stage: newWorld(t), targets: []netip.AddrPort{netip.AddrPortFrom(vip, tcpPort), netip.AddrPortFrom(vip6, tcpPort)}}
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for i, line := range lines {
		n, err := s.fleet.Add(fmt.Sprint("lb", i+1), line)
		s.must(err)
		s.harden(n.Host)
	}
	s.bootOn(webOf, viaOf)
	return s
}

// apply applies a configuration with these lines in its vip, and more text at its end.
func (s *spreadStage) apply(lines, more string) {
	s.t.Helper()
	s.must(s.fleet.Nodes()[0].Apply(s.ctx, fmt.Sprintf(`vip "public" {
  address = ["%v/24", "%v/64"]
  %s
}
frontend "db" {
  vip     = "public"
  tcp     = %d
  backend = "db"
  timeouts { client = "1h" }
}
backend "db" {
  check "none" {}
  timeouts { server = "1h" }
  server "db1" { address = "%v" }
}
%s`, vip, vip6, lines, tcpPort, s.db, more), "spread"))
}

// serving waits until exactly these nodes take new connections.
func (s *spreadStage) serving(names ...string) document.VIPStatus {
	s.t.Helper()
	return s.wait(fmt.Sprint(names, " to serve"), func(st *document.Status) bool {
		var got []string
		for _, share := range st.VIPs[0].Shares {
			if share.Percent > 0 {
				got = append(got, share.Node)
			}
		}
		return st.VIPs[0].Holder != "" && slices.Equal(got, names)
	}).VIPs[0]
}

func (s *spreadStage) allServe() {
	s.t.Helper()
	var names []string
	for _, n := range s.fleet.Nodes() {
		names = append(names, n.Name)
	}
	s.serving(names...)
	s.whole()
}

// connect opens n connections, and returns their number by node. Every fifth one sends all the
// time.
func (s *spreadStage) connect(n int) map[string]int {
	s.t.Helper()
	via := map[string]int{}
	for i := range n {
		c, err := s.client.Connect(s.ctx, s.targets[i/2%len(s.targets)])
		s.must(err)
		via[c.Via]++
		s.mu.Lock()
		s.conns = append(s.conns, c)
		s.mu.Unlock()
		if i%5 == 0 {
			go func() {
				for tick := time.Tick(time.Second); ; c.Send(1) {
					select {
					case <-tick:
					case <-c.Ended():
						return
					}
				}
			}()
		}
	}
	return via
}

// intact fails the test unless every connection still carries packets of full size.
func (s *spreadStage) intact(after string) {
	s.t.Helper()
	for _, c := range s.conns {
		c.Send(3000)
	}
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	lost := map[string]int{}
	for _, c := range s.conns {
		if err := c.Await(ctx); err != nil {
			lost[c.Via+": "+err.Error()[strings.LastIndex(err.Error(), ":")+1:]]++
		}
	}
	if len(lost) > 0 {
		s.t.Fatalf("after %s, of %d connections these are lost: %v", after, len(s.conns), lost)
	}
}

// forget removes the connections of a node, and returns them.
func (s *spreadStage) forget(node string) (gone []*lab.Connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = slices.DeleteFunc(s.conns, func(c *lab.Connection) bool {
		if c.Via == node {
			gone = append(gone, c)
		}
		return c.Via == node
	})
	return gone
}

// counted opens a connection to a node, and waits until all peers know exactly that node's ones.
func (s *spreadStage) counted(n *fleet.Node) {
	s.t.Helper()
	for s.connect(1)[n.Name] == 0 {
	}
	want := 0
	for _, c := range s.conns {
		if c.Via == n.Name {
			want++
		}
	}
	s.wait("the peers to know the connections of "+n.Name, func(st *document.Status) bool {
		return !slices.ContainsFunc(st.Nodes, func(peer document.NodeStatus) bool {
			return peer.Report == nil || slices.ContainsFunc(peer.Report.Peers, func(p document.PeerReport) bool { return p.Name == n.Name && p.Connections != want })
		})
	})
}

// fail applies a fault to a node. Its clients have to learn of it, even the silent ones, and no
// other client may lose its connection.
func (s *spreadStage) fail(what string, n *fleet.Node, fault func() error) {
	s.t.Helper()
	s.counted(n)
	own := s.forget(n.Name)
	begin := time.Now()
	s.must(fault())
	for _, c := range own {
		select {
		case <-c.Ended():
		case <-time.After(patience):
			s.t.Fatalf("after %s, a client of %s still waits", what, n.Name)
		}
	}
	s.t.Logf("%s: its %d clients knew after %v", what, len(own), time.Since(begin).Round(time.Millisecond))
	s.intact(what)
	// The packets that have woken them must not keep the firewall from admitting their ports again.
	for _, other := range s.others(n) {
		s.until(other.Name+" tracks no connection from the VIP to a client", func() bool {
			tracked, err := other.Output(s.ctx, "cat", "/proc/net/nf_conntrack")
			s.must(err)
			return !regexp.MustCompile(fmt.Sprintf(`sport=%d dport=\d+ \[UNREPLIED\]`, tcpPort)).MatchString(tracked)
		})
	}
}

// refill tops the connections up to 300.
func (s *spreadStage) refill() { s.connect(300 - len(s.conns)) }

func (s *spreadStage) other() *fleet.Node {
	holder := s.holding()
	return s.fleet.Nodes()[(slices.Index(s.fleet.Nodes(), holder)+1)%len(s.fleet.Nodes())]
}

// reshuffle replaces half of the connections, so that every node has some.
func (s *spreadStage) reshuffle() {
	s.mu.Lock()
	for _, c := range s.conns[:len(s.conns)/2] {
		c.Close()
	}
	s.conns = s.conns[len(s.conns)/2:]
	s.mu.Unlock()
	s.refill()
}

// guardOf returns the process ID of a node's guard, or zero.
func (s *stage) guardOf(n *fleet.Node) int {
	pids, err := n.Host.Processes()
	s.must(err)
	for _, pid := range pids {
		if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); strings.Contains(string(args), "\x00guard\x00") {
			return pid
		}
	}
	return 0
}

func (s *spreadStage) powerOn(n *fleet.Node) {
	s.t.Helper()
	s.ended(n)
	s.must(n.Host.PowerOn())
	s.harden(n.Host)
	s.restart(n)
}

// wantClean fails the test if a node has left anything of its director in the kernel.
func (s *stage) wantClean(n *fleet.Node) {
	s.t.Helper()
	s.until(n.Name+" has removed its program", func() bool {
		_, err := os.Stat(n.Data + "/ebpf-director.json")
		return err != nil
	})
	if routes, err := n.Host.Output(s.ctx, "ip", "route", "show", "table", "all", "proto", "116"); err != nil || routes != "" {
		s.t.Errorf("routes on %s: %q, %v", n.Name, routes, err)
	}
}

// viaUDP sends a datagram, and returns the node and the port from which the server has got it.
func (s *spreadStage) viaUDP(c net.Conn, size int) (node, session string) {
	s.t.Helper()
	_, err := c.Write(make([]byte, size))
	s.must(err)
	s.must(c.SetReadDeadline(time.Now().Add(patience)))
	reply := make([]byte, 1<<16)
	n, err := c.Read(reply)
	s.must(err)
	session, echo, _ := strings.Cut(string(reply[:n]), "\n")
	if len(echo) != size {
		s.t.Fatalf("sent %d bytes, and got %d back", size, len(echo))
	}
	return s.world.HostAt(session), session
}
