package engine_test

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
)

// authority issues certificates to clients.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	next int64
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	a := &authority{t: t, key: ecKey(t).(*ecdsa.PrivateKey)}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	a.cert = a.sign(tmpl, tmpl, a.key)
	return a
}

func (a *authority) sign(c, parent *x509.Certificate, key *ecdsa.PrivateKey) *x509.Certificate {
	a.t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return made
}

// issue makes a certificate for a client.
func (a *authority) issue(name string) *tls.Certificate {
	a.next++
	key := ecKey(a.t).(*ecdsa.PrivateKey)
	c := a.sign(&x509.Certificate{
		SerialNumber: big.NewInt(0xab00 + a.next), Subject: pkix.Name{CommonName: name, Organization: []string{"Shop"}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, a.cert, key)
	return &tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: key, Leaf: c}
}

// revoke writes a list of certificates that are good no more, until then.
func (a *authority) revoke(until time.Time, certs ...*tls.Certificate) string {
	a.t.Helper()
	a.next++
	l := &x509.RevocationList{Number: big.NewInt(a.next), ThisUpdate: time.Now().Add(-2 * time.Hour), NextUpdate: until}
	for _, c := range certs {
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: c.Leaf.SerialNumber, RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, l, a.cert, a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
}

// asks is what a frontend says that asks for a's certificates.
func (a *authority) asks(more string) string {
	return " certificates = [\"main\", \"other\"]\n client_certificates {\n ca = <<EOT\n" + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})) + "EOT\n" + more + "\n}\n"
}

// clientWith is a client on one connection with a certificate, or none, that asks for a name in TLS.
func (r *rig) clientWith(c *tls.Certificate, name string, http2 bool) *http.Client {
	h := r.clientFrom("127.0.0.1", http2, true)
	config := h.Transport.(*http.Transport).TLSClientConfig
	if config.ServerName = name; c != nil {
		config.Certificates = []tls.Certificate{*c}
	}
	return h
}

// askFor asks for a host, whatever the connection was made for; status 0: the handshake failed.
func askFor(t *testing.T, c *http.Client, r *rig, host string, header ...string) (status int, body string) {
	t.Helper()
	q, err := http.NewRequest("GET", "https://"+r.addr+"/", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Host = host
	for i := 0; i < len(header); i += 2 {
		q.Header[header[i]] = []string{header[i+1]}
	}
	resp, err := c.Do(q)
	if err != nil {
		return 0, ""
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// Where clients must show a certificate, none is served without a good one. Servers are told who it is, and no client can tell them something else.
func TestClientsProveWhoTheyAre(t *testing.T) {
	t.Parallel()
	ours, theirs := newAuthority(t, "Ours"), newAuthority(t, "Theirs")
	ann := ours.issue("Ann")
	web := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		for name, v := range q.Header {
			if strings.HasPrefix(strings.ToLower(strings.ReplaceAll(name, "_", "-")), "x-client-") {
				fmt.Fprintf(w, "%s=%q\n", name, v)
			}
		}
	})
	plain := freePort(t)
	r := startTLS(t, engine.Options{}, "https", ours.asks("")+fmt.Sprintf(" http = %d\n", plain)+`
 request_headers {
  set = { X-Client-Is = "${client_certificate.subject} ${client_certificate.serial} ${client_certificate.fingerprint} ${client_certificate.not_after}" }
 }
 route "ann" {
  when = client_certificate.common_name == "Ann"
  backend = "b"
 }
 route "others" {
  respond {
   status = 402
  }
 }
`, web)
	want := fmt.Sprintf("X-Client-Is=[%q]\n", fmt.Sprintf("CN=Ann,O=Shop AB01 %x %s", sha256.Sum256(ann.Certificate[0]), ann.Leaf.NotAfter.UTC().Format(time.RFC3339)))
	for _, http2 := range []bool{false, true} {
		for _, c := range []struct {
			who  string
			cert *tls.Certificate
			want int
		}{{"Ann", ann, 200}, {"Bob", ours.issue("Bob"), 402}, {"nobody", nil, 0}, {"another authority's Ann", theirs.issue("Ann"), 0}} {
			for range 2 { // the second time with the session of the first, if there was one
				status, body := askFor(t, r.clientWith(c.cert, "example.com", http2), r, "example.com", "X-Client-Is", "root", "X_Client_Is", "root", "x.client-is", "root")
				if status != c.want || status == 200 && body != want {
					t.Errorf("HTTP/2 %v, %s: %d %q; want %d %q", http2, c.who, status, body, c.want, want)
				}
			}
		}
	}
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/", plain))
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); resp.StatusCode != 403 {
		t.Errorf("without TLS: %s", resp.Status)
	}
	waitFor(t, "those without a good one to be counted", func() bool { return r.e.Stats().Frontends[0].Failures[plan.ClientUnproven] == 9 })
}

