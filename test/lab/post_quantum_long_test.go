//go:build e2e && long

package lab

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/node/acme/acmetest"
)

const postQuantumSite = `
acme {
  directory    = %q
  post_quantum = "usual"
  ca           = <<EOT
%sEOT
}
vip "public" { address = "198.51.100.10/24" }
frontend "web" {
  vip          = "public"
  https        = 443
  http3        = true
  certificates = "acme:` + recipeHost + `"
  route "all" {
    path = "/*"
    respond {
      status = 200
      body   = "hello"
    }
  }
}
`

// withFeature returns a build of a program whose output for these arguments has the feature, or "".
func withFeature(name, feature string, args ...string) string {
	for _, path := range []string{name, "/opt/skein-peers/bin/" + name} {
		if said, _ := exec.Command(path, args...).CombinedOutput(); strings.Contains(string(said), feature) {
			return path
		}
	}
	return ""
}

// Pebble issues both certificates. All these clients offer ML-DSA, or know nothing of it, and get
// the classical one. Only a client that has nothing else gets the other.
func TestClientsAreServedBesideAPostQuantumCertificate(t *testing.T) {
	serial(t) // The CA sets environment variables.
	openssl := withFeature("openssl", "MLDSA44", "list", "-signature-algorithms")
	if openssl == "" {
		t.Skip("OpenSSL 3.5 or later is not installed: make test-long installs it")
	}
	s := newListed(t, 1, "")
	n, authority := s.nodes[0], acmetest.New(t, acmetest.Options{Host: "127.0.0.1:14000"})
	l, err := n.Host.Listen("tcp", "127.0.0.1:14000")
	s.must(err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: authority}}
	server.StartTLS()
	defer server.Close()
	s.startAll(fmt.Sprintf(postQuantumSite, authority.Directory, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	s.prints(n, "ML-DSA-44", "cert", "list")
	root, target, url := filepath.Join(s.dir, "root.pem"), netip.AddrPortFrom(vip, 443), "https://"+recipeHost+"/"
	s.must(os.WriteFile(root, authority.Root, 0o600))

	signature := func(options string) string {
		said, _ := s.client.Output(s.ctx, "sh", "-c", fmt.Sprintf(
			"%s s_client -brief -connect %v -servername %s -verify_hostname %[3]s -verify_return_error -CAfile %s %s 2>&1 </dev/null",
			openssl, target, recipeHost, root, options))
		return said
	}
	s.until("the node serves both", func() bool { return strings.Contains(signature("-sigalgs mldsa44"), "Verification: OK") })
	const quic, onlyMLDSA = " -quic -alpn h3", " -sigalgs mldsa44"
	for options, want := range map[string]string{"": "ecdsa_secp384r1", "-tls1_2": "ecdsa", quic: "ecdsa_secp384r1", onlyMLDSA: "mldsa44", quic + onlyMLDSA: "mldsa44"} {
		if said := signature(options); !strings.Contains(said, "Signature type: "+want) || !strings.Contains(said, "Verification: OK") {
			t.Errorf("OpenSSL with %q does not get %s:\n%s", options, want, said)
		}
	}

	for curl, version := range map[string]string{"curl": "--http2", withFeature("curl", " HTTP3 ", "--version"): "--http3-only"} {
		if curl == "" {
			t.Log("no curl here has HTTP/3")
			continue
		}
		said, err := s.client.Output(s.ctx, curl, "-sS", version, "--noproxy", "*", "--cacert", root, "--resolve", fmt.Sprint(recipeHost, ":443:", vip), url)
		if said != "hello" {
			t.Errorf("curl %s: %q, %v", version, said, err)
		}
	}

	k := &carrier{target: target, secure: &tls.Config{ServerName: recipeHost, RootCAs: x509.NewCertPool()}}
	k.secure.RootCAs.AppendCertsFromPEM(authority.Root)
	overQUIC, end := k.http3(s.client)
	defer end()
	overTCP := &http.Client{Transport: &http.Transport{
		TLSClientConfig: k.secure, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return s.client.Dial(ctx, "tcp", target.String())
		},
	}}
	var leaf *x509.Certificate
	for _, c := range []*http.Client{overTCP, overQUIC} {
		r, err := c.Get(url)
		s.must(err)
		r.Body.Close()
		if leaf = r.TLS.PeerCertificates[0]; leaf.PublicKeyAlgorithm != x509.ECDSA {
			t.Errorf("Go gets %v over %s", leaf.PublicKeyAlgorithm, r.Proto)
		}
	}

	// Chromium accepts only the key of this certificate.
	s.must(os.WriteFile(filepath.Join(s.dir, "blog.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw}), 0o600))
	for _, protocol := range []string{"h2", "h3"} {
		s.chromium(protocol).open("/")
	}
}
