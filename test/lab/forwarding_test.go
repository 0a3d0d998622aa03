//go:build e2e

package lab

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/need"
)

// The frontends for nat listen at vip and vipOfIPv6, and those for direct at the next addresses.
var vipOfIPv6 = netip.MustParseAddr("2001:2::100")

// forwardedVIPs move together.
var forwardedVIPs = fmt.Sprintf(`vip "public" {
  address = ["%v/24", "%v/64"]
  group   = "all"
}
vip "second" {
  address = ["%v/24", "%v/64"]
  group   = "all"
}
`, vip, vipOfIPv6, vip.Next(), vipOfIPv6.Next())

// The frontends of a forwarded stage have these ports, for TCP and UDP.
const natPort, returnPort = 5000, 7100

// forwarded is a cluster that forwards in the kernel to servers which answer each line with their
// name, the address that they see, and the line.
type forwarded struct {
	*stage
	hosts []*lab.Host // They are the servers.
	calls []*call

	vipWords string // They are added to both VIPs.
}

// call is a connection of the client.
type call struct {
	net.Conn
	in           *bufio.Reader
	server, seen string
}

// needEBPF skips a test of an ordinary user, who is root only in a user namespace.
func needEBPF(t *testing.T) {
	need.EBPF(t)
}

func newForwarded(t *testing.T) *forwarded {
	needEBPF(t)
	s := &forwarded{}
	serve := func(st *stage, h *lab.Host) netip.AddrPort {
		s.hosts = append(s.hosts, h)
		serveLines(st, h, returnPort)
		serveDatagrams(st, h, h.Addr, h.Addr6)
		return netip.AddrPortFrom(h.Addr, returnPort)
	}
	s.stage = newCluster(t, serve, echoOf)
	for _, n := range s.fleet.Nodes() {
		s.harden(n.Host)
	}
	return s
}

// harden gives a host a stateful firewall that forwards nothing, and strict reverse path filtering.
func (s *forwarded) harden(h *lab.Host) {
	s.must(h.Sysctl("net.ipv4.conf.all.rp_filter", "1"))
	s.shell(h, find(s.t, "nft")["nft"]+` 'table inet firewall {
		chain in { type filter hook input priority 0; ct state invalid drop; }
		chain through { type filter hook forward priority 0; policy drop; }
	}'`)
}

func (s *stage) shell(h *lab.Host, script string) {
	s.t.Helper()
	if out, err := h.Output(s.ctx, "sh", "-ec", "PATH=$PATH:/usr/sbin\n"+script); err != nil {
		s.t.Fatalf("%s on %s: %v\n%s", script, h.Name, err, out)
	}
}

// lateLines counts the lines "after the pause" that the servers have got.
var lateLines atomic.Int64

func serveLines(s *stage, h *lab.Host, port int) {
	l, err := h.Listen("tcp", fmt.Sprintf(":%d", port))
	s.must(err)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				for in := bufio.NewReader(c); ; {
					line, err := in.ReadString('\n')
					if err != nil {
						return
					}
					if line == "after the pause\n" {
						lateLines.Add(1)
					}
					fmt.Fprintf(c, "%s %s %s", h.Name, c.RemoteAddr().(*net.TCPAddr).IP, line)
				}
			}()
		}
	}()
}

func serveDatagrams(s *stage, h *lab.Host, addrs ...netip.Addr) {
	for _, addr := range addrs {
		c, err := h.ListenPacket("udp", netip.AddrPortFrom(addr, returnPort).String())
		s.must(err)
		go func() {
			for b := make([]byte, 1<<16); ; {
				n, from, err := c.ReadFrom(b)
				if err != nil {
					return
				}
				_, _ = c.WriteTo(fmt.Appendf(nil, "%s %s %s", h.Name, from.(*net.UDPAddr).IP, b[:n]), from)
			}
		}()
	}
}

// apply configures the four frontends with these servers, and further words for their backend.
func (s *forwarded) apply(servers []*lab.Host, words string) {
	s.t.Helper()
	text := strings.ReplaceAll(forwardedVIPs, "}", s.vipWords+"}") + "list \"blocked\" {}\n"
	for _, protocol := range []string{"tcp", "udp"} {
		for method, port := range map[string]int{"nat": natPort, "direct": returnPort} {
			text += fmt.Sprintf("frontend \"%s-%s\" {\nvip = %q\n%s = %d\nforwarding = %q\ndeny = \"blocked\"\nbackend = %q\n}\n",
				method, protocol, map[string]string{"nat": "public", "direct": "second"}[method], protocol, port, method, protocol)
		}
		text += fmt.Sprintf("backend %q {\ncheck \"tcp\" {\ninterval = \"200ms\"\n}\n", protocol)
		if protocol == "tcp" {
			text += words + "\n"
		}
		for _, h := range servers {
			text += fmt.Sprintf("server %q { address = \"%v:%d\" }\nserver \"%s-6\" { address = \"[%v]:%d\" }\n",
				h.Name, h.Addr, returnPort, h.Name, h.Addr6, returnPort)
		}
		text += "}\n"
	}
	s.must(s.running().Apply(s.ctx, text, "forwarding"))
}

