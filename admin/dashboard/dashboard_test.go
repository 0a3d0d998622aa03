package dashboard

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// sites returns a cluster of three nodes with a frontend and a backend for each site. edit changes
// what the nodes report of a server.
func sites(t *testing.T, count, servers int, edit func(*document.ServerReport)) (*document.Status, *state.View) {
	t.Helper()
	var text strings.Builder
	text.WriteString("vip \"public\" { address = \"192.0.2.10/24\" }\nmap \"tenants\" {}\n")
	for i := range count {
		fmt.Fprintf(&text, `frontend "site%d" {
  vip     = "public"
  http    = %d
  backend = "app%[1]d"
  route "staff" {
    host    = "staff%[1]d.example.com"
    header  = { "X-Key" = "hunter2" }
    backend = "app0"
  }
  route "tenants" { backend = map("tenants") }
}
backend "app%[1]d" {
`, i, 8000+i)
		for j := range servers {
			fmt.Fprintf(&text, "  server \"s%d\" { address = \"198.18.%d.%d:80\" }\n", j, i, j+1)
		}
		text.WriteString("}\n")
	}
	conf, found := config.Parse("sites.hcl", []byte(text.String()))
	if conf == nil {
		t.Fatal(found)
	}
	v := &state.View{Config: conf, Revision: state.ConfigRevision{Number: 1}, Placements: map[string]state.Placement{"public": {VIP: "public", Node: "lb1"}}}
	f := api.Facts{Self: "lb1", At: time.Now(), View: v, Answers: map[string]api.Answer{}}
	pace := document.Pace{Requests: 1234.5678, BytesIn: 1e7 / 3, BytesOut: 1e9 / 3, P50Ms: 1.0 / 3, P99Ms: 100.0 / 3, Responses: document.StatusClasses{Status2xx: 1200.1, Status5xx: 1.0 / 3}}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		v.Nodes = append(v.Nodes, state.Node{Name: name, Role: state.Balancer, Advertise: netip.MustParseAddrPort("198.51.100.1:7940")})
		f.Members = append(f.Members, api.Member{Name: name, Voter: true, Alive: true})
		r := &document.NodeReport{
			Name: name, Raft: document.RaftReport{Leader: "lb1", Quorum: true}, Revision: document.RevisionReport{Running: 1},
			Disk: document.DiskReport{OK: true}, Guard: document.GuardReport{Running: true, Fit: true},
		}
		if name == "lb1" {
			r.VIPs = []document.HeldVIP{{Name: "public", Epoch: state.Epoch{}.String()}}
		}
		for i, b := range conf.Backends {
			r.Frontends = append(r.Frontends, document.FrontendReport{Name: conf.Frontends[i].Name, Pace: pace})
			r.Backends = append(r.Backends, document.BackendReport{Backend: b.Name, Pace: pace})
			for _, s := range b.Servers {
				r.Servers = append(r.Servers, document.ServerReport{Backend: b.Name, Server: s.Name, Checked: true, Up: true, Pace: pace})
				edit(&r.Servers[len(r.Servers)-1])
			}
		}
		f.Answers[name] = api.Answer{Report: r}
	}
	return new(api.Summarize(f)), v
}

func view(t *testing.T, d *Dashboard, st *document.Status, v *state.View, role state.UserRole, query string) (*pageData, string) {
	t.Helper()
	values, err := url.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	doc := d.View(st, v, role, values).(*pageData)
	text, err := json.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	return doc, string(text)
}

// The page asks once a second. Even without compression, and with half of 10,000 servers down, no
// view is larger than 50 KB.
func TestNoViewGrowsWithTheCluster(t *testing.T) {
	st, v := sites(t, 50, 200, func(s *document.ServerReport) {
		if s.Server[len(s.Server)-1]%2 == 0 {
			s.Up, s.Why = false, "connection refused"
		}
	})
	var d Dashboard
	for _, q := range []string{
		"overview", "problems", "frontends", "frontends&name=site7", "backends", "backends&name=app7", "servers", "servers&sort=p99&page=99",
		"servers&name=app7&server=s3", "nodes", "nodes&name=lb1", "certificates", "events", "search&q=s",
	} {
		doc, text := view(t, &d, st, v, state.Administrator, "view="+q)
		if t.Logf("%s: %d bytes", q, len(text)); len(text) > 50_000 || doc.Missing {
			t.Errorf("%s has %d bytes; missing: %v", q, len(text), doc.Missing)
		}
		if doc.Banner.Problems != 50 {
			t.Errorf("%s counts %d problems, want one for each of 50 sites", q, doc.Banner.Problems)
		}
	}
}

