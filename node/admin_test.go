package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/internal/testkit/certtest"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// The admin port shows the certificate that node.hcl names, also a newer one, and stays open without it.
func TestTheAdminPortShowsTheCertificateThatIsNamed(t *testing.T) {
	seal := cert.NewSealKey()
	var views watch.Value[*state.View]
	store := func(index uint64, serial int64) {
		t.Helper()
		pairs, _, err := cert.Read([]cert.File{{Name: "www.pem", PEM: []byte(pemOf(t, serial))}}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		key, err := seal.Seal(cert.KeyPurpose("www", pairs[0].Algorithm), pairs[0].Key)
		if err != nil {
			t.Fatal(err)
		}
		views.Set(&state.View{Certificates: []state.Certificate{{
			Name: "www", Index: index, Pairs: []state.CertificatePair{{Algorithm: pairs[0].Algorithm, Chain: pairs[0].Chain, Key: key}},
		}}})
	}
	text := []byte(pemOf(t, 7))
	own, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	a := &adminCertificate{
		name: "www", views: &views, seal: seal, log: slog.New(slog.DiscardHandler),
		make: func() (*tls.Certificate, error) { return &own, nil },
	}
	shows := func(when string, want int64) {
		t.Helper()
		c, err := a.get(nil)
		if err != nil {
			t.Fatal(err)
		}
		leaf, err := x509.ParseCertificate(c.Certificate[0])
		if err != nil || leaf.SerialNumber.Int64() != want {
			t.Errorf("%s: %v is shown, want %d", when, leaf.SerialNumber, want)
		}
	}
	views.Set(&state.View{})
	shows("before there is one", 7)
	store(1, 1)
	shows("when it is there", 1)
	store(2, 2)
	shows("when it was renewed", 2)
	views.Set(&state.View{})
	shows("when it was removed", 7)

	text = []byte(pemOf(t, 8))
	corrected, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	a.make = func() (*tls.Certificate, error) { return &corrected, nil }
	shows("while the clock is steady", 7)
	a.checked = time.Now().Add(2 * recheck)
	shows("when the clock was set back", 8)
}

// pemOf makes a certificate with that serial number, and its key, in one text.
func pemOf(t *testing.T, serial int64) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(serial), DNSNames: []string{"shop.example.com"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	b, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: b}))
}

// Who listens on all addresses is found at the one by which the other nodes reach him.
func TestThePageIsWherePeopleReachIt(t *testing.T) {
	for admin, want := range map[string]string{
		"":                   "",
		"10.0.0.11:7943":     "https://10.0.0.11:7943/",
		"0.0.0.0:443":        "https://192.0.2.1:443/",
		"[::]:7943":          "https://192.0.2.1:7943/",
		"[2001:db8::1]:7943": "https://[2001:db8::1]:7943/",
	} {
		n := &Node{conf: &config.Node{Advertise: netip.MustParseAddr("192.0.2.1")}}
		if admin != "" {
			n.conf.Admin = netip.MustParseAddrPort(admin)
		}
		n.local.file.Set(n.conf)
		if got := n.pageURL(); got != want {
			t.Errorf("admin = %q: %q, want %q", admin, got, want)
		}
	}
}

func TestTheAdminPortTriesClassicalChainsFirst(t *testing.T) {
	var pairs []cert.Pair
	for _, l := range []certtest.Leaf{{Key: "ML-DSA", Names: []string{"a.test"}}, {Key: "RSA", Names: []string{"b.test"}}} {
		chain, key := l.PEM(t)
		pairs = append(pairs, cert.Pair{Algorithm: certkind.Of(l.Issue(t).Leaf), Chain: chain, Key: key})
	}
	c, err := dataplane.NewCertificate("admin", pairs)
	if err != nil {
		t.Fatal(err)
	}
	for want, schemes := range map[x509.PublicKeyAlgorithm][]tls.SignatureScheme{x509.RSA: {tls.MLDSA44, tls.PSSWithSHA256}, x509.MLDSA: {tls.MLDSA44}} {
		for _, name := range []string{"a.test", "b.test", ""} {
			hello := &tls.ClientHelloInfo{ServerName: name, SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: schemes}
			if got := firstSupported(hello, c.Chains).Leaf.PublicKeyAlgorithm; got != want {
				t.Errorf("%q with %v: got %v", name, schemes, got)
			}
		}
	}
}
