package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/testkit/golden"
)

const edge = `vip "public" { address = "192.0.2.10/24" }
site "http://shop.test" { servers = ["192.0.2.1:80", "192.0.2.2:80"] }
site "http://blog.test" { servers = "192.0.2.1:80" }
site "http://news.test" { servers = "192.0.2.1:80" }
site "http://wiki.test" {
  servers = "192.0.2.3:80"
  route "/api/*" { servers = "192.0.2.4:80" }
}
frontend "db" {
  vip     = "public"
  tcp     = 5432
  servers = "192.0.2.5:5432"
}`

var began = time.Date(2026, 3, 1, 20, 9, 0, 0, time.UTC)

// scene is a status that a story spoils.
type scene struct{ document.Status }

func newScene(c *config.Config) *scene {
	s := &scene{}
	s.AsOf.At = began.Add(time.Minute)
	s.Nodes = []document.NodeStatus{{Name: "lb1", Report: &document.NodeReport{}}, {Name: "lb2"}}
	s.VIPs = []document.VIPStatus{{Name: "public", Holder: "lb1", Frontends: []string{"sites", "db"}}}
	for _, b := range c.Backends {
		status := document.BackendStatus{Name: b.Name, Usable: len(b.Servers)}
		for _, srv := range b.Servers {
			status.Servers = append(status.Servers, document.ServerStatus{Name: srv.Name, Address: srv.Where(), State: document.ServerUp, Weight: 1})
		}
		s.Backends = append(s.Backends, status)
	}
	return s
}

func (s *scene) raise(k *fact.Kind, impact fact.Impact, node, subject string) {
	s.Findings = append(s.Findings, document.Finding{Code: k.Code, Subject: subject, Node: node, Impact: impact.String(), What: k.Code})
	s.Alarms = append(s.Alarms, document.Alarm{Code: k.Code, Subject: subject, Node: node, Impact: impact.String(), What: "alarm " + k.Code, Hint: "its hint"})
}

func (s *scene) stop(address string) {
	for i := range s.Backends {
		b := &s.Backends[i]
		for k := range b.Servers {
			if srv := &b.Servers[k]; srv.Address == address {
				srv.State, srv.Seen = document.ServerDown, []document.Seen{{Node: "lb1", Why: "refused", Since: began}}
				if b.Usable--; b.Usable == 0 {
					s.raise(fact.BackendDown, fact.Outage, "", b.Name)
				}
			}
		}
	}
}

func (s *scene) fail(impact fact.Impact, site string, f document.FailingSite) {
	f.Incident, f.Frontend, f.Where, f.Began, f.Symptom = "1a", "sites", site, began, "got "+f.Cause
	if site == "" {
		f.Where = "frontend sites"
	}
	s.Nodes[0].Report.Failing = append(s.Nodes[0].Report.Failing, f)
	s.raise(fact.ClientsFail, impact, "lb1", strings.TrimSpace("sites "+site))
}

