package status

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// manySites are the facts of one node with n sites. Each has a route, a backend, and one server
// from DNS, which is down.
func manySites(t testing.TB, n int) Input {
	var routes, backends strings.Builder
	report := &document.NodeReport{Name: "lb1"}
	for i := range n {
		name := fmt.Sprint("site", i)
		fmt.Fprintf(&routes, "route %[1]q {\nhost = \"%[1]s.example.com\"\nbackend = %[1]q\n}\n", name)
		fmt.Fprintf(&backends, "backend %[1]q {\nservers \"web\" { address = \"%[1]s.example.net:80\" }\n}\n", name)
		report.Backends = append(report.Backends, document.BackendReport{Backend: name})
		report.Servers = append(report.Servers, document.ServerReport{Backend: name, Server: "web-1", Of: "web", Address: "198.51.100.21:80"})
	}
	c, err := config.Parse("sites.hcl", fmt.Appendf(nil, "frontend \"all\" {\nbind = \"192.0.2.10\"\nhttp = 80\n%s}\n%s", &routes, &backends))
	if err != nil {
		t.Fatal(err)
	}
	view := &state.View{Config: c, Nodes: []state.Node{{Name: "lb1", Role: state.Balancer}}}
	return Input{Self: "lb1", View: view, Answers: map[string]Answer{"lb1": {Report: report}}}
}

func TestStatusOfManySitesIsLinear(t *testing.T) {
	allocated := func(n int) uint64 {
		f := manySites(t, n)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		all := backendsOf(f, nodesOf(f, ""), anyBackend)
		runtime.ReadMemStats(&after)
		if b := all[n-1]; !slices.Equal(b.UsedBy, []string{"all"}) || len(b.Servers) != 1 || b.Servers[0].Name != "web-1" {
			t.Errorf("the last of %d backends: %+v", n, b)
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(100), allocated(800); many > 16*few {
		t.Errorf("%d bytes for 100 sites, and %d for 800", few, many)
	}
}

func TestStatusNamesSomeServersAndCountsTheRest(t *testing.T) {
	f := manySites(t, 50)
	s := summary{Status: document.Status{Verdict: document.OK, Backends: backendsOf(f, nodesOf(f, ""), anyBackend)}}
	s.judgeServers()
	if got := slices.Compact(s.reasons()); !slices.Equal(got, []string{"server 198.51.100.21:80 is down (50 backends)"}) {
		t.Errorf("one server of all sites gives %q", got)
	}
	for _, b := range s.Backends {
		b.Servers[0].Address = b.Name + ":80"
	}
	s.Findings = nil
	s.judgeServers()
	if len(s.reasons()) != 21 || !strings.HasPrefix(s.reasons()[20], "and 30 more") {
		t.Errorf("%d reasons, the last: %s", len(s.reasons()), s.reasons()[len(s.reasons())-1])
	}
}

func TestADatabaseInTheOtherRoleIsNoFault(t *testing.T) {
	const standby = "it is a standby, not a primary"
	for _, c := range []struct {
		usable int
		cause  string
		want   document.Verdict
	}{{1, document.CauseOtherRole, document.OK}, {0, document.CauseOtherRole, document.Degraded}, {1, document.CauseNoConnection, document.Degraded}} {
		down := document.ServerStatus{Name: "pg2", State: document.ServerDown, Seen: []document.Seen{{Why: standby, Cause: document.CauseOtherRole}, {Cause: c.cause}}}
		s := summary{Status: document.Status{Verdict: document.OK, Backends: []document.BackendStatus{{Name: "primary", Usable: c.usable, Servers: []document.ServerStatus{down}}}}}
		if s.judgeServers(); s.verdict() != c.want {
			t.Errorf("%+v: %s, %q", c, s.verdict(), s.reasons())
		}
	}
}

func BenchmarkStatusOfManySites(b *testing.B) {
	f := manySites(b, 5000)
	for b.Loop() {
		Summarize(f)
	}
}

// A viewer may read the status, and not the configuration.
func TestStatusHasNoQueryOfACheck(t *testing.T) {
	got := checkWords(&config.Check{Kind: config.CheckHTTP, Path: "/healthz?token=abc", Interval: time.Second})
	if want := "http /healthz?... every 1s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestABackendIsDownOnlyIfItsClientsGetErrors(t *testing.T) {
	for _, c := range []struct {
		route, more string
		panics      bool
		cause       string
		want        bool
	}{
		{route: `backend = "dead"`, want: true},
		{route: `backend = "live"`},
		{route: `backend = "static"`, want: true},
		{route: `split = { dead = 5, live = 95 }`},
		{route: `split = { dead = 100, live = 0 }`, want: true},
		{route: `backend = "dead"`, more: `server "spare" {; address = "192.0.2.3:80"; weight = 0; }`, want: true},
		{route: `backend = "dead"`, panics: true},
		{route: `backend = "dead"`, panics: true, cause: document.CauseNoConnection, want: true},
	} {
		conf, found := config.Parse("edge.hcl", []byte(strings.ReplaceAll(`
frontend "f" {; bind = "127.0.0.1"; http = 80; route "r" { `+c.route+` }; }
backend "static" {; files {; root = "/srv"; otherwise = "dead"; }; }
backend "live" {; server "s" { address = "192.0.2.1:80" }; }
backend "dead" {; server "s" { address = "192.0.2.2:80" }; `+c.more+`; }`, ";", "\n")))
		if conf == nil {
			t.Fatal(found)
		}
		report := &document.NodeReport{At: time.Now(), Backends: []document.BackendReport{{Backend: "dead", Panic: c.panics}}, Servers: []document.ServerReport{
			{Backend: "live", Server: "s", Up: true}, {Backend: "dead", Server: "s", Cause: c.cause}, {Backend: "dead", Server: "spare", Up: c.more != ""},
		}}
		s := Summarize(Input{View: &state.View{Config: conf, Nodes: []state.Node{{Name: "lb1"}}}, Answers: map[string]Answer{"lb1": {Report: report}}})
		if got := slices.ContainsFunc(s.Alarms, func(a document.Alarm) bool { return strings.HasPrefix(a.Code, fact.BackendDown.Code) }); got != c.want {
			t.Errorf("%+v: got %v", c, s.Reasons)
		}
	}
}
