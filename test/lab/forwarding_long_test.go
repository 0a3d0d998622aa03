//go:build e2e && long

package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

func TestForwardedTransactionsOfPostgreSQLGoOn(t *testing.T) {
	tools := find(t, "psql", "initdb", "postgres")
	otherUsers(t, "PostgreSQL")
	needEBPF(t)
	var database *lab.Host
	s := &forwarded{stage: newCluster(t, webOf, func(s *stage, h *lab.Host) netip.AddrPort {
		database = h
		return s.postgres(h, tools, "-h", "*")
	})}
	s.must(s.running().Apply(s.ctx, forwardedVIPs+fmt.Sprintf(`frontend "nat" {
  bind       = ["%v"]
  tcp        = %d
  forwarding = "nat"
  backend    = "db"
}
frontend "direct" {
  bind       = ["%v"]
  tcp        = %d
  forwarding = "direct"
  backend    = "db"
}
backend "db" {
  check "tcp" {}
  server "db1" { address = "%v" }
}
`, vip, natPort, vip.Next(), tcpPort, s.db), "PostgreSQL"))
	s.held()
	s.shell(database, s.skein(s.running(), "server", "prepare", "db/db1"))

	var sessions []func(query string) string
	for port, addr := range map[int]netip.Addr{natPort: vip, tcpPort: vip.Next()} {
		cmd := lab.Command(tools["psql"], "-XtAq", "-h", addr.String(), "-p", fmt.Sprint(port), "-U", "nobody", "-d", "postgres", "-v", "ON_ERROR_STOP=1")
		in, err := cmd.StdinPipe()
		s.must(err)
		out, err := cmd.StdoutPipe()
		s.must(err)
		_, err = s.client.Start(cmd)
		s.must(err)
		answers := bufio.NewReader(out)
		ask := func(query string) string {
			fmt.Fprintln(in, query)
			line, err := answers.ReadString('\n')
			if err != nil {
				t.Fatalf("psql at port %d has ended at %q: %v", port, query, err)
			}
			return strings.TrimSpace(line)
		}
		ask("begin; create temporary table events (name text) on commit drop; select 0;")
		sessions = append(sessions, ask)
	}
	rows := 0
	for range *runs {
		s.survive(len(sessions), func(event string) {
			rows++
			for _, ask := range sessions {
				if got := ask("insert into events values ('" + event + "'); select count(*) from events;"); got != fmt.Sprint(rows) {
					t.Fatalf("after %s the transaction has %s rows, want %d", event, got, rows)
				}
			}
		})
	}
	for _, ask := range sessions {
		if got := ask("commit; select 'committed';"); got != "committed" {
			t.Errorf("got %q", got)
		}
	}
}

func (s *forwarded) move(to *fleet.Node) {
	s.t.Helper()
	s.skein(s.running(), "vip", "move", "public", to.Name, "--no-wait")
	s.answers(to.Name)
}

// survive plays every event that the connections have to outlive, and calls check after each.
func (s *forwarded) survive(connections int, check func(event string)) {
	s.t.Helper()
	s.whole()
	s.wait("the end of the last move", func(st *document.Status) bool {
		return !slices.ContainsFunc(st.Nodes, func(n document.NodeStatus) bool { return n.Report == nil || len(n.Report.Parked) > 0 })
	})
	s.skein(s.holding(), "node", "upgrade", s.holding().Name)
	check("an upgrade")

	dead := s.losePower(connections)
	check("a power loss")
	s.must(dead.Host.PowerOn())
	s.harden(dead.Host)
	s.restart(dead)
	s.whole()
	s.move(dead)
	check("a move to the node that has returned")

	s.copied(max(connections, len(s.calls)))
	s.must(dead.Kill())
	s.replaced(dead)
	check("a killed agent")
	s.restart(dead)
	s.whole()
	s.move(dead)
	check("a move to the agent that was killed")

	s.must(dead.Stop(s.ctx))
	s.replaced(dead)
	check("a stopped agent")
	s.restart(dead)
}

func TestForwardedConnectionsSurviveEverythingThatHappensToTheirNode(t *testing.T) {
	s := loaded(t, "")
	for range *runs {
		s.survive(0, func(event string) { s.noneLost(event); s.open("tcp", 4) })
	}
}

func TestForwardedConnectionsSurviveAtAVIPWithSpread(t *testing.T) {
	s := loaded(t, "spread = true\n")
	s.losePower(0)
	s.noneLost("a power loss")
	s.open("tcp", 20)
}

