//go:build e2e

package lab

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// haproxyStage is a cluster that serves an imported haproxy.cfg. Each host has its own directory
// for sockets under the same path.
type haproxyStage struct {
	*stage
	run string
}

func newHAProxyStage(t *testing.T, web func(*stage, *lab.Host) netip.AddrPort) *haproxyStage {
	s := &haproxyStage{stage: newCluster(t, web, echoOf)}
	var err error
	s.run, err = os.MkdirTemp("", "run")
	s.must(err)
	t.Cleanup(func() { os.Remove(s.run) })
	for _, n := range s.fleet.Nodes() {
		if err := n.Host.MountMemory(s.run, 1<<20); err != nil {
			t.Skip(err)
		}
		s.addToNodeFile(n, fmt.Sprintf("write_paths = [%q]", s.run))
	}
	return s
}

// serve imports and applies a file, and returns its path. In the text, RUN is the directory of the
// sockets, DIR that of other files, and WEB1 to WEB3 are the servers.
func (s *haproxyStage) serve(text string) string {
	text = strings.NewReplacer("RUN", s.run, "DIR", s.dir,
		"WEB1", s.servers[0].addr.String(), "WEB2", s.servers[1].addr.String(), "WEB3", s.servers[2].addr.String()).Replace(text)
	file := s.write("haproxy.cfg", text)
	out, err := exec.Command(*binary, "import", file).Output()
	if err != nil {
		s.t.Fatalf("import: %v\n%s", err, out)
	}
	s.must(s.fleet.Nodes()[0].Apply(s.ctx, string(out), "import"))
	for _, n := range s.fleet.Nodes() {
		s.until("the socket of "+n.Name+" is open", func() bool { return s.ask(n.Host, "admin", "show cli level") == "admin" })
	}
	return file
}

// ask sends a line to a socket of a host, and returns the response or the error.
func (s *haproxyStage) ask(h *lab.Host, socket, line string) string {
	pids, err := h.Processes()
	if err != nil || len(pids) == 0 {
		return fmt.Sprint("no process: ", err)
	}
	c, err := net.Dial("unix", fmt.Sprintf("/proc/%d/root%s/%s", pids[0], s.run, socket))
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintln(c, strings.ReplaceAll(line, "DIR", s.dir))
	out, _ := io.ReadAll(c)
	return strings.TrimSpace(string(out))
}

// figures returns columns of the rows that begin with "backend" or "backend,server".
func (s *haproxyStage) figures(h *lab.Host, row string, columns ...string) string {
	lines := strings.Split(s.ask(h, "admin", "show stat"), "\n")
	var found []string
	for _, line := range lines {
		for _, column := range columns {
			if strings.HasPrefix(line, row+",") {
				found = append(found, strings.Split(line, ",")[slices.Index(strings.Split(lines[0], ","), column)])
			}
		}
	}
	return strings.Join(found, " ")
}

// slowWebOf responds with its host's name. It never ends the response to /open.
func slowWebOf(s *stage, h *lab.Host) netip.AddrPort {
	addr := netip.AddrPortFrom(h.Addr, webPort)
	l, err := h.Listen("tcp", addr.String())
	s.must(err)
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/missing" {
			w.WriteHeader(http.StatusNotFound)
		}
		io.WriteString(w, h.Name)
		if q.URL.Path == "/open" {
			<-q.Context().Done()
		}
	}))
	return addr
}

func port80(n *fleet.Node) netip.AddrPort { return netip.AddrPortFrom(n.Host.Addr, 80) }

// A script talks to one node, and the clients of another one notice.
func TestHAProxysSocketChangesTheWholeCluster(t *testing.T) {
	s := newHAProxyStage(t, slowWebOf)
	s.write("banned.lst", "")
	s.write("paths.map", "/old/ blog\n")
	s.serve(`global
	stats socket RUN/admin level admin
	stats socket RUN/operator
defaults
	mode http
frontend web
	bind :80
	http-request deny if { src -f DIR/banned.lst }
	use_backend %[path,map_beg(DIR/paths.map)]
	default_backend shop:prod
backend shop:prod
	server blue:1 WEB1 weight 10
	server green WEB2 weight 20 disabled
backend blog
	server b WEB3
backend inside
	http-request deny unless { src 192.0.2.1 }
	server i WEB3
`)
	asked, serving := s.fleet.Nodes()[1], s.fleet.Nodes()[2]
	say := func(line, want string) {
		t.Helper()
		if got := s.ask(asked.Host, "admin", line); !strings.Contains(got, want) || want == "" && got != "" {
			t.Fatalf("%s: got %q, want %q", line, got, want)
		}
	}
	gets := func(path, want string) {
		t.Helper()
		s.until(path+" gives "+want, func() bool {
			status, body, _ := s.get(port80(serving), path)
			return body == want || fmt.Sprint(status) == want
		})
	}
	shows := func(n *fleet.Node, want string) {
		t.Helper()
		s.until(n.Name+" shows "+want, func() bool { return s.figures(n.Host, "shop:prod,blue:1", "status", "scur") == want })
	}
	if got := s.ask(asked.Host, "operator", "disable server blog/b"); got != "Permission denied" {
		t.Errorf("an operator disables a server: %q", got)
	}

	open, err := s.client.Dial(s.ctx, "tcp", port80(serving).String())
	s.must(err)
	defer open.Close()
	io.WriteString(open, "GET /open HTTP/1.1\r\nHost: a\r\n\r\n")
	shows(serving, "no check 1")
	shows(asked, "no check 0")
	say("set server shop:prod/blue:1 state drain; enable server shop:prod/green", "")
	shows(asked, "DRAIN 1")
	gets("/", "web2")
	say("disable server shop:prod/blue:1; shutdown sessions server shop:prod/blue:1", "")
	shows(asked, "MAINT 0")
	say("set weight shop:prod/green 50%; get weight shop:prod/green", "10 (initial 20)")

	say("add map DIR/paths.map /new/ blog; set map DIR/paths.map /old/ shop:prod", "")
	gets("/new/a", "web3")
	gets("/old/a", "web2")
	say("get map #0 /old/a", `value="shop:prod"`)
	say("add map DIR/paths.map /in/ inside", "would bypass")
	say("del map DIR/paths.map /new/", "")
	gets("/new/a", "web2")
	say("clear map #0; show map #0", "")

	say("add acl DIR/banned.lst <<\n192.0.2.0/24\n"+s.client.Addr.String()+"\n", "")
	gets("/", "403")
	say("del acl DIR/banned.lst "+s.client.Addr.String()+"; show acl DIR/banned.lst", " 192.0.2.0/24")
	gets("/", "web2")

	if history := s.skein(serving, "history"); !strings.Contains(history, "root@lb2 (haproxy socket)") {
		t.Errorf("the history does not name the script's user:\n%s", history)
	}
	s.skein(asked, "node", "upgrade", asked.Name)
	shows(asked, "MAINT 0")
}
