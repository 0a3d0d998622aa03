//go:build e2e

package lab

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// listed is a cluster whose hosts get only files.
type listed struct {
	*stage
	nodes []*fleet.Node
}

func newListed(t *testing.T, size int, settings string) *listed {
	s := &listed{stage: newWorld(t)}
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for i := range size {
		n, err := s.fleet.Add(fmt.Sprint("lb", i+1))
		s.must(err)
		s.nodes = append(s.nodes, n)
	}
	s.client = s.host("client")
	members := strings.Join([]string{`"198.51.100.1"`, `"198.51.100.2"`, `"198.51.100.3"`}[:size], ", ")
	s.write("secret", strings.Repeat("s", 32))
	for _, n := range s.nodes {
		s.write(n.Name+"/node.hcl", fmt.Sprintf("name = %q\ndata_dir = %q\nmembers = [%s]\nsecret_file = %q\nconfiguration = %q\n%s",
			n.Name, n.Data, members, filepath.Join(s.dir, "secret"), filepath.Join(s.dir, "edge.hcl"), settings))
	}
	return s
}

// write writes a file, with the lab's addresses in place of those of the manual.
func (s *listed) write(name, text string) {
	pairs := []string{"198.51.100.10", vip.String(), "198.51.100.11", vip.Next().String()}
	for i, n := range s.nodes {
		pairs = append(pairs, fmt.Sprint("198.51.100.", i+1), n.Host.Addr.String())
	}
	path := filepath.Join(s.dir, name)
	s.must(os.MkdirAll(filepath.Dir(path), 0o755))
	s.must(os.WriteFile(path, []byte(strings.NewReplacer(pairs...).Replace(text)), 0o600))
}

func (s *listed) startAll(text string) {
	s.write("edge.hcl", text)
	for _, n := range slices.Backward(s.nodes) {
		s.must(n.Start())
	}
}

// daemon listens on all addresses of a node. It responds with the node's name, and with 503 while ill.
func (s *listed) daemon(n *fleet.Node, port int, ill *atomic.Bool) *http.Server {
	l, err := n.Host.Listen("tcp", fmt.Sprint(":", port))
	s.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if ill != nil && ill.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		io.WriteString(w, n.Name)
	})}
	go server.Serve(l)
	s.t.Cleanup(func() { server.Close() })
	return server
}

// body returns the response on a new connection, or the error.
func (s *listed) body(from *lab.Host, at netip.Addr, port uint16) string {
	c := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: from.Dial, DisableKeepAlives: true}}
	resp, err := c.Get("http://" + netip.AddrPortFrom(at, port).String())
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	return string(b)
}

func (s *listed) serves(at netip.Addr, port uint16, want string) {
	s.t.Helper()
	s.until(fmt.Sprint(at, " responds with ", want), func() bool { return s.body(s.client, at, port) == want })
}

func TestEachAddressFollowsItsDaemon(t *testing.T) {
	const quick = "interval = \"200ms\"\nrise = 1\nfall = 1\ntimeout = \"10s\"\n}\n"
	s := newListed(t, 3, "check \"primary\" {\nvip = \"db\"\nexclusive = true\nhttp = \"http://127.0.0.1:8008/\"\n"+quick+
		"check \"router\" {\nvip = \"apps\"\ntcp = \"127.0.0.1:8080\"\n"+quick)
	var replica [3]atomic.Bool
	var routers []*http.Server
	replica[0].Store(true)
	replica[2].Store(true)
	for i, n := range s.nodes {
		s.daemon(n, 8008, &replica[i])
		routers = append(routers, s.daemon(n, 8080, nil))
	}
	s.startAll("vip \"db\" { address = \"198.51.100.10/24\" }\nvip \"apps\" { address = \"198.51.100.11/24\" }\n")
	s.serves(vip, 8008, "lb2")
	fails := func(a document.Alarm) bool { return a.Code == "vip_check_fails" }
	s.wait("a replica is no fault", func(st *document.Status) bool {
		return st.Verdict == document.OK && !slices.ContainsFunc(st.Alarms, fails)
	})
	routers[1].Close()
	routers[2].Close()
	s.serves(vip.Next(), 8080, "lb1")
	s.wait("a dead router is one", func(st *document.Status) bool {
		return st.Verdict == document.Degraded && slices.ContainsFunc(st.Alarms, fails)
	})
	s.serves(vip, 8008, "lb2")

	// Without a leader, the holder has to give way by itself.
	for _, n := range s.nodes {
		_, err := n.Host.Output(s.ctx, find(t, "nft")["nft"], "add table inet cut; add chain inet cut in { type filter hook input priority 0; }; add rule inet cut in tcp dport 7940 drop")
		s.must(err)
	}
	s.wait("no node leads", func(st *document.Status) bool { return !st.AsOf.Quorum })
	replica[0].Store(false)
	replica[1].Store(true)
	s.serves(vip, 8008, "lb1")
}