func TestLists(t *testing.T) {
	c, found := config.Parse("edge.hcl", []byte(edge))
	if c == nil {
		t.Fatal(found)
	}
	feed := document.FailingSite{Cause: "status_5xx", Percent: 40, Page: "/`feed`", Backends: []string{"blog.test"}, Servers: []string{"192.0.2.1:80"}}
	afterReload := func(d time.Duration) func(*scene) {
		return func(s *scene) {
			s.Revision = document.Revision{Number: 7, Author: "files@lb1", At: began.Add(-d)}
			s.stop("192.0.2.5:5432")
		}
	}
	var out strings.Builder
	for _, story := range []struct {
		name  string
		spoil func(*scene)
	}{
		{"A shared server and the standby die", func(s *scene) {
			s.stop("192.0.2.1:80")
			s.fail(fact.Outage, "blog.test", feed)
			s.raise(fact.NodeDown, fact.NoReserve, "", "lb2")
		}},
		{"A page fails, and another site loses a backend", func(s *scene) {
			s.fail(fact.ClientsSuffer, "blog.test", feed)
			s.stop("192.0.2.4:80")
		}},
		{"The incident of a frontend has the backends of two sites", func(s *scene) {
			s.fail(fact.ClientsSuffer, "", document.FailingSite{
				Cause: "response_timeout", Backends: []string{"news.test", "wiki.test"}, Servers: []string{"192.0.2.1:80", "192.0.2.3:80"},
			})
		}},
		{"No handshake completes", func(s *scene) { s.fail(fact.Outage, "", document.FailingSite{Cause: "not_accepted"}) }},
		{"Requests have lost their site", func(s *scene) { s.fail(fact.Outage, "", document.FailingSite{Cause: "newly_rejected"}) }},
		{"The node itself rejects logins, and lacks ports", func(s *scene) {
			s.fail(fact.Outage, "blog.test", document.FailingSite{Cause: "unauthorized", Servers: feed.Servers})
			s.fail(fact.Outage, "news.test", document.FailingSite{Cause: "out_of_descriptors", Servers: feed.Servers})
		}},
		{"A host is mistyped", func(s *scene) {
			s.fail(fact.Outage, "", document.FailingSite{Cause: "newly_rejected", Removed: []string{"blog.test", "shops.test"}})
		}},
		{"That has just been undone", func(s *scene) {
			s.fail(fact.Outage, "", document.FailingSite{Cause: "newly_rejected", Removed: []string{"blog.test"}})
		}},
		{"The active host is at fault", func(s *scene) {
			s.raise(fact.ServersUnreachable, fact.ClientsSuffer, "lb1", "")
			s.fail(fact.Outage, "blog.test", feed)
		}},
		{"The other host is sick, and this one has a slow disk", func(s *scene) {
			s.AsOf.Node = "lb1"
			s.Nodes[0].Report.SickHosts = []document.SickHost{{Node: "lb2", Healthy: "lb1"}}
			s.raise(fact.ServersUnreachable, fact.NoReserve, "lb2", "")
			s.raise(fact.PairVoterDown, fact.NoReserve, "", "")
			s.raise(fact.NodeAPIUnreachable, fact.NoReserve, "", "lb2")
			s.raise(fact.PeerUnreachable, fact.NoReserve, "lb1", "lb2")
			s.raise(fact.AdvertiseAddressMissing, fact.NoReserve, "lb2", "")
			s.raise(fact.DiskSlow, fact.Advice, "lb1", "")
		}},
		{"The VIP has no active node", func(s *scene) { s.raise(fact.AddressNotHeld, fact.Outage, "", "public") }},
		{"Only the standby misses a server, and a disabled one is off", func(s *scene) {
			i := slices.IndexFunc(s.Backends, func(b document.BackendStatus) bool { return b.Name == "shop.test" })
			servers := s.Backends[i].Servers
			servers[0].State, servers[0].Seen = document.ServerPartly, []document.Seen{{Node: "lb1", Up: true}, {Node: "lb2"}}
			servers[1].State, servers[1].Seen = document.ServerDisabled, []document.Seen{{Node: "lb1"}}
			s.Backends[i].Usable = 0
		}},
		{"The VIP has moved during an outage", func(s *scene) {
			s.fail(fact.ClientsSuffer, "blog.test", feed)
			s.VIPs[0].Holder = "lb2"
		}},
		{"The port is taken", func(s *scene) { s.raise(fact.ListenerBlocked, fact.ClientsSuffer, "lb1", "sites 192.0.2.10:80") }},
		{"A server passes its check, and gives its only client errors", func(s *scene) {
			i := slices.IndexFunc(s.Backends, func(b document.BackendStatus) bool { return b.Name == "blog.test" })
			s.Backends[i].Servers[0].Pace = document.Pace{Requests: 2, Responses: document.StatusClasses{Status5xx: 2}}
		}},
		{"A server has the weight 0 on purpose", func(s *scene) {
			i := slices.IndexFunc(s.Backends, func(b document.BackendStatus) bool { return b.Name == "shop.test" })
			s.Backends[i].Servers[0].Weight = 0
		}},
		{"Just after a reload", afterReload(5 * time.Second)},
		{"Long after a reload", afterReload(time.Minute)},
		{"Before a reload", afterReload(-5 * time.Second)},
	} {
		s := newScene(c)
		story.spoil(s)
		all := List(&s.Status, c)
		fmt.Fprintf(&out, "# %s.\n%s\n", story.name, Headline(all))
		for _, p := range all {
			fmt.Fprintf(&out, "  %s | %s | %s | %s\n", p.Impact, p.Subject, p.Text(), p.Hint)
		}
		s.Problems = all
		for _, site := range Sites(&s.Status, Configured(c)) {
			fmt.Fprintf(&out, "  %s: %s %d/%d", site.Name, site.State, site.Usable, site.Servers)
		}
		fmt.Fprintln(&out)
	}
	golden.File(t, "testdata/lists.txt", out.String())
}

