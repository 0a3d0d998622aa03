// Package certtest issues certificates with every kind of key, for tests.
package certtest

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/mldsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/cryptobyte"
)

// Day is the unit of a certificate's life.
const Day = 24 * time.Hour

// Leaf describes a certificate. Its zero value has P-256, and is valid from yesterday for 90 days.
type Leaf struct {
	Key         string // "P-256", "P-384", "Ed25519", "RSA" or "ML-DSA"
	Names       []string
	From, Until time.Duration // from now
	Issuer      string        // the name of its CA

	// MTC makes it a Merkle Tree Certificate of the CA with this ID. Its proof is zeros.
	MTC      []byte
	Relative bool // It lacks the CA's signature, as a landmark-relative one does.
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // Only the source of randomness, or a mistake in the test, can cause that.
	}
	return v
}

// All certificates with one kind of key share it, because an RSA key takes long to make.
var keys = map[string]func() crypto.Signer{
	"P-256":   sync.OnceValue(func() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }),
	"P-384":   sync.OnceValue(func() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)) }),
	"RSA":     sync.OnceValue(func() crypto.Signer { return must(rsa.GenerateKey(rand.Reader, 2048)) }),
	"ML-DSA":  sync.OnceValue(func() crypto.Signer { return must(mldsa.GenerateKey(mldsa.MLDSA44())) }),
	"Ed25519": func() crypto.Signer { return ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)) },
}

// Issue returns the certificate with its key.
func (l Leaf) Issue(t testing.TB) tls.Certificate {
	t.Helper()
	key := keys[cmp.Or(l.Key, "P-256")]()
	template := &x509.Certificate{NotBefore: time.Now().Add(cmp.Or(l.From, -Day)), NotAfter: time.Now().Add(cmp.Or(l.Until, 90*Day))}
	for _, name := range l.Names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	issuer := &x509.Certificate{Subject: pkix.Name{CommonName: cmp.Or(l.Issuer, "CA")}}
	if l.MTC != nil {
		const relativeOID = 13
		id := pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 25, 3}, Value: asn1.RawValue{Tag: relativeOID, Bytes: l.MTC}}
		issuer.RawSubject = must(asn1.Marshal(pkix.RDNSequence{{id}}))
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), keys["Ed25519"]()))
	if l.MTC != nil {
		der = l.withProof(der)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))}
}

// withProof replaces the signature of a certificate by the proof of a Merkle Tree Certificate.
func (l Leaf) withProof(der []byte) []byte {
	var c struct {
		Fields    []asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}
	must(asn1.Unmarshal(der, &c))
	c.Algorithm = pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 6, 67}}
	c.Fields[2] = asn1.RawValue{FullBytes: must(asn1.Marshal(c.Algorithm))} // after the version and the serial number
	var proof cryptobyte.Builder
	proof.AddBytes(make([]byte, 2+2*6+2)) // no extensions, the bounds of the subtree, and no hashes
	proof.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
		if !l.Relative {
			b.AddUint8LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(l.MTC) })
			b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(make([]byte, 64)) })
		}
	})
	signature := must(proof.Bytes())
	c.Signature = asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}
	return must(asn1.Marshal(c))
}

// PEM returns the certificate and its key as files have them.
func (l Leaf) PEM(t testing.TB) (chain, key []byte) {
	t.Helper()
	c := l.Issue(t)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(c.PrivateKey))})
}
