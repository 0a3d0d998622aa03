package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/internal/testkit/certtest"
	"github.com/skeinlb/skein/state"
)

func storedPairs(t *testing.T, l certtest.Leaf) []state.CertificatePair {
	if l.Names == nil {
		l.Names = []string{"www.shop.test"}
	}
	chain, _ := l.PEM(t)
	return []state.CertificatePair{{Algorithm: certkind.Of(l.Issue(t).Leaf), Chain: chain}}
}

func viewWith(t *testing.T, certificates, more string) *state.View {
	t.Helper()
	conf, found := config.Parse("edge.hcl", fmt.Appendf(nil,
		"frontend \"f\" {\nbind = \"127.0.0.1\"\nhttps = 443\ncertificates = %s\nservers = \"192.0.2.1:80\"\n}\n%s", certificates, more))
	if conf == nil {
		t.Fatal(found)
	}
	return &state.View{Config: conf, Scope: state.ScopeOf(conf)}
}

// judged returns the codes of the alarms about the certificates of v, and whether the status is OK.
func judged(v *state.View) (codes string, ok bool) {
	var s summary
	s.AsOf.At = time.Now()
	s.Certificates = Certificates(v, s.AsOf.At)
	s.judgeCertificates(v.Config)
	for _, a := range s.Alarms {
		codes += a.Code
	}
	return codes, len(s.Findings) == 0
}

func TestStatusKnowsWhichOfTwoCertificatesIsServed(t *testing.T) {
	type leaf = certtest.Leaf
	const day, star = certtest.Day, `"*"`
	const early, expiring = "certificate_not_yet_valid", "certificate_expiring"
	future, ending := leaf{From: 3 * day, Until: 300 * day}, leaf{From: -300 * day, Until: day}
	for _, c := range []struct {
		what, certificates string
		a, b               leaf
		replaced           bool // a has replaced b.
		alarms             string
		ok                 bool
	}{
		{"a future one beside a valid one", star, future, leaf{}, false, "", true},
		{"beside a wildcard", star, future, leaf{Names: []string{"*.shop.test"}}, false, "", true},
		{"in the place of a valid one", `"a"`, future, leaf{}, true, "", true},
		{"in the place of one that ends too early", `"a"`, future, ending, true, expiring, true},
		{"in the place of an expired one", `"a"`, future, leaf{Until: -time.Hour}, true, early, false},
		{"beside another name", star, future, leaf{Names: []string{"other.test"}}, false, early, false},
		{"beside one that the frontend lacks", `"a"`, future, leaf{}, false, early, false},
		{"beside ML-DSA", star, future, leaf{Key: "ML-DSA"}, false, early, false},

		{"an ending one beside its renewal", star, ending, leaf{}, false, "", true},
		{"an expired one beside it", star, leaf{Until: -time.Hour}, leaf{}, false, expiring, true},
		{"beside a renewal that is not valid yet", star, ending, leaf{From: time.Hour}, false, expiring, false},
		{"beside one of another issuer", star, ending, leaf{Issuer: "B"}, false, expiring, false},
		{"beside one with RSA", star, ending, leaf{Key: "RSA"}, false, expiring, false},
		{"one that is named", `["a", "*"]`, ending, leaf{}, false, expiring, false},
		{"one that alone has an address", star, leaf{Names: []string{"www.shop.test", "192.0.2.9"}, From: -300 * day, Until: day}, leaf{}, false, expiring, false},
	} {
		v := viewWith(t, c.certificates, "")
		v.Certificates = []state.Certificate{{Name: "a", Pairs: storedPairs(t, c.a)}, {Name: "b", Pairs: storedPairs(t, c.b)}}
		if c.replaced {
			v.Certificates = []state.Certificate{{Name: "a", Pairs: storedPairs(t, c.a), Replaced: storedPairs(t, c.b)}}
		}
		if alarms, ok := judged(v); alarms != c.alarms || ok != c.ok {
			t.Errorf("%s: got the alarms %q and OK = %v, want %q and %v", c.what, alarms, ok, c.alarms, c.ok)
		}
	}
}

