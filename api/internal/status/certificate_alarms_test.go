package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
)

// While a certificate is being ordered, the status names only the clients that are refused.
func TestStatusKnowsWhichNamesAnInterimCertificateServes(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name string
		left time.Duration
		want string
	}{
		{"*.example.com", time.Hour, "other certificates serve its names"},
		{"www.example.com", time.Hour, "clients of shop.example.com are refused"},
		{"*.example.com", -time.Hour, "clients that need it are refused"},
	} {
		s := &summary{Status: document.Status{AsOf: document.AsOf{At: now}, Certificates: []document.CertificateStatus{
			{Name: "acme:shop.example.com,www.example.com", UsedBy: []string{"web"}, Renewal: &document.RenewalStatus{}},
			{Name: "former", Chains: []document.ChainStatus{{Names: []string{c.name}, NotAfter: now.Add(c.left)}}},
		}}}
		if s.judgeCertificates(nil); !strings.Contains(fmt.Sprint(s.reasons()), c.want) {
			t.Errorf("beside %s: got %v, want %q", c.name, s.reasons(), c.want)
		}
	}
}

func TestEveryFailedOrderSaysWhatToDo(t *testing.T) {
	for failure, want := range map[string]string{
		"shop.example.com: no valid A records (dns)":                "create a DNS record that points the name at this cluster",
		"shop.example.com: connection refused (again) (connection)": "make this cluster reachable from the internet on port 80 or 443 under that name",
		"too many certificates (rateLimited)":                       "wait",
		"the authority cannot be reached: no route to host":         "make sure that the leader can reach the CA; `skein node list` shows the leader",
		"no such profile (invalidProfile)":                          "fix the reported error",
		"lb2 does not answer the question yet":                      "fix the reported error",
	} {
		if got := orderRemedy(failure); got != want {
			t.Errorf("%s: %s", failure, got)
		}
	}
}

func TestTheHintOfACertificateNamesItsSites(t *testing.T) {
	conf, _ := config.Parse("edge.hcl", []byte("site \"shop.example.com\" {\ncertificates = \"c\"\nservers = \"192.0.2.1:80\"\n}\n"))
	var s summary
	s.Certificates = []document.CertificateStatus{{Name: "c", UsedBy: []string{"sites"}, Chains: []document.ChainStatus{{}}}}
	if s.judgeCertificates(conf); !strings.Contains(s.Alarms[0].Hint, "for shop.example.com") {
		t.Errorf("got %+v", s.Alarms)
	}
}

func TestStatusNamesTheHostsThatNoCertificateFits(t *testing.T) {
	const site = "site %q {\n%s\nservers = \"192.0.2.1:80\"\n}\n"
	const imported = `certificates = "c"`
	conf, _ := config.Parse("edge.hcl", fmt.Appendf(nil, site+site+site, "a.example.com", imported, "b.example.com", imported, "http://c.example.com", ""))
	var s summary
	s.Certificates = []document.CertificateStatus{{Name: "c", Chains: []document.ChainStatus{{Names: []string{"A.example.com"}}}}}
	s.judgeCertificateNames(conf)
	if len(s.Alarms) != 1 || s.Alarms[0].What != "no certificate fits b.example.com" || fmt.Sprint(s.UncertifiedSites) != "[b.example.com]" {
		t.Errorf("got %+v for the sites %q", s.Alarms, s.UncertifiedSites)
	}
}

func TestAnExpiredCertificateThatNoClientNeedsIsOnlyAdvice(t *testing.T) {
	const servers = "\nservers = \"192.0.2.1:80\"\n}\n"
	site := func(host, certificate string) string {
		return fmt.Sprintf("site %q {\ncertificates = %q", host, certificate) + servers
	}
	anyHost := "frontend \"f\" {\nbind = \"127.0.0.1\"\nhttps = 443\ncertificates = \"*\"\nbackend = \"b\"\n}\nbackend \"b\" {" + servers
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	type chain = document.ChainStatus
	soon := now.Add(time.Hour)
	for _, c := range []struct {
		text, old, new string
		change         func(old, new *chain) // It may be nil.
		finding        bool
	}{
		{site("a.x.test", "*"), "a.x.test", "b.x.test", nil, true},
		{site("a.x.test", "*"), "*.X.test", "b.x.test", nil, true},
		{site("a.x.test", "*"), "a.x.test", "A.x.test", nil, false},
		{site("a.x.test", "*"), "a.x.test", "*.x.test", nil, true},
		{site("a.x.test", "*"), "a.x.test", "a.x.test", func(old, _ *chain) { old.NotAfter = soon }, true},
		{site("a.x.test", "*"), "a.x.test", "a.x.test", func(old, _ *chain) { old.EndsWith = "an intermediate" }, true},
		{site("a.x.test", "*"), "a.x.test", "a.x.test", func(old, _ *chain) { old.Algorithm = "rsa" }, true},
		{site("a.x.test", "*"), "a.x.test", "a.x.test", func(_, new *chain) { new.SelfSigned = true }, true},
		{site("a.x.test", "*"), "a.x.test", "a.x.test", func(old, new *chain) { new.NotAfter = old.NotAfter }, true},
		{site("a.x.test", "*"), "closed.test", "a.x.test", nil, false},
		{site("a.x.test", "*"), "closed.test", "a.x.test", func(old, _ *chain) { old.NotAfter = soon }, false},
		{site("*.x.test", "*"), "b.x.test", "a.x.test", nil, true},
		{site("192.0.2.9", "*"), "192.0.2.9", "192.0.2.9", nil, false},
		{site("a.x.test", "*") + site("b.x.test", "old"), "b.x.test", "b.x.test", nil, true},
		{site("a.x.test", "*") + site(":443", "*"), "closed.test", "a.x.test", nil, true},
		{anyHost, "a.x.test", "a.x.test", nil, true},
	} {
		conf, found := config.Parse("edge.hcl", []byte(c.text))
		if conf == nil {
			t.Fatal(found)
		}
		old, new := chain{Names: []string{c.old}, NotAfter: now.Add(-time.Hour)}, chain{Names: []string{c.new}, NotAfter: now.Add(2 * expiryWarns)}
		if c.change != nil {
			c.change(&old, &new)
		}
		s, users := &summary{Status: document.Status{AsOf: document.AsOf{At: now}}}, []string{conf.Frontends[0].Name}
		s.Certificates = []document.CertificateStatus{{Name: "new", UsedBy: users, Chains: []chain{new}}, {Name: "old", UsedBy: users, Chains: []chain{old}}}
		s.judgeCertificates(conf)
		alarmed := c.finding || old.NotAfter.Before(now)
		if (len(s.Findings) > 0) != c.finding || (len(s.Alarms) > 0) != alarmed {
			t.Errorf("%q with %+v and %+v: got the findings %v and the alarms %v", c.text, old, new, s.Findings, s.Alarms)
		}
	}
}
