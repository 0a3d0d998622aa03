package standalone

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Private authorities issue client certificates with a common name and clientAuth alone. A backend shows such a one to its servers, and a
// frontend cannot show it to clients.
func TestABackendShowsACertificateThatIsOnlyForClients(t *testing.T) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "balancer"}, NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, public, key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.TLS.PeerCertificates[0].Subject.CommonName)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()

	dir, port := t.TempDir(), freePort(t)
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	configure := func(ports string) string {
		return write("edge.hcl", fmt.Sprintf(`frontend "web" {
  bind    = "127.0.0.1"
  backend = "s"
  %s
}
backend "s" {
  tls {
    certificate = "own"
    verify      = false
  }
  server "s1" { address = %q }
}
`, ports, server.Listener.Addr()))
	}
	own := write("own.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	s, diags, err := New(configure(fmt.Sprint("http = ", port)), Options{Certificates: []CertificateFiles{{Name: "own", Files: []string{own}}}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("New: %v, %v", err, diags)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, time.Second) }()
	defer func() { cancel(); <-ended }()
	if got := get(t, fmt.Sprintf("http://127.0.0.1:%d/", port)); got != "balancer" {
		t.Errorf("the server has seen %q, want balancer", got)
	}

	configure(fmt.Sprint("https = ", port, "\n  certificates = \"own\""))
	if _, err := s.Reload(); err == nil || !strings.Contains(err.Error(), "has no name") {
		t.Errorf("the same certificate in a frontend: %v", err)
	}
}
