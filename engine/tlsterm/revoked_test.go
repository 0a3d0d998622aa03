package tlsterm

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// issuer makes an authority with the test's ECDSA key.
func issuer(t *testing.T, name string) *x509.Certificate {
	t.Helper()
	key := keys()["ecdsa"]
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCRLSign | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return made
}

// listOf makes a revocation list in DER.
func listOf(t *testing.T, by *x509.Certificate, delta bool, serials ...int64) []byte {
	t.Helper()
	l := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, s := range serials {
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: big.NewInt(s), RevocationTime: time.Now()})
	}
	if delta {
		base, _ := asn1.Marshal(1)
		l.ExtraExtensions = []pkix.Extension{{Id: deltaIndicator, Critical: true, Value: base}}
	}
	der, err := x509.CreateRevocationList(rand.Reader, l, by, keys()["ecdsa"].(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func TestRevocationListsAreLookedAtBeforeTheyCount(t *testing.T) {
	a, b := issuer(t, "A"), issuer(t, "B")
	inPEM := func(ders ...[]byte) (text []byte) {
		for _, der := range ders {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})...)
		}
		return text
	}
	file := filepath.Join(t.TempDir(), "crl")
	for _, c := range []struct {
		name    string
		content []byte
		want    string // in the error; "": they count
	}{
		{"DER", listOf(t, a, false, 7), ""},
		{"PEM, of two authorities", inPEM(listOf(t, b, false, 8), listOf(t, a, false, 7)), ""},
		{"with a byte-order mark", append([]byte("\uFEFF"), inPEM(listOf(t, a, false, 7), listOf(t, b, false, 8))...), ""},
		{"old Mac line ends", bytes.ReplaceAll(inPEM(listOf(t, a, false, 7)), []byte("\n"), []byte("\r")), ""},
		{"joined without a line end", append(bytes.TrimSpace(inPEM(listOf(t, b, false, 8))), inPEM(listOf(t, a, false, 7))...), ""},
		{"one of two cut off", append(inPEM(listOf(t, a, false, 7))[:150], inPEM(listOf(t, b, false, 8))...), "1 of its 2 lists cannot be read"},
		{"nothing", nil, "the file has no list"},
		{"a certificate", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Raw}), "the file has no list"},
		{"another authority's", inPEM(listOf(t, issuer(t, "C"), false, 7)), "not signed by any"},
		{"changes alone", inPEM(listOf(t, a, true, 7)), "only changes"},
		{"cut off", listOf(t, a, false, 7)[:100], "x509"},
	} {
		if err := os.WriteFile(file, c.content, 0o600); err != nil {
			t.Fatal(err)
		}
		r := NewRevoked(file, []*x509.Certificate{a, b})
		_, err := r.Reload()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
		for serial, want := range map[int64]error{7: errRevoked, 8: nil} {
			if c.want != "" {
				want = errUnknownState
			}
			if got := r.check([][]*x509.Certificate{{{SerialNumber: big.NewInt(serial)}, a}}); !errors.Is(got, want) {
				t.Errorf("%s: certificate %d: %v, want %v", c.name, serial, got, want)
			}
		}
	}
}

// signed makes the certificate of an authority below another one. All have the same key.
func signed(t *testing.T, name string, serial int64, by *x509.Certificate) *x509.Certificate {
	t.Helper()
	key := keys()["ecdsa"]
	c := *issuer(t, name)
	c.SerialNumber = big.NewInt(serial)
	der, err := x509.CreateCertificate(rand.Reader, &c, by, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return made
}

func TestNoOtherChainOrListLetsARevokedCertificatePass(t *testing.T) {
	root := issuer(t, "Root")
	a, renewed := signed(t, "A", 2, root), signed(t, "A", 3, root)
	leaf, now := &x509.Certificate{SerialNumber: big.NewInt(7)}, time.Now()
	list := func(by *x509.Certificate, number int64, life time.Duration, scope string, serial int64) string {
		l := &x509.RevocationList{
			Number: big.NewInt(number), ThisUpdate: now, NextUpdate: now.Add(life),
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(serial), RevocationTime: time.Now()}},
		}
		if scope != "" {
			l.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 28}, Critical: true, Value: []byte(scope)}}
		}
		der, err := x509.CreateRevocationList(rand.Reader, l, by, keys()["ecdsa"].(*ecdsa.PrivateKey))
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
	}
	type certs = []*x509.Certificate
	const hour = time.Hour
	for _, c := range []struct {
		name   string
		ca     certs
		lists  string
		chains []certs
		want   error
	}{
		{"ca has two certificates of the authority", certs{a, renewed}, list(a, 1, hour, "", 7), []certs{{leaf, a}, {leaf, renewed}}, errRevoked},
		{"the client brings another one", certs{root, a}, list(a, 1, hour, "", 7), []certs{{leaf, a}, {leaf, renewed, root}}, errRevoked},
		{"an authority in ca is revoked", certs{root, a}, list(root, 1, hour, "", 2), []certs{{leaf, a}}, errRevoked},
		{"another authority is revoked", certs{root, a}, list(root, 1, hour, "", 7), []certs{{leaf, a}}, nil},
		{"the list has two parts", certs{a}, list(a, 1, hour, "one", 7) + list(a, 2, 2*hour, "two", 8), []certs{{leaf, a}}, errRevoked},
		{"the newer list ends earlier", certs{a}, list(a, 1, 2*hour, "", 8) + list(a, 2, hour, "", 7), []certs{{leaf, a}}, errRevoked},
		{"only the older list has it", certs{a}, list(a, 2, hour, "", 8) + list(a, 1, hour, "", 7), []certs{{leaf, a}}, nil},
	} {
		r := NewRevoked(c.lists, c.ca)
		if _, err := r.Reload(); err != nil {
			t.Fatal(err)
		}
		if got := r.check(c.chains); !errors.Is(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// What was read stays in force when its file is gone or broken.
func TestFormerRevocationListsStay(t *testing.T) {
	a := issuer(t, "A")
	file := filepath.Join(t.TempDir(), "crl")
	if err := os.WriteFile(file, listOf(t, a, false, 7), 0o600); err != nil {
		t.Fatal(err)
	}
	r := NewRevoked(file, []*x509.Certificate{a})
	if changed, err := r.Reload(); !changed || err != nil {
		t.Fatalf("Reload = %v, %v", changed, err)
	}
	if changed, err := r.Reload(); changed || err != nil {
		t.Errorf("the same again: %v, %v", changed, err)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if changed, err := r.Reload(); changed || err == nil {
		t.Errorf("without a file: %v, %v", changed, err)
	}
	if err := r.check([][]*x509.Certificate{{{SerialNumber: big.NewInt(7)}, a}}); !errors.Is(err, errRevoked) {
		t.Errorf("afterwards: %v", err)
	}
	if err := r.check([][]*x509.Certificate{{{SerialNumber: big.NewInt(8)}, a}}); err != nil {
		t.Errorf("another certificate: %v", err)
	}
}