// running returns a node whose agent runs.
func (s *forwarded) running() *fleet.Node {
	return s.fleet.Nodes()[slices.IndexFunc(s.fleet.Nodes(), func(n *fleet.Node) bool {
		select {
		case <-n.Agent().Done(): // A successor may have taken its place.
			c, err := net.Dial("unix", n.Socket())
			return err == nil && c.Close() == nil
		default:
			return true
		}
	})]
}

// prepare does on the servers what skein prints for them.
func (s *forwarded) prepare() {
	for _, h := range s.hosts {
		s.shell(h, s.skein(s.running(), "server", "prepare", "tcp"))
		serveDatagrams(s.stage, h, vip.Next(), vipOfIPv6.Next())
	}
}

func (s *forwarded) dial(network string, addr netip.Addr, port uint16) *call {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	conn, err := s.client.Dial(ctx, network, netip.AddrPortFrom(addr, port).String())
	s.must(err)
	s.t.Cleanup(func() { conn.Close() })
	c := &call{Conn: conn, in: bufio.NewReaderSize(conn, 1<<14)}
	s.must(c.ask("hello"))
	return c
}

// ask sends a line, and expects it back from the server that has answered before.
func (c *call) ask(line string) error {
	_, datagrams := c.Conn.(*net.UDPConn)
	for end := time.Now().Add(patience); ; {
		deadline := end
		if datagrams { // A client of UDP repeats its question.
			deadline = time.Now().Add(200 * time.Millisecond)
		}
		_ = c.SetDeadline(deadline)
		_, err := io.WriteString(c, line+"\n")
		var answer []string
		for err == nil && (len(answer) != 3 || answer[2] != line) {
			var text string
			text, err = c.in.ReadString('\n')
			answer = strings.SplitN(strings.TrimSuffix(text, "\n"), " ", 3)
		}
		switch {
		case datagrams && errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(end):
			continue
		case err != nil:
			return fmt.Errorf("%v to %v: %w", c.LocalAddr(), c.RemoteAddr(), err)
		case c.server != "" && c.server != answer[0]:
			return fmt.Errorf("%v to %v has moved from %s to %s", c.LocalAddr(), c.RemoteAddr(), c.server, answer[0])
		}
		c.server, c.seen = answer[0], answer[1]
		return nil
	}
}

// open adds n connections, of both methods and families.
func (s *forwarded) open(network string, n int) {
	s.t.Helper()
	for i := range n {
		addr, client := vip, s.client.Addr
		if i%2 == 1 {
			addr, client = vipOfIPv6, s.client.Addr6
		}
		port, seen := uint16(natPort), addr
		if i%4 >= 2 {
			addr, port, seen = addr.Next(), returnPort, client
		}
		c := s.dial(network, addr, port)
		if c.seen != seen.String() {
			s.t.Fatalf("the server of %s %v sees %s, want %v", network, c.RemoteAddr(), c.seen, seen)
		}
		s.calls = append(s.calls, c)
	}
}

func (s *forwarded) connections(args ...string) (l document.ConnectionList) {
	s.t.Helper()
	s.must(json.Unmarshal([]byte(s.skein(s.running(), append([]string{"conn", "list", "-o", "json"}, args...)...)), &l))
	return l
}

// copied waits until every running node has all connections.
func (s *forwarded) copied(connections int) {
	s.t.Helper()
	s.wait("all nodes to have the connections", func(st *document.Status) bool {
		return !slices.ContainsFunc(st.Nodes, func(n document.NodeStatus) bool { return n.Report == nil || n.Report.Forwarded < connections })
	})
}

func (s *forwarded) noneLost(event string) {
	s.t.Helper()
	failures := make(chan error)
	for _, c := range s.calls {
		go func() { failures <- c.ask(event) }()
	}
	var lost []error
	for range s.calls {
		if err := <-failures; err != nil {
			lost = append(lost, err)
		}
	}
	if len(lost) > 0 {
		s.t.Fatalf("%.40s: %d of %d connections are lost, for example %v", event, len(lost), len(s.calls), lost[0])
	}
}

// losePower switches the holder off, and returns it when another node has the address.
func (s *forwarded) losePower(connections int) *fleet.Node {
	s.t.Helper()
	s.whole()
	s.copied(max(connections, len(s.calls)))
	dead := s.holding()
	s.must(dead.Host.PowerOff())
	s.replaced(dead)
	return dead
}

func (s *forwarded) replaced(old *fleet.Node) {
	s.t.Helper()
	s.until("another node holds the address", func() bool { h := s.holder(); return h != "" && h != old.Name })
}

// loaded returns a cluster with 300 connections, half of them to a server that has left the
// configuration since.
func loaded(t *testing.T, vipWords string) *forwarded {
	s := newForwarded(t)
	s.vipWords = vipWords
	s.apply(s.hosts[:2], "")
	s.held()
	s.prepare()
	s.open("tcp", 300)
	s.apply(s.hosts[1:], "")
	s.open("udp", 4)
	return s
}

func TestForwardedConnectionsSurviveThePowerLossOfTheirNode(t *testing.T) {
	s := loaded(t, "")
	for _, c := range s.calls[300:] {
		s.must(c.ask(strings.Repeat("x", 5000))) // It travels in fragments.
	}
	s.losePower(0)
	s.noneLost("a power loss")
	if got := s.connections("--frontend", "nat-tcp"); got.Count != 150 {
		t.Errorf("conn list has %d connections of the frontend, want 150", got.Count)
	}
}