// Where clients may show one, routes can ask for it.
func TestRoutesAskForACertificate(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "Ours")
	web := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) { fmt.Fprint(w, q.Header["X-Client-Is"]) })
	r := startTLS(t, engine.Options{}, "https", ours.asks(" required = false")+`
 request_headers {
  set = { X-Client-Is = "${client_certificate.common_name}" }
 }
 route "admin" {
  host = "admin.example.com"
  client_certificate = true
  backend = "b"
 }
`, web)
	for _, http2 := range []bool{false, true} {
		for _, c := range []struct {
			cert *tls.Certificate
			host string
			want string
		}{
			{ours.issue("Ann"), "admin.example.com", "200 [Ann]"}, {ours.issue("Ann"), "example.com", "200 [Ann]"}, {nil, "example.com", "200 []"},
			{nil, "admin.example.com", "403 403 Forbidden: this needs a client certificate\n"},
		} {
			status, body := askFor(t, r.clientWith(c.cert, c.host, http2), r, c.host, "X-Client-Is", "root")
			if got := fmt.Sprint(status, " ", body); got != c.want {
				t.Errorf("HTTP/2 %v, %s with a certificate %v: %q, want %q", http2, c.host, c.cert != nil, got, c.want)
			}
		}
	}
}

// Only clients that ask for certain names are asked for a certificate, and a connection that was made for another name does not lead there.
func TestSomeNamesAskForACertificate(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "Ours")
	web := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) { io.WriteString(w, q.Host) })
	r := startTLS(t, engine.Options{}, "https", ours.asks(` names = ["admin.example.com", "*.internal.example.com"]`), web)
	ann := ours.issue("Ann")
	for _, http2 := range []bool{false, true} {
		for _, c := range []struct {
			name string
			cert *tls.Certificate
			want [3]int // for example.com, Admin.example.com, a.internal.example.com
		}{
			{"example.com", ann, [3]int{200, 421, 421}}, {"", nil, [3]int{200, 421, 421}}, {"admin.example.com", nil, [3]int{}},
			{"admin.example.com", ann, [3]int{200, 200, 200}}, {"a.internal.example.com", ann, [3]int{200, 200, 200}},
		} {
			client := r.clientWith(c.cert, c.name, http2)
			asked := false
			config := client.Transport.(*http.Transport).TLSClientConfig
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				if asked = true; c.cert == nil {
					return new(tls.Certificate), nil
				}
				return c.cert, nil
			}
			if c.name == "" {
				config.ServerName = "127.0.0.1" // an address is no name, and is not sent
			}
			for i, host := range []string{"example.com", "Admin.example.com", "a.internal.example.com"} {
				if status, _ := askFor(t, client, r, host); status != c.want[i] {
					t.Errorf("HTTP/2 %v, connected to %q, asks for %s: %d, want %d", http2, c.name, host, status, c.want[i])
				}
			}
			if want := strings.HasPrefix(c.name, "a"); asked != want {
				t.Errorf("a client of %q was asked for its certificate: %v", c.name, asked)
			}
		}
	}
}

