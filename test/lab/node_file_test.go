//go:build e2e

package lab

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

// The holder gets ports, a hook, a notification and a check from a reload. Then the check fails, and
// the address leaves. One session lasts through all of it, until the operator drains its node.
func TestASessionOutlastsReloadsAndAMoveThatNoOperatorAskedFor(t *testing.T) {
	s := newForwarded(t)
	s.must(s.running().Apply(s.ctx, fmt.Sprintf(`vip "public" { address = "%v/24" }
backend "tcp" {
  timeouts { server = "1h" }
  server "web1" { address = "%v:%d" }
}
frontend "tcp" {
  vip     = "public"
  tcp     = %d
  backend = "tcp"
  timeouts { client = "1h" }
}
`, vip, s.hosts[0].Addr, returnPort, tcpPort), "one session"))
	n := s.fleet.Node(s.whole().VIPs[0].Holder)
	session := s.dial("tcp", vip, tcpPort)

	chat, err := s.client.Listen("tcp", netip.AddrPortFrom(s.client.Addr, 0).String())
	s.must(err)
	var notified atomic.Bool
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		notified.CompareAndSwap(false, r.URL.Path == "/7002")
	})}
	go func() { _ = server.Serve(chat) }()
	defer server.Close()

	file, released := filepath.Join(n.Dir, "node.hcl"), filepath.Join(n.Dir, "released")
	original, err := os.ReadFile(file)
	s.must(err)
	add := func(text string) { s.must(os.WriteFile(file, append(slices.Clone(original), text...), 0o600)) }
	settings := func(port int, check string) string {
		return fmt.Sprintf(`
admin   = "%[1]v:%[2]d"
metrics = "%[1]v:1%[2]d"
notify "chat" { url = "http://%[5]v/%[2]d" }
hook "mark" {
  on      = ["released"]
  command = ["/bin/touch", "%[3]s%[2]d"]
}
check "app" {
  command = [%[4]q]
  fall    = 1
  drain   = "1h"
}
`, n.Host.Addr, port, released, check, chat.Addr())
	}
	listens := func(want bool, ports ...uint16) {
		t.Helper()
		for _, port := range ports {
			c, err := s.client.Dial(s.ctx, "tcp", netip.AddrPortFrom(n.Host.Addr, port).String())
			if err == nil {
				c.Close()
			}
			if (err == nil) != want {
				t.Fatalf("port %d: got %v, want open = %v", port, err, want)
			}
		}
	}
	for text, want := range map[string]string{
		settings(7001, "/bin/absent"): "would not work on this host",
		"prot = 1\n":                  "has an error in line",
	} {
		add(text)
		if _, err := n.Skein(s.ctx, "reload"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %q", err, want)
		}
	}
	listens(false, 7001, 17001)

	// The session stays with the previous agent from here on.
	original = append(original, "\nmax_connections = 1000\n"...)
	add(settings(7003, "/bin/true"))
	s.skein(n, "reload")
	listens(true, 7003, 17003)
	agent := s.agentOf(n.Name)
	if agent.PID == n.Agent().Pid || !agent.FormerAgent {
		t.Errorf("process %d serves, and previous agents are %v", agent.PID, agent.FormerAgents)
	}
	s.must(session.ask("after a new process"))

	add(settings(7001, "/bin/true"))
	s.skein(n, "reload")
	listens(true, 7001, 17001)
	add(settings(7002, "/bin/false"))
	if out := s.skein(n, "reload"); !strings.Contains(out, fmt.Sprintf("(process %d)", agent.PID)) {
		t.Errorf("the process was replaced: %s", out)
	}
	listens(true, 7002, 17002)
	listens(false, 7001, 17001)
	s.until("the changed hook to run", func() bool { _, err := os.Stat(released + "7002"); return err == nil })
	if _, err := os.Stat(released + "7001"); err == nil {
		t.Error("the former hook has run")
	}
	if s.wait("a leader", func(st *document.Status) bool { return st.AsOf.Leader != "" }).AsOf.Leader == n.Name {
		s.until("a notification at the changed address", notified.Load)
	}
	s.until("a drain", func() bool {
		return strings.Contains(s.skein(n, "vip", "show", "public"), "1 connection on "+n.Name)
	})
	s.must(session.ask("after the move"))
	s.skein(n, "node", "drain", n.Name, "--drain", "1s")
	s.until("the operator's deadline to end the session", func() bool { return session.ask("drained") != nil })
}
