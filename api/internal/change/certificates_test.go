package change

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/internal/testkit/certtest"
	"github.com/skeinlb/skein/state"
)

// withSites returns a view whose sites all name one certificate, which has these names.
func withSites(t *testing.T, sites, names string) *state.View {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{DNSNames: strings.Fields(names), NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}
	var text []byte
	for site := range strings.FieldsSeq(sites) {
		certificates := "certificates = \"shop\"\n"
		if strings.HasPrefix(site, "http:") {
			certificates = ""
		}
		text = fmt.Appendf(text, "site %q {\n%sservers = \"192.0.2.1:80\"\n}\n", site, certificates)
	}
	conf, found := config.Parse("edge.hcl", text)
	if conf == nil {
		t.Fatal(found)
	}
	pair := state.CertificatePair{Chain: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}
	return &state.View{
		Config: conf, Scope: state.ScopeOf(conf),
		Certificates: []state.Certificate{{Name: "shop", Index: uint64(len(names)), Pairs: []state.CertificatePair{pair}}},
	}
}

func TestARenewalMayDropANameThatNoSiteHas(t *testing.T) {
	for sites, refused := range map[string]bool{"a.test": false, "a.test old.test": true} {
		found := lostCertificates(withSites(t, sites, "a.test old.test"), withSites(t, sites, "a.test"), time.Now())
		if (found != nil) != refused {
			t.Errorf("with the sites %s: got %q", sites, found)
		}
	}
}

func TestANewSiteWithoutAFittingCertificateIsHarmful(t *testing.T) {
	const names = "a.test *.b.test"
	for _, c := range []struct{ before, after, want string }{
		{"a.test", "a.test c.test", "certificate_lost:c.test"},
		{"a.test http://c.test", "a.test c.test", "certificate_lost:c.test"},
		{"a.test", "a.test www.b.test http://c.test", ""},
		{"c.test", "a.test c.test", ""},
	} {
		got := ""
		for _, f := range NewUncertifiedHosts(withSites(t, c.before, names), withSites(t, c.after, names), time.Now()) {
			got += f.Name
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAFrontendForTCPWithRoutesMayServeEveryName(t *testing.T) {
	conf, found := config.Parse("edge.hcl", []byte(`frontend "mq" {
  bind         = "192.0.2.9"
  tls          = 8883
  certificates = "shop"
  route "b" {
    when    = sni == "b.test"
    backend = "b"
  }
}
backend "b" { servers = "192.0.2.1:1883" }`))
	if conf == nil || !mayServe(conf.Frontends[0], "b.test") {
		t.Errorf("a renewal may drop the name of a route: %v", found)
	}
}

func TestACertificateThatOrdinaryClientsRefuseIsAnOutage(t *testing.T) {
	pairs := func(leaves ...certtest.Leaf) (all []state.CertificatePair) {
		for _, l := range leaves {
			if l.Names == nil {
				l.Names = []string{"a.test"}
			}
			chain, _ := l.PEM(t)
			all = append(all, state.CertificatePair{Algorithm: certkind.Of(l.Issue(t).Leaf), Chain: chain})
		}
		return all
	}
	valid, future, mldsa := certtest.Leaf{}, certtest.Leaf{From: certtest.Day}, certtest.Leaf{Key: "ML-DSA"}
	misnamed := certtest.Leaf{Names: []string{"b.test"}, From: certtest.Day}
	for _, c := range []struct {
		before, after state.Certificate
		want          string
	}{
		{state.Certificate{Pairs: pairs(valid)}, state.Certificate{Pairs: pairs(future), Replaced: pairs(valid)}, ""},
		{state.Certificate{Pairs: pairs(future), Replaced: pairs(valid)}, state.Certificate{Pairs: pairs(future), Replaced: pairs(future)}, "is not valid before"},
		{state.Certificate{Pairs: pairs(valid)}, state.Certificate{Pairs: pairs(misnamed), Replaced: pairs(valid)}, "no certificate for a.test"},
		{state.Certificate{Pairs: pairs(valid, mldsa)}, state.Certificate{Pairs: pairs(mldsa)}, "no certificate for a.test"},
		{state.Certificate{Pairs: pairs(valid, mldsa)}, state.Certificate{Pairs: pairs(valid)}, ""},
	} {
		before, after := withSites(t, "a.test", ""), withSites(t, "a.test", "")
		c.before.Name, c.after.Name, c.after.Index = "shop", "shop", 1
		before.Certificates[0], after.Certificates[0] = c.before, c.after
		got := strings.Join(lostCertificates(before, after, time.Now()), "; ")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