func (s *forwarded) alarm(code string) *document.Alarm {
	st, err := s.running().Status(s.ctx)
	if err != nil {
		return nil
	}
	if i := slices.IndexFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == code }); i >= 0 {
		return &st.Alarms[i]
	}
	return nil
}

// wantReset expects that a client which only waits learns of the end of its connection.
func (s *forwarded) wantReset(c *call, why string) {
	s.t.Helper()
	_ = c.SetDeadline(time.Now().Add(patience))
	if _, err := c.in.ReadByte(); !errors.Is(err, unix.ECONNRESET) {
		s.t.Fatalf("%s: the client of %v got %v, want a reset", why, c.RemoteAddr(), err)
	}
}

func TestOperatorsSteerForwardedConnections(t *testing.T) {
	s := newForwarded(t)
	s.apply(s.hosts[:2], `on_down = "close"`)
	s.held()
	node := s.running()
	shares := func(n int) map[string]int {
		got := map[string]int{}
		for range n {
			c := s.dial("tcp", vip, natPort)
			got[c.server]++
			s.calls = append(s.calls, c)
		}
		return got
	}
	unprepared, giveUp := context.WithCancel(s.ctx)
	defer giveUp()
	go s.client.Dial(unprepared, "tcp", netip.AddrPortFrom(vip.Next(), returnPort).String())
	s.until("status says what the server lacks", func() bool {
		a := s.alarm("forwarding_unanswered")
		return a != nil && strings.Contains(a.Hint, "skein server prepare tcp/web")
	})
	giveUp()
	s.prepare()

	s.skein(node, "server", "weight", "tcp/web1", "3")
	s.until("the weight counts", func() bool { return shares(8)["web1"] == 6 })
	s.skein(node, "server", "drain", "tcp/web1")
	s.until("the drained server gets no new clients", func() bool { return shares(4)["web1"] == 0 })
	s.noneLost("a drain")

	first := s.calls[0]
	listed := s.connections("--server", "tcp/"+first.server)
	i := slices.IndexFunc(listed.Connections, func(c document.Connection) bool { return c.Client == first.LocalAddr().String() })
	if i < 0 || listed.Connections[i].State != "forwarded" || listed.Connections[i].BytesOut == 0 {
		t.Fatalf("conn list has %+v", listed)
	}
	s.wait("the counters", func(st *document.Status) bool {
		active := 0
		for _, b := range st.Backends {
			for _, server := range b.Servers {
				active += int(server.Active)
			}
		}
		return active == len(s.calls)
	})
	s.skein(node, "conn", "close", listed.Connections[i].ID)
	s.wantReset(first, "conn close")

	// The health check finds that the second server is gone.
	s.skein(node, "server", "enable", "tcp/web1")
	last := s.calls[len(s.calls)-1]
	s.must(s.world.Unplug(s.hosts[1]))
	s.wantReset(last, "on_down")
	if got := shares(4); got["web1"] != 4 {
		t.Errorf("with one healthy server, the clients go to %v", got)
	}
	s.must(s.world.Plug(s.hosts[1]))

	// A client keeps its server when the address moves.
	s.skein(node, "server", "weight", "tcp/web1", "file")
	s.until("the second server is back", func() bool { return shares(2)["web2"] > 0 })
	s.apply(s.hosts[:2], `sticky "table" { key = client }`)
	s.skein(node, "server", "drain", "tcp/web1")
	s.skein(node, "server", "drain", "tcp/web1-6")
	s.calls = nil
	s.until("the client sticks to the second server", func() bool { return shares(4)["web2"] == 4 })
	s.skein(node, "server", "enable", "tcp/web1")
	s.whole()
	s.move(s.fleet.Node(s.others(s.holding())[0].Name))
	if got := shares(4); got["web2"] != 4 {
		t.Errorf("after a move, the sticky client goes to %v", got)
	}

	open := []*call{s.dial("tcp", vip, natPort), s.dial("tcp", vip.Next(), returnPort)}
	s.skein(node, "list", "add", "blocked", s.client.Addr.String())
	for _, c := range open {
		s.wantReset(c, "a denied address")
		if conn, err := s.client.Dial(s.ctx, "tcp", c.RemoteAddr().String()); err == nil {
			s.wantReset(&call{Conn: conn, in: bufio.NewReader(conn)}, "a new connection from a denied address")
			conn.Close()
		}
	}
	s.dial("tcp", vipOfIPv6, natPort)

	// The servers have this address for direct, so they cannot answer packets that come from it.
	s.must(node.Apply(s.ctx, forwardedVIPs+fmt.Sprintf(`frontend "unanswered" {
  bind       = ["%v"]
  tcp        = 5002
  forwarding = "nat"
  backend    = "one"
}
backend "one" {
  server "a" { address = "%v:%d" }
}
`, vip.Next(), s.hosts[0].Addr, returnPort), "a server that cannot answer"))
	if c := s.dial("tcp", vip.Next(), 5002); c.seen != s.holding().Host.Addr.String() {
		t.Errorf("the server sees %s, want the holder", c.seen)
	}
	s.until("status gives the reason", func() bool {
		a := s.alarm("forwarding_unavailable")
		return a != nil && strings.Contains(a.What, "answers this host, but not")
	})

	// A server on a node cannot get packets from the kernel.
	proxied := s.fleet.Nodes()[2].Host
	serveLines(s.stage, proxied, 7101)
	s.must(node.Apply(s.ctx, forwardedVIPs+fmt.Sprintf(`frontend "local" {
  bind       = ["%v"]
  tcp        = 5001
  forwarding = "nat"
  backend    = "local"
}
backend "local" {
  server "a" { address = "%v:%d" }
}
`, vip, proxied.Addr, 7101), "a server on a node"))
	s.until("status gives the reason", func() bool {
		a := s.alarm("forwarding_unavailable")
		return a != nil && strings.Contains(a.What, "is the address of node lb3")
	})
	if c := s.dial("tcp", vip, 5001); c.seen == vip.String() {
		t.Error("the kernel has forwarded to a node")
	}
}