func TestAReloadWarnsOfHarmAndIgnoresLineEnds(t *testing.T) {
	const open = "site \"http://a.test\" {\nrespond { status = 200 }\n}\n"
	first := strings.Replace(open, "respond", "allow = \"192.0.2.0/24\"\nrespond", 1) + strings.Replace(open, "a.test", "b.test", 1)
	s := newListed(t, 1, "")
	s.startAll(first)
	s.wait("the file is applied", func(st *document.Status) bool { return st.Revision.Number == 1 })
	for _, c := range [][]string{{strings.ReplaceAll(first, "\n", "\r\n"), `"same"`}, {open, "removed: b.test", "currently get 403"}} {
		s.write("edge.hcl", c[0])
		out, err := s.nodes[0].Skein(s.ctx, "reload", "-o", "json")
		for _, want := range c[1:] {
			if err != nil || !strings.Contains(out, want) {
				t.Errorf("got %v and %s, want %q", err, out, want)
			}
		}
	}
	// No name server listens there.
	s.write("edge.hcl", "resolver { servers = [\"127.0.0.1\"] }\nsite \"http://a.test\" { servers = \"typo.test.:80\" }\n")
	n := s.nodes[0]
	out, err := n.Host.Output(s.ctx, "sh", "-c", `"$0" --socket "$1" reload 2>&1`, *binary, n.Socket())
	if err != nil || !strings.Contains(out, "skein rollback") {
		t.Errorf("a server without an address: got %v and %s, want a warning with the way back", err, out)
	}
}

func TestServersAndClientsShareTheHosts(t *testing.T) {
	if !lab.HostRoot() {
		t.Skip("eBPF needs root")
	}
	s := newListed(t, 2, "")
	one, two := s.nodes[0], s.nodes[1]
	one.Drain = "10m"
	const text = "vip \"api\" {\naddress = \"198.51.100.10/24\"\nprefer = [\"lb1\"]\nfailback = \"1s\"\n}\nfrontend \"api\" {\nvip = \"api\"\ntcp = 6443\nbackend = \"api\"\n}\n" +
		"backend \"api\" {\ntimeouts { tunnel = \"1h\" }\nserver \"b\" { address = \"198.51.100.2:6443\" }\n%s}\n"
	server := s.daemon(two, 6443, nil)
	s.startAll(fmt.Sprintf(text, ""))
	s.wait("lb1 holds", func(st *document.Status) bool { return st.Verdict == document.OK && st.VIPs[0].Holder == "lb1" })
	skein := func(args ...string) {
		_, err := one.Skein(s.ctx, args...)
		s.must(err)
	}

	// lb1 gets a server too, which can start although skein has had the port.
	s.write("edge.hcl", fmt.Sprintf(text, "server \"a\" {\naddress = \"198.51.100.1:6443\"\nweight = 0\n}\n"))
	skein("reload")
	s.daemon(one, 6443, nil)
	s.serves(vip, 6443, "lb2")
	server.Close()
	skein("node", "upgrade", "lb2")
	s.daemon(two, 6443, nil)
	s.wait("all is well", func(st *document.Status) bool { return st.Verdict == document.OK && st.VIPs[0].Holder == "lb1" })

	long, err := s.client.Dial(s.ctx, "tcp", netip.AddrPortFrom(vip, 6443).String())
	s.must(err)
	stopping, cancel := context.WithTimeout(s.ctx, 7*time.Second) // Idle connections get five of them.
	defer cancel()
	s.must(one.Agent().Signal(os.Interrupt))
	for ; stopping.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if got := s.body(one.Host, vip, 6443); got != "lb2" {
			t.Fatalf("a client on the stopping holder gets %q", got)
		}
	}
	long.Close()
	s.ended(one)
}

