//go:build e2e

package lab

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/demo/fleet"
)

// way is one way of taking access away. Each has a site of its own.
type way struct {
	name, site  string
	certificate *tls.Certificate
	bob, ann    string // These header lines identify the client that is shut out, and one that stays.

	// The operator changes this file of each host from before to after, which also has a bad line
	// where the format has lines.
	file, before, after string
}

// Each way meets an open connection, a bad line, a restart, and a host that was down meanwhile.
func TestWhomTheOperatorHasShutOutStaysOut(t *testing.T) {
	const hash = ":{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=\n"
	const oldKey, newKey = "the first shared secret of the issuer", "the second shared secret of the issuer"
	from := func(client string) string { return "X-Forwarded-For: " + client }
	basic := func(user string) string {
		return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":password"))
	}
	s := newListed(t, 2, "")
	ca, foreign := s.newClientCA("Ours"), s.newClientCA("Foreign")
	ways := []way{
		{name: "deleted-user", site: `auth = "deleted-user"`, bob: basic("bob"), ann: basic("ann"),
			file: "deleted-user", before: "ann" + hash + "bob" + hash, after: "ann" + hash + "cy:abzlUXK5ed5rs\n"},
		{name: "locked-user", site: `auth = "locked-user"`, bob: basic("bob"), ann: basic("ann"),
			file: "locked-user", before: "ann" + hash + "bob" + hash, after: "ann" + hash + "ann" + hash + "bob:!" + hash[1:]},
		{name: "last-user", site: `auth = "last-user"`, bob: basic("bob"), file: "last-user", before: "bob" + hash},
		{name: "token-key", site: `auth = "api"`, bob: bearer(oldKey), file: "token-key", before: oldKey, after: newKey},
		{name: "file-of-bans", site: `deny = "banned"`, bob: from("203.0.113.1"), ann: from("203.0.113.2"),
			file: "banned", before: "203.0.113.9\n", after: "203.0.113.300\n203.0.113.1\n"},
		{name: "allowed-address", site: `allow = "allowed"`, bob: from("203.0.113.1"), ann: from("203.0.113.2"),
			file: "allowed", before: "203.0.113.1\n203.0.113.2\n", after: "203.0.113.2\n"},
		{name: "last-address", site: `allow = "last"`, bob: from("203.0.113.1"), file: "last", before: "203.0.113.1\n"},
		{name: "ban-command", bob: from("203.0.113.66"), ann: from("203.0.113.2")},
		{name: "revoked", certificate: ca.issue(), file: "crl", before: ca.list(false), after: foreign.list(false) + ca.list(true)},
	}
	path := func(name string) string { return filepath.Join(s.dir, name) }
	server := s.host("server")
	l, err := server.Listen("tcp", ":8080")
	s.must(err)
	go func() { _ = http.Serve(l, http.HandlerFunc(echoTunnel)) }()

	pemFile, _ := s.certificateFile("site", "*.shop.test")
	nodeFile := fmt.Sprintf("certificate \"site\" {\nchain = %q\nkey = %[1]q\n}\nsecret \"token-key\" { file = %q }\n", pemFile, path("token-key"))
	nodeFile += fmt.Sprintf("read_paths = [%q, %q, %q, %q]\n", path("crl"), path("banned"), path("allowed"), path("last"))
	text := fmt.Sprintf(`vip "public" { address = "198.51.100.10/24" }
		jwt "api" {
			issuer     = "id"
			audience   = "shop"
			algorithms = "HS256"
			key        = secret("token-key")
		}
		list "proxies" { cidrs = ["%v"] }
		frontend "sites" {
			bind    = "0.0.0.0"
			https   = 443
			trusted = "proxies"
			client_certificates {
				ca       = %q
				required = false
				revoked  = %q
			}
		}
		`, s.client.Addr, ca.pem(), path("crl"))
	for _, w := range ways {
		text += fmt.Sprintf("site \"%s.shop.test\" {\nfrontend = \"sites\"\ncertificates = \"site\"\nservers = \"%v:8080\"\n%s\n}\n", w.name, server.Addr, w.site)
		switch {
		case strings.HasSuffix(w.name, "-user"):
			text += fmt.Sprintf("userlist %q { users = secret(%[1]q) }\n", w.file)
			nodeFile += fmt.Sprintf("secret %q { file = %q }\n", w.file, path(w.file))
		case strings.HasPrefix(w.site, "allow"), strings.HasPrefix(w.site, "deny"):
			text += fmt.Sprintf("list %q { file = %q }\n", w.file, path(w.file))
		}
		if w.file != "" {
			s.write(w.file, w.before)
		}
	}
	for _, n := range s.nodes {
		s.addToNodeFile(n, nodeFile)
	}
	if c, found := config.Parse("edge.hcl", []byte(text)); c == nil {
		t.Fatal(found)
	}
	s.startAll(text)
	s.whole()
	active, standby := s.nodes[0], s.nodes[1]

	open := map[string]net.Conn{}
	for _, w := range ways {
		s.until(w.name+": Bob is served", func() bool {
			open[w.name] = s.tunnel(active, w, w.bob)
			return open[w.name] != nil
		})
	}
	s.must(standby.Stop(s.ctx))
	for _, w := range ways {
		if w.file != "" {
			s.write(w.file, w.after)
		}
	}
	s.skein(active, "reload")
	s.skein(active, "ban", "add", "203.0.113.66", "--yes")
	for name, c := range open {
		s.must(c.SetReadDeadline(time.Now().Add(patience)))
		if _, err := io.Copy(io.Discard, c); os.IsTimeout(err) {
			t.Errorf("%s: the open connection stays", name)
		}
	}

	staysOut := func(when string, n *fleet.Node) {
		s.until(when+": "+n.Name+" serves", func() bool { return s.tunnel(n, ways[0], ways[0].ann) != nil })
		for _, w := range ways {
			s.until(fmt.Sprintf("%s, %s: Bob is refused", w.name, when), func() bool { return s.tunnel(n, w, w.bob) == nil })
			if w.ann != "" && s.tunnel(n, w, w.ann) == nil {
				t.Errorf("%s, %s: Ann is refused", w.name, when)
			}
		}
	}
	staysOut("beside a bad line", active)
	s.must(active.Stop(s.ctx))
	s.restart(active)
	staysOut("after a restart", active)
	s.restart(standby)
	staysOut("on the host that was down", standby)
}

