package status

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

func TestABackendOfChallengesMayBeDown(t *testing.T) {
	const path = `path = "/.well-known/acme-challenge/*"`
	for _, c := range []struct {
		route, more string
		quiet       bool
	}{
		{path, "", true},
		{`when = starts_with(lower(path), "/.well-known/acme-challenge") && method == "GET"`, "", true},
		{`when = matches(path, "^/\\.well-known/acme-challenge/")`, "", true},
		{`when = matches(path, "^/.well-known/acme-challenge/|^/app")`, "", false},
		{`when = !starts_with(path, "/.well-known/acme-challenge/")`, "", false},
		{`path = ["/.well-known/acme-challenge/*", "/app"]`, "", false},
		{`path = "/.well-known/*"`, "", false},
		{path, `backend = "certbot"`, false},
		{path, "page {\nstatus = 503\nbackend = \"certbot\"\n}", false},
	} {
		conf, found := config.Parse("edge.hcl", fmt.Appendf(nil, `frontend "web" {
			bind = "192.0.2.10"
			http = 80
			route "acme" {
				%s
				backend = "certbot"
			}
			%s
		}
		backend "certbot" {
			server "s" { address = "127.0.0.1:8888" }
		}`, c.route, c.more))
		if conf == nil {
			t.Fatal(found)
		}
		report := &document.NodeReport{Name: "lb1", Servers: []document.ServerReport{{Backend: "certbot", Server: "s"}}}
		view := &state.View{Config: conf, Nodes: []state.Node{{Name: "lb1", Role: state.Balancer}}}
		in := Input{Self: "lb1", View: view, Answers: map[string]Answer{"lb1": {Report: report}}}
		s := summary{Status: document.Status{Verdict: document.OK, Backends: backendsOf(in, nodesOf(in, ""), anyBackend)}}
		s.judgeBackends(view)
		s.judgeServers()
		if quiet := len(s.Alarms)+len(s.Findings) == 0; quiet != c.quiet {
			t.Errorf("%s %s: got %q, want none: %v", c.route, c.more, s.reasons(), c.quiet)
		}
		site := problems.Sites(&s.Status, []document.Site{{Name: "shop", Backends: []string{"certbot"}}})[0]
		if quiet := site.State == problems.OK && site.Usable == site.Servers; quiet != c.quiet {
			t.Errorf("%s %s: got the site %+v", c.route, c.more, site)
		}
		// Messages are made of the servers that are down, once anything else is wrong.
		s.Findings = []document.Finding{{Code: "other"}}
		if quiet := len(problems.Parts(&s.Status)) == 1; quiet != c.quiet {
			t.Errorf("%s %s: got the problems %v", c.route, c.more, problems.Parts(&s.Status))
		}
	}
}
