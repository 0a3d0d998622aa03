package standalone

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/node/acme/acmetest"
)

// ordering is a configuration that has a certificate ordered.
const ordering = `acme {
  directory = %q
  ca        = <<EOT
%sEOT
}
frontend "web" {
  bind         = ["127.0.0.1"]
  %s
  certificates = ["acme:%s"]
  route "all" {
    path = "/*"
    respond { status = 204 }
  }
}
`

// One process alone orders its certificate, proves by HTTP or in TLS that the name is its own, and has it again after a restart, without another order.
func TestASingleNodeOrdersItsCertificates(t *testing.T) {
	for _, c := range []struct{ proof, name string }{{"http", "shop.example.com"}, {"tls", "shop.example.com"}, {"tls", "127.0.0.1"}} {
		t.Run(c.proof+" "+c.name, func(t *testing.T) {
			plain, secure := freePort(t), freePort(t)
			ports := fmt.Sprintf("https = %d", secure)
			if c.proof == "http" {
				ports += fmt.Sprintf("\n  http = %d\n  redirect = \"https\"", plain)
			}
			authority := acmetest.Start(t, acmetest.Options{HTTPPort: plain, TLSPort: secure, Addresses: []string{"127.0.0.1"}})
			dir := t.TempDir()
			file := filepath.Join(dir, "edge.hcl")
			if err := os.WriteFile(file, fmt.Appendf(nil, ordering, authority.Directory, authority.CA, ports, c.name), 0o600); err != nil {
				t.Fatal(err)
			}
			log := slog.New(slog.NewTextHandler(t.Output(), nil))
			if _, _, err := New(file, Options{}, log); err == nil || !strings.Contains(err.Error(), "--data-dir") {
				t.Fatalf("without a directory: %v", err)
			}
			first := orderedBy(t, file, filepath.Join(dir, "data"), secure, c.name, log)
			if again := orderedBy(t, file, filepath.Join(dir, "data"), secure, c.name, log); !again.Equal(first) {
				t.Error("another certificate after a restart")
			}
			if n := authority.Count(acmetest.NewOrder); n != 1 {
				t.Errorf("%d orders", n)
			}
		})
	}
}

// orderedBy runs a Server until it shows a certificate for a name, and returns that.
func orderedBy(t *testing.T, file, dir string, port int, name string, log *slog.Logger) *x509.Certificate {
	t.Helper()
	s, diags, err := New(file, Options{DataDir: dir, Version: "test"}, log)
	if err != nil || len(diags) > 0 {
		t.Fatalf("open: %v, %v", err, diags)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, time.Second) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) { // nothing tells when an authority has issued
		c, err := tls.Dial("tcp4", fmt.Sprintf("127.0.0.1:%d", port), &tls.Config{ServerName: name, InsecureSkipVerify: true})
		if err == nil {
			defer c.Close()
			leaf := c.ConnectionState().PeerCertificates[0]
			if err := leaf.VerifyHostname(name); err != nil {
				t.Error(err)
			}
			return leaf
		}
		if time.Now().After(deadline) {
			t.Fatalf("no certificate: %v; %+v", err, s.store.machine.Views().Get().ManagedCertificates)
		}
	}
}

func TestTheHostsOfAMapAreOrdered(t *testing.T) {
	secure := freePort(t)
	authority := acmetest.Start(t, acmetest.Options{TLSPort: secure, Addresses: []string{"127.0.0.1"}})
	text := fmt.Sprintf(`acme {
  directory = %q
  ca        = <<EOT
%sEOT
}
map "sites" {
  acme    = true
  entries = { "shop.example.com" = "shop" }
}
map "empty" { acme = true }
frontend "web" {
  bind  = "127.0.0.1"
  https = %d
  route "sites" { backend = map("sites") }
}
frontend "later" {
  bind  = "127.0.0.1"
  https = %d
  route "sites" { backend = map("empty") }
}
backend "shop" {
  server "s1" { address = "127.0.0.1:1" }
}
`, authority.Directory, authority.CA, secure, freePort(t))
	dir := t.TempDir()
	file := filepath.Join(dir, "edge.hcl")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	orderedBy(t, file, filepath.Join(dir, "data"), secure, "shop.example.com", slog.New(slog.NewTextHandler(t.Output(), nil)))
}