func TestProblemsLinkToWhatIsWrong(t *testing.T) {
	st, v := sites(t, 2, 2, func(s *document.ServerReport) {
		if s.Backend == "app1" {
			s.Up, s.Why = false, "type `rm -r`"
		} else if s.Server == "s1" {
			s.Pace.Responses.Status5xx = s.Pace.Requests
		}
	})
	doc, _ := view(t, new(Dashboard), st, v, state.Viewer, "view=problems")
	var got []string
	for _, p := range doc.Problems.Rows {
		got = append(got, fmt.Sprintf("%s %s %s: %s", p.Tone, p.Link, p.What, p.Hint))
	}
	want := []string{
		"bad #/backends/app1 all requests fail: no usable server: server 198.18.1.1:80 is down: type * *; server 198.18.1.2:80 is down: type * *: check the service at 198.18.1.1:80, 198.18.1.2:80",
		"warn #/servers/app0/s1 requests fail at a server: server 198.18.0.2:80 has errors: 100 % of its responses are 5xx: check the service at 198.18.0.2:80",
	}
	if !slices.Equal(got, want) || doc.Banner.Link != "#/backends/app1" {
		t.Errorf("the banner links to %s, and the problems are\n%s", doc.Banner.Link, strings.Join(got, "\n"))
	}
}

