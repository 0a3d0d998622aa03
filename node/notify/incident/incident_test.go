package incident

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/testkit/golden"
	"github.com/skeinlb/skein/state"
)

func find(s *document.Status, k *fact.Kind, subject, what string) {
	s.Findings = append(s.Findings, document.Finding{Code: k.Code, Subject: subject, Impact: k.Impact.String(), What: what})
}

func serverDown(s *document.Status, backend, address string) {
	server := document.ServerStatus{Name: "s1", Address: address, State: document.ServerDown, Seen: []document.Seen{{Why: "connection refused"}}}
	s.Backends = append(s.Backends, document.BackendStatus{Name: backend, Servers: []document.ServerStatus{server}})
	find(s, fact.ServerDown, backend+"/s1", "a server is down")
}

func siteDown(s *document.Status, site, address string) {
	serverDown(s, site, address)
	find(s, fact.BackendDown, site, "backend "+site+" has no usable server")
	r := s.Nodes[0].Report
	r.Failing = append(r.Failing, document.FailingSite{Incident: site, Where: "backend " + site, Explanation: "100 % found no usable server", Roots: []string{"server " + address}})
}

// pagesFail gives a site an incident with 5xx. All such sites share their frontend.
func pagesFail(s *document.Status, site, address string, impact fact.Impact) {
	r := s.Nodes[0].Report
	r.Failing = append(r.Failing, document.FailingSite{
		Incident: site, Where: site, Symptom: "got 5xx", Servers: []string{address}, Roots: []string{"status_5xx web", "server " + address},
	})
	s.Findings = append(s.Findings, document.Finding{Code: fact.ClientsFail.Code, Subject: "web " + site, Node: "lb1", Impact: impact.String()})
}

func nodeDown(s *document.Status) {
	s.Nodes[1].Report, s.VIPs = nil, []document.VIPStatus{{Holder: "lb1"}}
	find(s, fact.PairVoterDown, "", "lb2 is away")
	find(s, fact.NodeDown, "lb2", "lb2 does not respond")
	s.Alarms = append(s.Alarms, document.Alarm{Code: fact.NodeDown.Code, Subject: "lb2", Hint: "check that host"})
}

func returned(s *document.Status, node, from, to int, code string) {
	s.Nodes[node].Report.Absence = &document.Gap{From: second(from), To: second(to), Code: code}
}

var midnight = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

func second(n int) time.Time { return midnight.Add(time.Duration(n) * time.Second) }

