package staple

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"math/big"
	"testing"
	"time"

	"golang.org/x/crypto/ocsp"
)

func TestOnlyTheIssuerAndItsRespondersMaySign(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	a, root, now := newAuthority(t), newAuthority(t), time.Now()
	issue := func(by *authority, key *ecdsa.PrivateKey, life time.Duration, usage ...x509.ExtKeyUsage) []byte {
		c := &x509.Certificate{SerialNumber: big.NewInt(7), NotBefore: now.Add(-2 * time.Hour), NotAfter: now.Add(life), ExtKeyUsage: usage}
		der, err := x509.CreateCertificate(rand.Reader, c, by.ca, key.Public(), by.key)
		must(err)
		return der
	}
	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(err)
	const signing = x509.ExtKeyUsageOCSPSigning
	intermediate, responder := issue(root, a.key, time.Hour), issue(a, other, time.Hour, signing)
	for _, c := range []struct {
		name     string
		key      *ecdsa.PrivateKey
		included [][]byte
		good     bool
	}{
		{"the issuer", a.key, nil, true},
		{"the issuer, with its certificate", a.key, [][]byte{intermediate}, true},
		{"the issuer, with the root", a.key, [][]byte{root.ca.Raw}, true},
		{"a responder, after the issuer's certificate", other, [][]byte{intermediate, responder}, true},
		{"a responder without its certificate", other, nil, false},
		{"an expired responder", other, [][]byte{issue(a, other, -time.Hour, signing)}, false},
		{"a responder of another issuer", other, [][]byte{issue(root, other, time.Hour, signing)}, false},
		{"a customer of the issuer", other, [][]byte{issue(a, other, time.Hour, x509.ExtKeyUsageServerAuth)}, false},
	} {
		raw, err := ocsp.CreateResponse(a.ca, a.ca, ocsp.Response{SerialNumber: a.chain.Leaf.SerialNumber, ThisUpdate: now}, c.key)
		must(err)
		var e envelope
		var basic basicResponse
		_, err = asn1.Unmarshal(raw, &e)
		must(err)
		_, err = asn1.Unmarshal(e.Bytes.Response, &basic)
		must(err)
		for _, der := range c.included {
			basic.Certificates = append(basic.Certificates, asn1.RawValue{FullBytes: der})
		}
		e.Bytes.Response, err = asn1.Marshal(basic)
		must(err)
		raw, err = asn1.Marshal(e)
		must(err)
		if _, err := verify(raw, a.chain.Leaf, a.ca, now); (err == nil) != c.good {
			t.Errorf("signed by %s: %v, want accepted: %v", c.name, err, c.good)
		}
	}
}