// The server is in no backend, like sshd beside a frontend for Git. It restarts while the frontend
// waits for its port.
func TestAServerInNoBackendGetsItsPortBack(t *testing.T) {
	if !lab.HostRoot() {
		t.Skip("eBPF needs root")
	}
	s := newListed(t, 1, "")
	one := s.nodes[0]
	server := s.daemon(one, 2222, nil)
	s.startAll("vip \"git\" { address = \"198.51.100.10/24\" }\nsite \"http://198.51.100.10:2222\" {\nrespond {\nstatus = 200\nbody = \"skein\"\n}\n}\n")
	s.prints(one, "address already in use", "status")
	server.Close()
	s.serves(vip, 2222, "skein")
	s.daemon(one, 2222, nil)
	s.serves(one.Host.Addr, 2222, "lb1")
	s.serves(vip, 2222, "skein")
}

// A pair that was made with commands gets the files. Then its voter is rebuilt from them.
func TestARunningClusterAdoptsFiles(t *testing.T) {
	const text = "vip \"public\" { address = \"198.51.100.10/24\" }\nsite \"http://198.51.100.10\" {\nrespond {\nstatus = 200\nbody = \"one\"\n}\n}\n"
	s := newListed(t, 2, "")
	one, two := s.nodes[0], s.nodes[1]
	files := map[*fleet.Node]string{}
	for _, n := range s.nodes {
		listed, err := os.ReadFile(filepath.Join(n.Dir, "node.hcl"))
		s.must(err)
		files[n] = string(listed)
		s.write(n.Name+"/node.hcl", fmt.Sprintf("name = %q\ndata_dir = %q\nadvertise = \"%v\"\n", n.Name, n.Data, n.Host.Addr))
	}
	s.must(s.fleet.Boot(s.ctx, func(string, string) {}))
	s.write("edge.hcl", text)
	_, err := one.Skein(s.ctx, "apply", filepath.Join(s.dir, "edge.hcl"))
	s.must(err)
	s.serves(vip, 80, "one")

	for _, n := range s.nodes {
		s.write(n.Name+"/node.hcl", files[n])
		out, err := n.Skein(s.ctx, "reload")
		s.must(err)
		if !strings.Contains(out, fmt.Sprintf("(process %d)", n.Agent().Pid)) || !strings.Contains(out, "unchanged: the configuration") {
			t.Errorf("the process or the configuration has changed: %s", out)
		}
		if got := s.body(s.client, vip, 80); got != "one" {
			t.Errorf("after the reload of %s, a client gets %q", n.Name, got)
		}
	}

	s.must(one.Kill())
	s.ended(one)
	s.must(os.RemoveAll(filepath.Join(one.Data, "cluster")))
	s.must(one.Start())
	s.prints(two, "its host was rebuilt", "history")
	s.wait("both are members", func(st *document.Status) bool { return st.Verdict == document.OK && len(st.Nodes) == 2 })
	s.write("edge.hcl", strings.Replace(text, "one", "two", 1))
	_, err = two.Skein(s.ctx, "reload")
	s.must(err)
	s.serves(vip, 80, "two")
}