// In each story, lb1 sends until it restarts at 200 s. lb2 sends from then on, and lb1 again from 400 s.
func TestStories(t *testing.T) {
	var out strings.Builder
	for _, story := range []struct {
		name string
		at   func(at int, s *document.Status)
	}{
		{"One server of ten sites is away three times", func(at int, s *document.Status) {
			for i := 0; i < 10 && at < 500 && at%240 < 20; i++ {
				siteDown(s, fmt.Sprint("site", i), "192.0.2.1:80")
			}
		}},
		{"A site that stays broken hides no other", func(at int, s *document.Status) {
			siteDown(s, "old", "192.0.2.1:80")
			if at > 60 && at < 70 {
				siteDown(s, "shop", "192.0.2.2:80")
			}
		}},
		{"A server stays down after the outage that it has caused", func(at int, s *document.Status) {
			if at < 10 {
				siteDown(s, "shop", "192.0.2.1:80")
			} else if at < 600 {
				serverDown(s, "shop", "192.0.2.1:80")
			}
		}},
		{"A standby with a fault dies just after the warning, and returns with the fault", func(at int, s *document.Status) {
			if at > 35 && at < 380 {
				nodeDown(s)
			} else if at < 500 {
				find(s, fact.NodeDegraded, "lb2", "lb2: a port is in use")
			}
		}},
		{"A standby with a fault becomes unable to serve", func(at int, s *document.Status) {
			if at < 100 {
				find(s, fact.NodeDegraded, "lb2", "lb2: a port is in use")
			} else if at < 600 {
				s.Nodes[1].Report.Guard.Fit = false
				find(s, fact.NodeDegraded, "lb2", "lb2: its guard is not running")
			}
		}},
		{"A server takes a busy and a quiet site down, and a second one takes a third site", func(at int, s *document.Status) {
			siteDown(s, "busy", "192.0.2.1:80")
			serverDown(s, "quiet", "192.0.2.1:80")
			find(s, fact.BackendDown, "quiet", "backend quiet has no usable server")
			serverDown(s, "both", "192.0.2.1:80")
			if at >= 65 {
				siteDown(s, "both", "192.0.2.2:80")
				both := &s.Nodes[0].Report.Failing[1]
				both.Roots = append(both.Roots, "server 192.0.2.1:80")
			}
		}},
		{"A standby and a server fail together, by chance", func(at int, s *document.Status) {
			if at < 100 {
				nodeDown(s)
				serverDown(s, "shop", "192.0.2.1:80")
			}
		}},
		{"Two sites and a standby fail together, by chance", func(at int, s *document.Status) {
			if at < 100 {
				nodeDown(s)
				siteDown(s, "shop", "192.0.2.1:80")
				siteDown(s, "blog", "192.0.2.2:80")
			}
		}},
		{"A host loses power, and returns", func(at int, s *document.Status) {
			if at < 100 {
				nodeDown(s)
			} else {
				returned(s, 1, 0, 100, "crashed")
			}
		}},
		{"A drained host is off", func(_ int, s *document.Status) {
			nodeDown(s)
			s.Nodes[1].Drained = &document.Drained{}
		}},
		{"An agent restarts", func(at int, s *document.Status) {
			if at < 20 {
				nodeDown(s)
			} else {
				returned(s, 1, 0, 20, "stopped")
			}
		}},
		{"An agent crashes", func(_ int, s *document.Status) { returned(s, 1, -2, 0, "crashed") }},
		{"Both hosts lose power", func(_ int, s *document.Status) {
			returned(s, 0, -900, -5, "crashed")
			returned(s, 1, -890, 0, "crashed")
		}},
		{"One node does not reach a server", func(_ int, s *document.Status) {
			serverDown(s, "shop", "192.0.2.1:80")
			s.Backends[0].Servers[0].State = document.ServerPartly
			s.Backends[0].Servers[0].Seen = []document.Seen{{Node: "lb1", Up: true}, {Node: "lb2", Why: "no route to host"}}
		}},
		{"The remedy for a node is in another alarm", func(_ int, s *document.Status) {
			find(s, fact.NodeDegraded, "lb1", "lb1: no heartbeats to or from lb2")
			s.Alarms = []document.Alarm{{Code: fact.HeartbeatsBlocked.Code, Subject: "lb1", Impact: "no_reserve", Hint: "open 7941/udp"}}
		}},
		{"A broken page hides neither another site, nor the loss of its own, nor a dead server", func(at int, s *document.Status) {
			impact := fact.ClientsSuffer
			if at >= 600 && at < 700 {
				impact = fact.Outage
			}
			pagesFail(s, "blog", "192.0.2.1:80", impact)
			if at >= 30 && at < 150 {
				pagesFail(s, "shop", "192.0.2.1:80", fact.Outage)
			}
			if at >= 1200 && at < 1600 {
				serverDown(s, "wiki", "192.0.2.1:80")
			}
		}},
		{"200 sites lose one server, and find that one after the other", func(at int, s *document.Status) {
			for i := 0; i < min(5*at, 200) && (at < 45 || at == 300); i++ {
				siteDown(s, fmt.Sprint("site", i), "192.0.2.1:80")
				r := s.Nodes[0].Report
				r.Failing = r.Failing[:min(len(r.Failing), 8)]
			}
		}},
		{"A change is undone", func(at int, s *document.Status) {
			if at >= 50 {
				s.Revision = document.Revision{Number: 3, Undo: true, At: second(50), Message: "back to revision 1"}
			}
		}},
	} {
		fmt.Fprintf(&out, "# %s.\n", story.name)
		nodes := [2]Reporter{{Node: "lb1"}, {Node: "lb2"}}
		var outbox Outbox
		for at := range hour {
			s := &document.Status{Revision: document.Revision{Number: 2}}
			for _, n := range nodes {
				s.Nodes = append(s.Nodes, document.NodeStatus{Name: n.Node, Report: &document.NodeReport{At: second(at), Guard: document.GuardReport{Fit: true}}})
			}
			story.at(at, s)
			s.Problems = problems.List(s, nil)
			if at == 200 {
				nodes[0] = Reporter{Node: "lb1"}
			}
			for i := range nodes {
				var to []string
				if (at/200 == 1) == (i == 1) {
					to = []string{"chat"}
				}
				news := nodes[i].Report(second(at), outbox, s, to)
				for _, d := range news.Due("chat", second(at)) {
					e := d.Event
					fmt.Fprintln(&out, strings.TrimSuffix(fmt.Sprintf("%ds %s %s: %s: %s", at, e.SeenBy, e.Name, e.What, e.Why), ": "))
					outbox = outbox.Merge(news)
				}
			}
		}
	}
	golden.File(t, "testdata/stories.txt", out.String())
}

func TestARestartDoesNotPostponeTheMessageAboutADeadServer(t *testing.T) {
	for severity, want := range map[string]int{"warning": 300, "": 500} {
		r := Reporter{Events: []state.Event{{Subject: "server shop/s1", Severity: severity, At: second(0)}}}
		s, at := &document.Status{}, 200
		serverDown(s, "shop", "192.0.2.1:80")
		s.Problems = problems.List(s, nil)
		for at < hour && len(r.Report(second(at), nil, s, []string{"chat"})) == 0 {
			at++
		}
		if at != want {
			t.Errorf("after an event with the severity %q: sent at %d s, want %d s", severity, at, want)
		}
	}
}