func TestASiteFailsWithTheCertificateOfItsFrontend(t *testing.T) {
	c, found := config.Parse("edge.hcl", []byte(strings.ReplaceAll(`frontend "web" {; bind = "127.0.0.1"; https = 443; certificates = "wild"; }
site "a" {; frontend = "web"; host = "a.shop.test"; servers = "192.0.2.1:80"; }
site "b" {; frontend = "web"; host = "b.test"; servers = "192.0.2.1:80"; }`, ";", "\n")))
	if c == nil {
		t.Fatal(found)
	}
	s := newScene(c)
	s.Certificates = []document.CertificateStatus{{Name: "wild", NotAfter: began, UsedBy: []string{"web"}, Chains: []document.ChainStatus{{Names: []string{"*.shop.test"}}}}}
	s.raise(fact.CertificateExpired, fact.Outage, "", "wild ecdsa")
	s.Problems = List(&s.Status, c)
	if got := Sites(&s.Status, Configured(c)); got[0].State != Failing || got[1].State != OK {
		t.Errorf("got %+v", got)
	}
}

func TestADeadMachineIsOneProblem(t *testing.T) {
	c, _ := config.Parse("edge.hcl", []byte(strings.Replace(edge, "192.0.2.5:5432", "192.0.2.1:5432", 1)))
	s := newScene(c)
	s.stop("192.0.2.1:80")
	s.stop("192.0.2.1:5432")
	for _, b := range s.Backends {
		if seen := b.Servers[0].Seen; seen != nil {
			seen[0].Cause = document.CauseNoConnection
		}
	}
	if p := List(&s.Status, c)[0]; len(p.Sites) != 3 || !strings.Contains(p.Cause, "192.0.2.1 responds on none of its 2 ports") {
		t.Errorf("got %+v", p)
	}
}

func TestFailuresLeaveASickHostWithItsVIP(t *testing.T) {
	c, _ := config.Parse("edge.hcl", []byte(edge))
	for holder, suffer := range map[string]bool{"lb1": true, "lb2": false} {
		s := newScene(c)
		s.VIPs[0].Holder, s.VIPs[0].Shares = "", []document.Share{{Node: holder, State: document.ShareServing}}
		s.Nodes[0].Report.SickHosts = []document.SickHost{{Node: "lb1", Healthy: "lb2"}}
		impact := FailureImpact(&s.Status, document.Alarm{Code: fact.ClientsFail.Code, Node: "lb1", Subject: "sites blog.test"})
		s.fail(impact, "blog.test", document.FailingSite{Cause: "connect_timeout"})
		listed := slices.ContainsFunc(List(&s.Status, c), func(p document.Problem) bool { return p.Sites != nil })
		if listed != suffer || (impact > fact.NoReserve) != suffer {
			t.Errorf("while %s serves: the impact is %v, and the site is listed: %v", holder, impact, listed)
		}
	}
}

func TestTheAdviceForASecondPrimaryKeepsItsCommand(t *testing.T) {
	const why = "give those up with `skein server promote db/192.0.2.5:5432`"
	for cause, kept := range map[string]bool{document.CauseOtherData: true, "": false} {
		c, _ := config.Parse("edge.hcl", []byte(edge))
		s := newScene(c)
		s.stop("192.0.2.5:5432")
		for _, b := range s.Backends {
			if seen := b.Servers[0].Seen; seen != nil {
				seen[0].Cause, seen[0].Why = cause, why
			}
		}
		if p := List(&s.Status, c)[0]; strings.Contains(p.Cause, why) != kept {
			t.Errorf("with the cause %q: got %q", cause, p.Cause)
		}
	}
}