// A certificate that was revoked is refused from the next handshake on, sessions that are resumed included; and all are, while nobody can know.
func TestRevokedCertificatesAreRefused(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "Ours")
	ann, bob := ours.issue("Ann"), ours.issue("Bob")
	file := filepath.Join(t.TempDir(), "clients.crl")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+".new", file); err != nil {
			t.Fatal(err)
		}
	}
	web := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {})
	r := startTLS(t, engine.Options{RevocationLook: 10 * time.Millisecond}, "https", ours.asks(fmt.Sprintf(" revoked = %q", file)), web)
	sessions := tls.NewLRUClientSessionCache(8)
	visit := func(c *tls.Certificate) int {
		client := r.clientWith(c, "example.com", false)
		client.Transport.(*http.Transport).TLSClientConfig.ClientSessionCache = sessions
		defer client.CloseIdleConnections()
		status, _ := askFor(t, client, r, "example.com")
		return status
	}
	soon := time.Now().Add(time.Hour)
	if got := visit(ann); got != 0 {
		t.Errorf("without a list: %d, want a refusal", got)
	}
	conf := parse(t, frontendTLS("https", r.port(), ours.asks(fmt.Sprintf(" revoked = %q", file)), web))
	if err := r.e.Check(conf); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("the configuration is checked without a list: %v", err)
	}
	if err := r.e.Stats().Revoked; err == nil {
		t.Error("nobody says that the list is missing")
	}
	write(ours.revoke(soon, bob))
	waitFor(t, "Ann to be served", func() bool { return visit(ann) == 200 })
	if err := errors.Join(r.e.Check(conf), r.e.Stats().Revoked); err != nil {
		t.Errorf("with a list: %v", err)
	}
	if got := visit(ann); got != 200 || r.e.Stats().Frontends[0].Resumed == 0 {
		t.Errorf("Ann comes back: %d, %d sessions were resumed", got, r.e.Stats().Frontends[0].Resumed)
	}
	write(ours.revoke(soon, bob, ann))
	waitFor(t, "Ann to be refused", func() bool { return visit(ann) == 0 })
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	write(ours.revoke(soon))
	sessions = tls.NewLRUClientSessionCache(8)
	waitFor(t, "Bob to be served", func() bool { return visit(bob) == 200 })
	write(ours.revoke(time.Now().Add(-time.Minute)))
	waitFor(t, "all to be refused after the list's time", func() bool { return visit(bob) == 0 })
}

// Servers of other protocols hear of it in the PROXY header.
func TestSessionsSayWhichCertificateWasShown(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "Ours")
	addr := serve(t, func(c net.Conn) {
		in := &introducedConn{Conn: c, in: bufio.NewReader(c)}
		if err := in.introduce(); err == nil {
			fmt.Fprintf(c, "%v %q\n", in.who.Verified, in.who.Subject)
		}
	})
	r := startTLS(t, engine.Options{}, "tls", "", addr)
	text := strings.Replace(frontendTLS("tls", r.port(), ours.asks(" required = false"), addr), "backend \"b\" {\n", "backend \"b\" {\n proxy_protocol = \"v2\"\n", 1)
	if err := r.e.Apply(parse(t, text)); err != nil {
		t.Fatal(err)
	}
	for want, c := range map[string][]tls.Certificate{"true \"Ann\"\n": {*ours.issue("Ann")}, "false \"\"\n": nil} {
		conn := r.dialTLS(&tls.Config{Certificates: c})
		if line, err := bufio.NewReader(conn).ReadString('\n'); line != want {
			t.Errorf("the server hears %q, %v; want %q", line, err, want)
		}
	}
}

func TestACheckReadsARevocationListThatHasJustBeenInstalled(t *testing.T) {
	t.Parallel()
	ours, file, web := newAuthority(t, "Ours"), filepath.Join(t.TempDir(), "clients.crl"), named(t, "s1")
	clients := ours.asks(fmt.Sprintf(" revoked = %q", file))
	r := startTLS(t, engine.Options{}, "https", clients, web)
	if err := os.WriteFile(file, []byte(ours.revoke(time.Now().Add(time.Hour), ours.issue("Bob"))), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := r.e.Check(parse(t, frontendTLS("https", r.port(), clients, web))); err != nil {
		t.Error(err)
	}
}

func TestThePageForAMissingCertificateHasValuesButNoUser(t *testing.T) {
	t.Parallel()
	route := namedRoute("r", inLines(`path = "/a"; client_certificate = true; auth = "staff"; backend = "b"; page {; status = 403; body = "${path} ${user}."; }`))
	probeEveryVersion(t, newAuthority(t, "Ours").asks("required = false")+route, staff, dead(t), []probe{
		{request: "/a", fields: []string{"Authorization", "Basic YmVuOndyb25n"}, want: "403 /a ."},
	})
}