// Without the rights for eBPF, a process serves as a proxy with the same lists. With them, it
// removes the program that a killed process has left, which has the former lists.
func TestForwardingNeverBypassesAnAddressList(t *testing.T) {
	needEBPF(t)
	tools := find(t, "setpriv")
	s := &forwarded{stage: newWorld(t)}
	lb, server := s.host("lb"), s.host("server")
	s.client = s.host("client")
	serveLines(s.stage, server, returnPort)
	at := netip.AddrPortFrom(lb.Addr, natPort).String()
	run := func(words string, denied netip.Addr, wrapper ...string) (p *lab.Process, log string) {
		file, log := filepath.Join(s.dir, "edge.hcl"), filepath.Join(s.dir, "run.log")
		s.must(os.WriteFile(file, fmt.Appendf(nil, "list \"l\" { cidrs = [\"%v/32\"] }\nfrontend \"f\" {\nbind = [\"%v\"]\ntcp = %d\ndeny = \"l\"\nbackend = \"b\"\n%s\n}\n"+
			"backend \"b\" {\nserver \"s\" { address = \"%v:%d\" }\n}\n", denied, lb.Addr, natPort, words, server.Addr, returnPort), 0o600))
		out, err := os.Create(log)
		s.must(err)
		defer out.Close()
		command := append(wrapper, *binary, "run", file)
		cmd := lab.Command(command[0], command[1:]...)
		cmd.Stderr, cmd.Env = out, append(os.Environ(), "RUNTIME_DIRECTORY="+s.dir)
		p, err = lb.Start(cmd)
		s.must(err)
		s.until("skein serves", func() bool {
			text, _ := os.ReadFile(out.Name())
			log = string(text)
			return strings.Contains(log, "skein: serving")
		})
		return p, log
	}
	wantRefused := func(why string) {
		if conn, err := s.client.Dial(s.ctx, "tcp", at); err == nil {
			defer conn.Close()
			s.wantReset(&call{Conn: conn, in: bufio.NewReader(conn)}, why)
		}
	}
	const nat = `forwarding = "nat"`
	withoutRights := []string{tools["setpriv"], "--bounding-set=-bpf,-perfmon,-sys_admin"}
	for _, next := range []struct {
		words   string
		wrapper []string
	}{{"", nil}, {nat, nil}, {nat, withoutRights}} {
		p, _ := run(nat, server.Addr)
		c := s.dial("tcp", lb.Addr, natPort)
		p.Kill()
		s.must(c.ask("the kernel goes on"))
		p, _ = run(next.words, s.client.Addr, next.wrapper...)
		wantRefused(fmt.Sprint(next))
		s.must(p.Stop(patience))
	}
	p, log := run(nat, server.Addr, withoutRights...)
	defer p.Kill()
	if s.dial("tcp", lb.Addr, natPort); !strings.Contains(log, "CAP_BPF") {
		t.Errorf("the log does not give the reason:\n%s", log)
	}
}

