package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/mldsa"
	"crypto/rand"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
)

// handshakeKeys are the keys that ACME orders.
var handshakeKeys = []struct {
	name     string
	generate func() (crypto.Signer, error)
}{
	{"P-256", func() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }},
	{"P-384", func() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P384(), rand.Reader) }},
	{"ML-DSA-44", func() (crypto.Signer, error) { return mldsa.GenerateKey(mldsa.MLDSA44()) }},
}

// opensslWithMLDSA matches the versions from 3.5 on.
var opensslWithMLDSA = regexp.MustCompile(`OpenSSL (3\.([5-9]|\d\d)|[4-9])\.`)

// runKeys measures full handshakes with each key, beside nginx.
func runKeys(s *stage, o options, m *machine) error {
	if said, _ := exec.Command(o.nginx, "-V").CombinedOutput(); !opensslWithMLDSA.Match(said) {
		return fmt.Errorf("%s has no ML-DSA: name an nginx with OpenSSL 3.5 or later by -nginx FILE, such as conda-forge's", o.nginx)
	}
	s.peers = slices.DeleteFunc(s.peers, func(p *peer) bool { return p.name == "haproxy" })
	// OpenSSL sends Go's client no certificate that is signed with ML-DSA, so all have this signature.
	signer, err := handshakeKeys[0].generate()
	if err != nil {
		return err
	}
	var t table
	var others []float64
	t.add("| key | CPU us: skein, nginx | skein to nginx |\n|---|---|---|\n")
	for _, k := range handshakeKeys {
		r := row{name: k.name, conns: 64, to: tlsECDSA, tls: true, close: true, requests: []string{get("/b128", "Connection: close")}, want: 128}
		if !o.rows.MatchString(r.title()) {
			continue
		}
		key, err := k.generate()
		if err != nil {
			return err
		}
		// It takes the place of the usual certificate, so the configurations are those of all rows.
		if s.certs["ecdsa.pem"], err = signedBy("bench.example", key, signer); err != nil {
			return err
		}
		if err := s.set(setting{name: k.name, threads: 1, files: files(), needs: needed}); err != nil {
			return err
		}
		all, err := closedRounds(s, o, r)
		if err != nil {
			return err
		}
		for _, got := range all {
			others = append(others, got.Others)
		}
		us := func(proxy string) []float64 { return pick(all, proxy, "closed", (*sample).us) }
		t.add("| %s | %.0f, %.0f | %s |\n", r.name, median(us("skein")), median(us("nginx")), ratioCell(us("skein"), us("nginx")))
	}
	m.end(others)
	return o.keep("keys.md", "Full handshakes with each key", &t, m)
}