func echoTunnel(w http.ResponseWriter, _ *http.Request) {
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	_, _ = io.Copy(c, c)
}

// tunnel opens a WebSocket to the site of w on one node. It returns nil if that is refused.
func (s *listed) tunnel(n *fleet.Node, w way, header string) net.Conn {
	plain, err := s.client.Dial(s.ctx, "tcp", netip.AddrPortFrom(n.Host.Addr, 443).String())
	if err != nil {
		return nil
	}
	s.t.Cleanup(func() { plain.Close() })
	settings := &tls.Config{InsecureSkipVerify: true, ServerName: w.name + ".shop.test"}
	if w.certificate != nil {
		settings.Certificates = []tls.Certificate{*w.certificate}
	}
	c := tls.Client(plain, settings)
	s.must(c.SetDeadline(time.Now().Add(patience)))
	head := []string{"GET / HTTP/1.1", "Host: " + settings.ServerName, "Connection: Upgrade", "Upgrade: websocket", header}
	fmt.Fprint(c, strings.TrimSpace(strings.Join(head, "\r\n")), "\r\n\r\n")
	if p, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || p.StatusCode != http.StatusSwitchingProtocols {
		return nil
	}
	return c
}

func bearer(key string) string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil, `{"iss":"id","aud":"shop","exp":%d}`, time.Now().Add(time.Hour).Unix()))
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return "Authorization: Bearer " + text + "." + encode(mac.Sum(nil))
}

// clientCA issues one client certificate, which has the CA's own key.
type clientCA struct {
	s    *stage
	key  *ecdsa.PrivateKey
	root *x509.Certificate
}

var clientSerial = big.NewInt(2)

func (s *stage) newClientCA(name string) *clientCA {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.must(err)
	ca := &clientCA{s, key, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}}
	ca.root = ca.sign(ca.root)
	return ca
}

func (ca *clientCA) sign(c *x509.Certificate) *x509.Certificate {
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, c, ca.root, &ca.key.PublicKey, ca.key)
	ca.s.must(err)
	signed, err := x509.ParseCertificate(der)
	ca.s.must(err)
	return signed
}

func (ca *clientCA) pem() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.root.Raw}))
}

func (ca *clientCA) issue() *tls.Certificate {
	c := ca.sign(&x509.Certificate{SerialNumber: clientSerial, Subject: pkix.Name{CommonName: "Bob"}})
	return &tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: ca.key}
}

func (ca *clientCA) list(revokes bool) string {
	l := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	if revokes {
		l.RevokedCertificateEntries = []x509.RevocationListEntry{{SerialNumber: clientSerial, RevocationTime: time.Now()}}
	}
	der, err := x509.CreateRevocationList(rand.Reader, l, ca.root, ca.key)
	ca.s.must(err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
}
