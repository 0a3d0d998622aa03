package tlsterm

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"testing"
	"time"
)

// A CA has got a new key, and signs one list with it. The list has the serial number 7.
func TestTheListOfANewKeyRevokesOlderCertificates(t *testing.T) {
	key, old, unrelated := keys()["ed25519"], issuer(t, "Staff"), issuer(t, "Partners")
	template := *old
	template.PublicKey, template.SubjectKeyId, template.SignatureAlgorithm = nil, nil, 0
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	renewed, _ := x509.ParseCertificate(der)
	at := time.Now().Add(-day).Truncate(time.Second)
	list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: at, NextUpdate: at.Add(2 * day),
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(7), RevocationTime: at}},
	}, renewed, key)
	if err != nil {
		t.Fatal(err)
	}
	ofOld := &x509.Certificate{NotAfter: at.Add(2 * day), NotBefore: at.Add(-day), IsCA: true, BasicConstraintsValid: true, SerialNumber: big.NewInt(7)}
	if der, err = x509.CreateCertificate(rand.Reader, ofOld, old, key.Public(), keys()["ecdsa"]); err != nil {
		t.Fatal(err)
	}
	intermediate, _ := x509.ParseCertificate(der)
	text := pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: list})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: listOf(t, old, false, 9)})...)
	r := NewRevoked(string(text), []*x509.Certificate{old, renewed, unrelated, intermediate})
	if _, err := r.Reload(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		what   string
		by     *x509.Certificate
		serial int64
		issued time.Time
		want   error
	}{
		{"of the old key", old, 7, at, errRevoked},
		{"of the old key, after the entry", old, 7, at.Add(time.Second), nil},
		{"of the list's own key, after the entry", renewed, 7, at.Add(time.Second), errRevoked},
		{"of the old key, and not listed", old, 8, at, nil},
		{"of another CA", unrelated, 7, at, nil},
		{"of a revoked intermediate of the old key", intermediate, 8, at, errRevoked},
	} {
		client := &x509.Certificate{SerialNumber: big.NewInt(c.serial), NotBefore: c.issued}
		if got := r.check([][]*x509.Certificate{{client, c.by}}); !errors.Is(got, c.want) {
			t.Errorf("a certificate %s: got %v, want %v", c.what, got, c.want)
		}
	}
}