// The client is behind a router whose link to it has a small MTU, and the addresses have a virtual
// MAC. So large answers arrive only if replies find their route, and ICMP errors their server.
func TestForwardingServesClientsBehindARouterWithASmallMTU(t *testing.T) {
	s := newForwarded(t)
	router := s.host("router")
	far, err := s.world.AddSegment("far", netip.MustParsePrefix("198.18.1.0/24"))
	s.must(err)
	gateway, err := far.Attach(router, "eth1")
	s.must(err)
	client, err := far.Attach(s.client, "eth1")
	s.must(err)
	s.shell(router, fmt.Sprintf("sysctl -w net.ipv4.ip_forward=1; ip route add %v/32 dev eth1 mtu lock 1000", client))
	s.shell(s.client, fmt.Sprintf("ip route add %v/31 via %v", vip, gateway))
	for _, h := range append(s.others(nil), s.hosts...) {
		s.shell(h, fmt.Sprintf("ip route add default via %v", router.Addr))
	}
	text := fmt.Sprintf("vip \"public\" {\naddress = [\"%v/24\", \"%v/24\"]\nvirtual_mac = 51\n}\n", vip, vip.Next())
	for i, method := range []string{"nat", "direct"} {
		text += fmt.Sprintf("frontend %[1]q {\nbind = [\"%[2]v\"]\ntcp = %[3]d\nforwarding = %[1]q\nbackend = %[1]q\n}\n"+
			"backend %[1]q {\nserver \"s\" { address = \"%[4]v:%[3]d\" }\n}\n", method, []netip.Addr{vip, vip.Next()}[i], returnPort, s.hosts[i].Addr)
	}
	s.must(s.running().Apply(s.ctx, text, "behind a router"))
	s.shell(s.hosts[1], s.skein(s.running(), "server", "prepare", "direct"))
	s.whole()
	s.wait("a holder", func(st *document.Status) bool {
		return slices.ContainsFunc(st.Nodes, func(n document.NodeStatus) bool { return len(n.Holds) > 0 })
	})
	s.calls = []*call{s.dial("tcp", vip, returnPort), s.dial("tcp", vip.Next(), returnPort)}
	if got := s.calls[0].seen + " " + s.calls[1].seen; got != fmt.Sprint(vip, " ", client) {
		t.Fatalf("the servers see %s", got)
	}
	s.noneLost(strings.Repeat("x", 1<<20))
	s.copied(2)
	st, err := s.running().Status(s.ctx)
	s.must(err)
	holder := slices.IndexFunc(st.Nodes, func(n document.NodeStatus) bool { return len(n.Holds) > 0 })
	s.must(s.fleet.Node(st.Nodes[holder].Name).Host.PowerOff())
	s.noneLost(strings.Repeat("y", 1<<20))
}

// Some handshakes begin at one node and end at the next.
func TestForwardingLosesNoNewConnectionInAPlannedMove(t *testing.T) {
	s := newForwarded(t)
	s.apply(s.hosts, "")
	s.held()
	s.prepare()
	s.whole()
	stop, results := make(chan struct{}), make(chan error)
	var count atomic.Int64
	const clients = 4
	for i := range clients {
		at := []netip.AddrPort{netip.AddrPortFrom(vip, natPort), netip.AddrPortFrom(vip.Next(), returnPort)}[i%2]
		go func() {
			for {
				select {
				case <-stop:
					results <- nil
					return
				case <-time.After(2 * time.Millisecond):
				}
				conn, err := s.client.Dial(s.ctx, "tcp", at.String())
				if err == nil {
					err = (&call{Conn: conn, in: bufio.NewReader(conn)}).ask("hello")
					conn.Close()
				}
				if count.Add(1); err != nil {
					results <- err
					return
				}
			}
		}()
	}
	for range 4 * *runs {
		s.move(s.fleet.Node(s.others(s.holding())[0].Name))
		before := count.Load()
		s.until("further connections", func() bool { return count.Load() > before+200 })
	}
	close(stop)
	for range clients {
		if err := <-results; err != nil {
			t.Errorf("of %d connections: %v", count.Load(), err)
		}
	}
}
