//go:build e2e

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// The only server of three sites is down, for both nodes. The block of the monitoring guide gets
// one message, which has the reason. The end is tested in virtual time, since it takes minutes.
// The receiver first refuses all, and then accepts only lb2, which does not lead.
func TestAWebhookGetsOneMessageForAnOutageOfSeveralSites(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()

	var open atomic.Bool
	var mu sync.Mutex
	var texts, ids []string
	received := func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(texts, "\n")
	}
	ops := s.host("ops")
	l, err := ops.Listen("tcp", netip.AddrPortFrom(ops.Addr, 80).String())
	s.must(err)
	chat := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !open.Load() || !strings.HasPrefix(r.RemoteAddr, s.fleet.Node("lb2").Host.Addr.String()+":") {
			http.Error(w, "address_not_allowed", http.StatusForbidden)
			return
		}
		var m struct {
			Text  string
			Event document.Event
		}
		_ = json.NewDecoder(r.Body).Decode(&m) // An empty text fails the test.
		mu.Lock()
		defer mu.Unlock()
		texts, ids = append(texts, m.Text), append(ids, m.Event.ID, m.Event.Name)
	})}
	go chat.Serve(l)
	defer chat.Close()

	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name, fmt.Sprintf("notify \"chat\" {\non = \"incident\"\nurl = \"http://%v/\"\n}\n", ops.Addr))
		s.must(err)
	}
	s.must(s.fleet.Boot(ctx, func(string, string) {}))
	text := fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", vip)
	for _, name := range []string{"shop", "wiki", "blog"} {
		text += fmt.Sprintf("site \"http://%s.test\" { servers = \"%v:8080\" }\n", name, ops.Addr)
	}
	node := s.fleet.Node("lb1")
	s.must(node.Apply(ctx, text, "first"))

	s.until("the receiver's reason in an alarm", func() bool {
		status, err := node.Status(s.ctx)
		return err == nil && strings.Contains(fmt.Sprint(status.Alarms), "403 Forbidden: address_not_allowed")
	})
	open.Store(true)
	s.until("the message and its event", func() bool {
		events, err := node.Skein(s.ctx, "events")
		return err == nil && strings.Contains(events, "outage: ") && received() != ""
	})
	got, reason := received(), fmt.Sprintf("server %v:8080 is down: connection refused", ops.Addr)
	if !strings.HasPrefix(got, "outage: ") || strings.Contains(got, "\n") || !strings.Contains(got, reason) {
		t.Errorf("got the messages %q, want one about an outage, with %q", got, reason)
	}

	mu.Lock()
	named := ids
	mu.Unlock()
	for _, id := range named {
		if out, err := node.Skein(s.ctx, "incident", "show", id); err != nil || !strings.Contains(out, reason) {
			t.Errorf("incident show %s: %v\n%s", id, err, out)
		}
	}

	// The survivor's log has a failover as a warning, and the dead node with its remedy.
	status, err := s.fleet.WaitStatus(s.ctx, "an active node", func(st *document.Status) bool { return st.VIPs[0].Holder != "" })
	s.must(err)
	active, standby := s.fleet.Node(status.VIPs[0].Holder), node
	if active == node {
		standby = s.fleet.Node("lb2")
	}
	s.must(active.Kill())
	failover := fmt.Sprintf(`level=WARN msg="failover: vip public moved from %s to %s"`, active.Name, standby.Name)
	alarm := regexp.MustCompile(`level=ERROR msg="alarm: ` + active.Name + `: .* code=node_\w+ hint=`)
	s.until("the failover and the alarm in the log", func() bool {
		log := standby.LogTail(1000)
		return strings.Contains(log, failover) && alarm.MatchString(log)
	})
	if log := standby.LogTail(1000); strings.Contains(log, "part=check") {
		t.Errorf("health checks repeat the events about servers:\n%s", log)
	}
}