func TestAWaitingRenewalWithFurtherNamesIsNoOutage(t *testing.T) {
	const early, expiring = "certificate_not_yet_valid", "certificate_expiring"
	for _, c := range []struct{ sites, names, alarms string }{
		{"www.shop.test", "www.shop.test shop.test", ""},
		{"www.shop.test", "*.shop.test", ""},
		{"www.shop.test shop.test", "www.shop.test shop.test", early},
		{"www.shop.test api.shop.test", "*.shop.test", early},
		{"*.shop.test", "*.shop.test", early},
		{"*.shop.test", "www.shop.test api.shop.test", expiring},
		{"", "www.shop.test shop.test", expiring},
		{"", "shop.test", early},
	} {
		v := viewWith(t, `"*"`, "")
		if c.sites != "" {
			var text []byte
			for host := range strings.FieldsSeq(c.sites) {
				text = fmt.Appendf(text, "site %q {\ncertificates = \"*\"\nservers = \"192.0.2.1:80\"\n}\n", host)
			}
			conf, found := config.Parse("edge.hcl", text)
			if conf == nil {
				t.Fatal(found)
			}
			v = &state.View{Config: conf, Scope: state.ScopeOf(conf)}
		}
		v.Certificates = []state.Certificate{
			{Name: "a", Pairs: storedPairs(t, certtest.Leaf{})},
			{Name: "b", Pairs: storedPairs(t, certtest.Leaf{Names: strings.Fields(c.names), From: 3 * certtest.Day, Until: 300 * certtest.Day})},
		}
		if alarms, ok := judged(v); alarms != c.alarms || ok != (c.alarms != early) {
			t.Errorf("%+v: got the alarms %q and OK = %v", c, alarms, ok)
		}
	}
}

// The chain of a certificate has been replaced by one that is not valid yet, and has other names.
func TestAWaitingRenewalHidesNoMissingCertificate(t *testing.T) {
	const early, expiring = "certificate_not_yet_valid", "certificate_expiring"
	for _, c := range []struct{ sites, previous, waiting, alarms, uncertified string }{
		{"a.test b.test", "a.test", "a.test b.test", early, "b.test"},
		{"a.x.test b.x.test", "a.x.test", "*.x.test", early, "b.x.test"},
		{"a.x.test b.x.test", "*.X.test", "a.x.test b.x.test", "", ""},
		{"a.test", "a.test", "a.test b.test", "", ""},
		{"a.test b.test", "a.test b.test", "a.test", "", "b.test"},
		{"a.test", "a.test", "b.test", expiring, "a.test"},
	} {
		var text []byte
		for host := range strings.FieldsSeq(c.sites) {
			text = fmt.Appendf(text, "site %q {\ncertificates = \"a\"\nservers = \"192.0.2.1:80\"\n}\n", host)
		}
		conf, found := config.Parse("edge.hcl", text)
		if conf == nil {
			t.Fatal(found)
		}
		v := &state.View{Config: conf, Scope: state.ScopeOf(conf), Certificates: []state.Certificate{{
			Name:     "a",
			Pairs:    storedPairs(t, certtest.Leaf{Names: strings.Fields(c.waiting), From: 3 * certtest.Day, Until: 300 * certtest.Day}),
			Replaced: storedPairs(t, certtest.Leaf{Names: strings.Fields(c.previous)}),
		}}}
		alarms, _ := judged(v)
		hosts := slices.Sorted(maps.Keys(UncertifiedHosts(v.Certified(), Certificates(v, time.Now()))))
		if alarms != c.alarms || strings.Join(hosts, " ") != c.uncertified {
			t.Errorf("%+v: got the alarms %q, and no certificate for %q", c, alarms, hosts)
		}
	}
}

func TestAWaitingChainBesideAValidOneOfItsCertificateIsNoOutage(t *testing.T) {
	v := viewWith(t, `"a"`, "")
	waiting := certtest.Leaf{Key: "RSA", Names: []string{"blog.test"}, From: 3 * certtest.Day, Until: 300 * certtest.Day}
	v.Certificates = []state.Certificate{{Name: "a", Pairs: append(storedPairs(t, certtest.Leaf{}), storedPairs(t, waiting)...)}}
	if alarms, ok := judged(v); alarms != "certificate_expiring" || !ok {
		t.Errorf("got the alarms %q and OK = %v, want only a warning", alarms, ok)
	}
}

func TestAFailingPostQuantumOrderIsOnlyAWarning(t *testing.T) {
	const name = "acme:www.shop.example.com"
	v := viewWith(t, `"`+name+`"`, `acme { post_quantum = "pq" }`)
	expired := storedPairs(t, certtest.Leaf{Key: "ML-DSA", Until: -time.Hour})[0].Chain
	for _, chain := range [][]byte{nil, expired} {
		v.ManagedCertificates = []state.Managed{
			{Name: v.Config.PostQuantumName(name), Directory: v.Config.ACME.Directory, Chain: chain, Failures: 9},
			{Name: name, Directory: v.Config.ACME.Directory, Chain: storedPairs(t, certtest.Leaf{})[0].Chain},
		}
		if alarms, ok := judged(v); alarms != "post_quantum_not_issued" || !ok || !slices.Equal(CertificateNames(v), []string{name}) {
			t.Errorf("got the alarms %q and OK = %v for %v", alarms, ok, CertificateNames(v))
		}
	}
}
