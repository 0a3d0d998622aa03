//go:build e2e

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

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// newSingle returns racks with one node and no BGP. The node and the client are in rack 0.
func newSingle(t *testing.T) *racks {
	r := &racks{stage: newWorld(t)}
	var err error
	r.router, err = r.world.AddRouter("router", 1)
	r.must(err)
	r.fleet = &fleet.Fleet{World: r.world, Binary: *binary, Dir: r.dir}
	r.logsOnFailure()
	_, err = r.fleet.Add("lb1", fmt.Sprintf("read_paths = [%q]", r.dir))
	r.must(err)
	r.client = r.host("client")
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	r.must(r.fleet.Found(ctx, func(string, string) {}))
	return r
}

// loadAt starts the client, and waits until it is served.
func (r *racks) loadAt(a netip.Addr) {
	r.start, r.load = time.Now(), &lab.Load{Target: netip.AddrPortFrom(a, 80)}
	r.background("the client", func(ctx context.Context) error { return r.load.Run(ctx, r.client) })
	r.begins()
}

// An operator sees where servers come from, and drains one. Then the node restarts while the source
// is broken: it serves the same servers, with the same settings, and raises an alarm.
func TestDiscoveredServersCanBeOperatedAndSurviveARestart(t *testing.T) {
	r := newSingle(t)
	n, web1, web2 := r.fleet.Nodes()[0], webOf(r.stage, r.host("web1")), webOf(r.stage, r.host("web2"))
	path := filepath.Join(r.dir, "shop.json")
	r.must(os.WriteFile(path, fmt.Appendf(nil, `[{"targets": ["%v", "%v"], "labels": {"weight": "7"}}, {"targets": ["%v:81"], "labels": {"drain": "true"}}]`,
		web1, web2, web2.Addr()), 0o600))
	r.apply(fmt.Sprintf("frontend \"shop\" {\nbind = %q\nhttp = 80\nbackend = \"shop\"\n}\nbackend \"shop\" {\nservers \"s\" { file = %q }\n}\n", n.Host.Addr, path))
	r.skein("server", "drain", fmt.Sprintf("shop/s-%v-8080", web1.Addr()))
	list := r.skein("server", "list")
	t.Log("\n" + list)
	r.contains("skein server list", strings.Join(strings.Fields(list), " "), "FROM", "file "+path, "its source has the label drain", fmt.Sprintf("%v 7", web2))

	r.must(os.WriteFile(path, []byte("[{"), 0o600))
	r.must(n.Stop(r.ctx))
	r.restart(n)
	r.wait("the alarm", func(s *document.Status) bool {
		return s.Verdict == document.Degraded && slices.ContainsFunc(s.Alarms, func(a document.Alarm) bool { return a.Code == "discovery_failed" })
	})
	t.Log("\n" + r.skein("status"))
	r.loadAt(n.Host.Addr)
	if seen := r.load.Record.Summary(r.start); seen.Failed > 0 || len(seen.From) != 1 || seen.From["web2"] == 0 {
		t.Errorf("want answers of web2 alone, got %+v", seen)
	}
}

// A deployment stops a server when the wait ends. So the wait must see the connections of a former
// agent, and those of a member that has gone, which the status does not count.
func TestDrainWaitsForEveryConnectionOfAMember(t *testing.T) {
	r := newSingle(t)
	n, db, path := r.fleet.Nodes()[0], viaOf(r.stage, r.host("db1")), filepath.Join(r.dir, "db.json")
	r.must(os.WriteFile(path, fmt.Appendf(nil, `[{"targets": ["%v"]}]`, db), 0o600))
	r.apply(fmt.Sprintf("frontend \"db\" {\nbind = %q\ntcp = 5432\nbackend = \"db\"\n}\nbackend \"db\" {\nservers \"s\" { file = %q }\n}\n", n.Host.Addr, path))
	name := fmt.Sprintf("db/s-%v-%d", db.Addr(), db.Port())
	refused := func(want string, args ...string) {
		t.Helper()
		if out, err := n.Skein(r.ctx, append([]string{"server", "drain", "--yes"}, args...)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("drain %q: %v\n%s\nwant an error with %q", args, err, out, want)
		}
	}
	refused("there is no server", name+"1")
	if history := r.skein("history"); strings.Contains(history, name) {
		t.Errorf("a refused command is in the history:\n%s", history)
	}
	for _, c := range []struct {
		why  string
		hide func()
	}{
		{"still has 1", func() { r.skein("node", "upgrade", n.Name) }},
		{"still has 1", func() {
			r.skein("server", "drain", name, "--yes")
			r.must(os.WriteFile(path, []byte("[]"), 0o600))
			r.until("the member has gone", func() bool { return !strings.Contains(r.skein("server", "list"), name) })
		}},
	} {
		r.skein("server", "enable", name, "--wait")
		conn, err := r.client.Connect(r.ctx, netip.AddrPortFrom(n.Host.Addr, 5432))
		r.must(err)
		c.hide()
		refused(c.why, name, "--wait", "--timeout", "3s")
		conn.Close()
		r.skein("server", "drain", name, "--yes", "--wait")
	}
}