func TestListsAreFilteredSortedAndPaged(t *testing.T) {
	st, v := sites(t, 2, 60, func(s *document.ServerReport) {
		if s.Up = s.Server != "s59"; s.Server == "s7" {
			s.Pace.P99Ms = 900
		}
	})
	for query, want := range map[string]string{
		"view=servers":                           "app0/s59, 0+50 of 120",
		"view=servers&page=-3":                   "app0/s59, 0+50 of 120",
		"view=servers&page=9223372036854775807":  "app1/s39, 100+20 of 120",
		"view=servers&only=problems":             "app0/s59, 0+2 of 2",
		"view=servers&q=APP1/s4":                 "app1/s4, 0+11 of 11",
		"view=backends&name=app1&sort=p99":       "app1/s7, 0+50 of 60",
		"view=backends&name=app1&q=198.18.1.10:": "app1/s9, 0+1 of 1",
	} {
		doc, _ := view(t, new(Dashboard), st, v, state.Viewer, query)
		p := doc.Servers
		if got := fmt.Sprintf("%s/%s, %d+%d of %d", p.Rows[0].Backend, p.Rows[0].Name, p.First, len(p.Rows), p.Total); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

// A viewer may not read the configuration, not through the search either. Values of headers are in
// no view.
func TestRulesOfRoutesNeedTheRoleOperator(t *testing.T) {
	st, v := sites(t, 1, 1, func(*document.ServerReport) {})
	for role, want := range map[state.UserRole]bool{state.Viewer: false, state.Operator: true} {
		_, text := view(t, new(Dashboard), st, v, role, "view=frontends&name=site0")
		if strings.Contains(text, "staff0.example.com") != want || strings.Contains(text, "hunter2") {
			t.Errorf("%s gets %s", role, text)
		}
		if doc, _ := view(t, new(Dashboard), st, v, role, "view=search&q=staff0"); (doc.Results.Total == 1) != want {
			t.Errorf("%s finds %v", role, doc.Results.Rows)
		}
	}
}

func TestEveryViewWorksWithoutAConfiguration(t *testing.T) {
	v := &state.View{}
	st := api.Summarize(api.Facts{View: v})
	for _, name := range []string{"frontends", "backends", "servers", "nodes", "overview", "problems", "certificates", "search"} {
		if doc, _ := view(t, new(Dashboard), &st, v, state.Viewer, "view="+name); doc.Missing {
			t.Errorf("%s is missing", name)
		}
	}
	for _, name := range []string{"frontends", "backends", "servers", "nodes"} {
		if doc, _ := view(t, new(Dashboard), &st, v, state.Viewer, "name=x&view="+name); !doc.Missing {
			t.Errorf("%s has x", name)
		}
	}
}

func TestAFrontendFailsWithABackendThatOnlyAMapEntryNames(t *testing.T) {
	st, v := sites(t, 2, 1, func(s *document.ServerReport) { s.Up = s.Backend != "app1" })
	st.Backends[1].UsedBy = append(st.Backends[1].UsedBy, "site0")
	if _, got := newCluster(st, v, state.Operator).frontendState(v.Config.Frontends[0]); got != "a backend fails" {
		t.Errorf("got %q", got)
	}
}

func TestAPageGetsTheLabelsOnceForEachRevision(t *testing.T) {
	conf, found := config.Parse("sites.hcl", []byte(`site ":8080" {
  servers = "192.0.2.1:80"
  files { root = "/srv" }
  route "/old" { redirect = "/" }
}
site "http://shop.test" { servers = "192.0.2.1:80" }`))
	if conf == nil {
		t.Fatal(found)
	}
	v := &state.View{Config: conf, Revision: state.ConfigRevision{Number: 7}}
	st := new(api.Summarize(api.Facts{View: v}))
	doc, _ := view(t, new(Dashboard), st, v, state.Viewer, "view=events&labels=6")
	const want = "&{7 map[wildcard_-8080::8080 wildcard_-8080.files::8080.files wildcard_-8080.old::8080.old] map[sites-8080:wildcard_-8080]}"
	if got := fmt.Sprint(doc.Labels); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	doc, text := view(t, new(Dashboard), st, v, state.Viewer, "view=servers&labels=7&q=:8080/")
	if doc.Labels != nil || doc.Servers.Total != 1 {
		t.Errorf("want the site's server, and no labels: %s", text)
	}
}

func TestBackendsCanBeNarrowedToThoseWithProblems(t *testing.T) {
	st, v := sites(t, 2, 1, func(s *document.ServerReport) { s.Up = s.Backend == "app0" })
	doc, text := view(t, new(Dashboard), st, v, state.Viewer, "view=backends&only=problems")
	if rows := doc.Backends.Rows; len(rows) != 1 || rows[0].Name != "app1" {
		t.Errorf("want only app1: %s", text)
	}
}

// No other node responds, so none can take the VIP. The overview has no room for such details.
func TestTheCardOfADrainedNodeNamesTheVIPsThatStay(t *testing.T) {
	st, v := sites(t, 1, 1, func(*document.ServerReport) {})
	v.Scope = state.ScopeOf(v.Config)
	st.Nodes[0].Drained, st.Nodes[1].Report, st.Nodes[2].Report = &document.Drained{}, nil, nil
	for query, want := range map[string][]string{
		"view=nodes":          {"public"},
		"view=nodes&name=lb1": {"public"},
		"view=overview":       nil,
	} {
		doc, _ := view(t, new(Dashboard), st, v, state.Viewer, query)
		if got := doc.Nodes[0].Stays; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}

func TestAMoveOffersNeitherTheHolderNorAWitness(t *testing.T) {
	st, v := sites(t, 1, 1, func(*document.ServerReport) {})
	v.Scope, v.Nodes[2].Role = state.ScopeOf(v.Config), state.Witness
	doc, _ := view(t, new(Dashboard), st, v, state.Operator, "view=move&name=public")
	if want := []moveChoice{{Node: "lb2"}}; !slices.Equal(doc.Move.Choices, want) {
		t.Errorf("got %+v, want %+v", doc.Move.Choices, want)
	}
}

func TestCertificatesAreFoundByTheirNamesAndHosts(t *testing.T) {
	st, v := sites(t, 1, 1, func(*document.ServerReport) {})
	st.Certificates = []document.CertificateStatus{
		{Name: "shop", Chains: []document.ChainStatus{{Names: []string{"xn--bcher-kva.test"}}}},
		{Name: "staff", Chains: []document.ChainStatus{{Names: []string{"*.office.test"}}}},
	}
	for text, want := range map[string][]string{
		"":                 {"shop", "staff"},
		"SHOP":             {"shop"},
		"bücher.test":      {"shop"},
		"wiki.office.test": {"staff"},
		"other.test":       nil,
	} {
		doc, _ := view(t, new(Dashboard), st, v, state.Viewer, "view=certificates&q="+text)
		var got []string
		for _, row := range doc.Certificates.Rows {
			got = append(got, row.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q finds %q, want %q", text, got, want)
		}
	}
}

func TestTheViewOfASiteListsOnlyItsOwnServers(t *testing.T) {
	conf, found := config.Parse("sites.hcl", []byte(`
site "http://shop.test" { servers = "192.0.2.1:80" }
site "http://wiki.test" { servers = "192.0.2.2:80" }`))
	if conf == nil {
		t.Fatal(found)
	}
	v := &state.View{Config: conf}
	st := new(api.Summarize(api.Facts{View: v}))
	doc, text := view(t, new(Dashboard), st, v, state.Viewer, "view=sites&name=wiki.test")
	if p := doc.Servers; p == nil || p.Total != 1 || p.Rows[0].Address != "192.0.2.2:80" {
		t.Errorf("want only the server 192.0.2.2:80: %s", text)
	}
}
