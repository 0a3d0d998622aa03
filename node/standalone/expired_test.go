package standalone

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// chainUntil makes a key, its certificate and that of its issuer in one text. They end so long from now.
func chainUntil(t *testing.T, name string, leafEnds, issuerEnds time.Duration) (text []byte) {
	t.Helper()
	var by *x509.Certificate
	var byKey *ecdsa.PrivateKey
	for i, ends := range []time.Duration{time.Hour, issuerEnds, leafEnds} { // the root first
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		c := &x509.Certificate{
			SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: fmt.Sprint(name, i)}, DNSNames: []string{name}, IsCA: i < 2, BasicConstraintsValid: true,
			NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().Add(ends),
		}
		if by == nil {
			by, byKey = c, key
		}
		der, err := x509.CreateCertificate(rand.Reader, c, by, key.Public(), byKey)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
		by, byKey = c, key
	}
	der, err := x509.MarshalPKCS8PrivateKey(byKey)
	if err != nil {
		t.Fatal(err)
	}
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...)
}

// A certificate has expired, or that of its issuer, and the host is restarted. The other sites are served, and the file can be reloaded. But an
// expired certificate does not take the place of a valid one.
func TestAnExpiredCertificateCostsOnlyItsOwnSite(t *testing.T) {
	const valid, over = time.Hour, -time.Hour
	for name, ends := range map[string][2]time.Duration{"leaf": {over, valid}, "issuer": {valid, over}, "both": {over, 2 * over}} {
		t.Run(name, func(t *testing.T) {
			dir, port := t.TempDir(), freePort(t)
			write := func(name string, text []byte) string {
				t.Helper()
				if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
					t.Fatal(err)
				}
				return filepath.Join(dir, name)
			}
			file := write("edge.hcl", fmt.Appendf(nil,
				"frontend \"web\" {\n  bind = [\"127.0.0.1\"]\n  https = %d\n  certificates = [\"old\", \"shop\"]\n  route \"all\" {\n    respond { status = 204 }\n  }\n}\n", port))
			var log bytes.Buffer
			s, diags, err := New(file, Options{Certificates: []CertificateFiles{
				{Name: "old", Files: []string{write("old.pem", chainUntil(t, "old.example.com", ends[0], ends[1]))}},
				{Name: "shop", Files: []string{write("shop.pem", chainUntil(t, "shop.example.com", valid, valid))}},
			}}, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError})))
			if err != nil {
				t.Fatal(err, diags)
			}
			if said := log.String(); !strings.Contains(said, "name=old") || !strings.Contains(said, "expired on") || strings.Contains(said, "shop") {
				t.Errorf("the log has %q, want an error about old alone", said)
			}
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			running.Go(func() { s.Run(ctx, time.Second) })

			if _, err := s.Reload(); err != nil {
				t.Errorf("a reload of the same files: %v", err)
			}
			write("shop.pem", chainUntil(t, "shop.example.com", ends[0], ends[1]))
			if _, err := s.Reload(); err == nil || !strings.Contains(err.Error(), "expired on") {
				t.Errorf("an expired certificate in the place of a valid one: %v, want a refusal", err)
			}
			c, err := tls.Dial("tcp4", fmt.Sprintf("127.0.0.1:%d", port), &tls.Config{ServerName: "shop.example.com", InsecureSkipVerify: true})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			for _, shown := range c.ConnectionState().PeerCertificates {
				if shown.DNSNames[0] != "shop.example.com" || time.Now().After(shown.NotAfter) {
					t.Errorf("shop shows a certificate of %v that ends at %v", shown.DNSNames, shown.NotAfter)
				}
			}
		})
	}
}
