package tlsterm

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/testkit/certtest"
)

const day = certtest.Day

type leaf = certtest.Leaf

// caID is the trust anchor ID 32473.1.
var caID = []byte{0x81, 0xfd, 0x59, 1}

var schemes = map[string]tls.SignatureScheme{
	"P-256": tls.ECDSAWithP256AndSHA256, "P-384": tls.ECDSAWithP384AndSHA384, "Ed25519": tls.Ed25519, "RSA": tls.PSSWithSHA256, "ML-DSA": tls.MLDSA44,
}

// udpConn is the connection of a client of QUIC.
type udpConn struct{ net.Conn }

func (udpConn) LocalAddr() net.Addr { return &net.UDPAddr{IP: net.IPv4(192, 0, 2, 9)} }

// helloFor returns the hello of a client with these keys, or with all of them.
func helloFor(host, keys string) *tls.ClientHelloInfo {
	h := &tls.ClientHelloInfo{ServerName: host, SupportedVersions: []uint16{tls.VersionTLS13}, Conn: udpConn{}}
	for key, scheme := range schemes {
		if keys == "" || strings.Contains(keys, key) {
			h.SignatureSchemes = append(h.SignatureSchemes, scheme)
		}
	}
	return h
}

// Each certificate of a case is named by a letter, in the frontend's order. "-" stands for an alert.
func TestTheOrderOfCertificates(t *testing.T) {
	www, wild, other := []string{"www.shop.test"}, []string{"*.shop.test"}, []string{"other.test"}
	star := Options{Unnamed: strings.Fields("a b c")}
	elsewhere := Options{Unnamed: star.Unnamed, NamedElsewhere: []string{"a"}}
	sites := func(own ...string) Options {
		return Options{Reserved: append([]string{"a"}, own...), SiteCertificates: func(string) []string { return own }}
	}
	preferring := func(o Options) Options { o.PreferMLDSA = true; return o }
	const host, unknown = "www.shop.test", "unknown.test"
	for _, c := range []struct {
		what       string
		o          Options
		leaves     []leaf
		host, keys string
		want       string
	}{
		{"the first one", Options{}, []leaf{{Names: www}, {Names: www, Until: 300 * day}}, host, "", "a"},
		{"names have no case", Options{}, []leaf{{Names: other}, {Names: []string{"WWW.shop.test"}}}, "www.SHOP.test.", "", "b"},
		{"ECDSA before Ed25519", Options{}, []leaf{{Names: www, Key: "Ed25519"}, {Names: www}}, host, "", "b"},
		{"Ed25519 before RSA", Options{}, []leaf{{Names: www, Key: "RSA"}, {Names: www, Key: "Ed25519"}}, host, "", "b"},
		{"exact before cheap", Options{}, []leaf{{Names: wild}, {Names: www, Key: "RSA"}}, host, "", "b"},
		{"a wildcard is not its domain", Options{}, []leaf{{Names: other}, {Names: wild}}, "shop.test", "", "a"},
		{"a wildcard is one label", Options{}, []leaf{{Names: other}, {Names: wild}}, "a.www.shop.test", "", "a"},
		{"the wildcard for a client with only RSA", Options{}, []leaf{{Names: www}, {Names: wild, Key: "RSA"}}, host, "RSA", "b"},
		{"no default for a known name", Options{}, []leaf{{Names: other, Key: "RSA"}, {Names: www}, {Names: wild}}, host, "RSA", "b"},

		{"an expired one steps back", Options{}, []leaf{{Names: www, Until: -time.Hour}, {Names: wild, Key: "RSA"}}, host, "", "b"},
		{"a future one waits", Options{}, []leaf{{Names: www, From: day}, {Names: wild, Key: "RSA"}}, host, "", "b"},
		{"and is served alone", Options{}, []leaf{{Names: other}, {Names: www, From: day}}, host, "", "b"},
		{"also for an address", Options{}, []leaf{{Names: other}, {Names: []string{"192.0.2.9"}, From: day}, {Names: []string{"192.0.2.9"}}}, "", "", "c"},
		{"and is no default", Options{}, []leaf{{Names: www, From: day}, {Names: other}}, unknown, "", "b"},
		{"unless all wait", Options{}, []leaf{{Names: www, From: day}, {Names: other, From: day}}, unknown, "", "a"},
		{"an expired placeholder stays the default", Options{}, []leaf{{Names: other, Until: -time.Hour}, {Names: www}}, unknown, "", "a"},
		{"but yields to its renewal", Options{}, []leaf{{Names: other, Until: -time.Hour}, {Names: www}, {Names: other}}, unknown, "", "c"},

		{"the renewal within *", star, []leaf{{Names: www}, {Names: www, Until: 300 * day}}, host, "", "b"},
		{"also as the default", star, []leaf{{Names: www}, {Names: other}, {Names: www, Until: 300 * day}}, unknown, "", "c"},
		{"takes the place of the old one", star, []leaf{{Names: www}, {Names: www, Issuer: "B"}, {Names: www, Until: 300 * day}}, host, "", "c"},
		{"once it is valid", star, []leaf{{Names: www}, {Names: www, Issuer: "B"}, {Names: www, From: day, Until: 300 * day}}, host, "", "a"},
		{"another issuer is no renewal", star, []leaf{{Names: www}, {Names: www, Issuer: "B", Until: 300 * day}}, host, "", "a"},
		{"nor are other names", star, []leaf{{Names: www}, {Names: slices.Concat(www, other), Until: 300 * day}}, host, "", "a"},
		{"the old curve stays usable", star, []leaf{{Names: www}, {Names: www, Key: "P-384", Until: 300 * day}}, host, "P-256", "a"},

		{"one that is named elsewhere comes last", elsewhere, []leaf{{Names: www}, {Names: wild, Key: "RSA"}}, host, "", "b"},
		{"is served for its own name", elsewhere, []leaf{{Names: www}, {Names: other}}, host, "", "a"},
		{"is no default", elsewhere, []leaf{{Names: www}, {Names: other}}, "", "", "b"},
		{"unless it is alone", elsewhere, []leaf{{Names: www}}, "", "", "a"},
		{"the frontend before another site", sites(), []leaf{{Names: www}, {Names: wild}}, host, "", "b"},
		{"the site's own, in its order", sites("d", "c"), []leaf{{Names: www}, {Names: www}, {Names: wild}, {Names: wild}}, host, "", "d"},
		{"the site's own as its default", sites("b"), []leaf{{Names: other}, {Names: www}}, unknown, "", "b"},

		{"the offer of ML-DSA is no evidence", Options{}, []leaf{{Names: www, Key: "ML-DSA"}, {Names: wild, Key: "RSA"}}, host, "", "b"},
		{"the lack of others is", Options{}, []leaf{{Names: wild}, {Names: www, Key: "ML-DSA"}}, host, "ML-DSA", "b"},
		{"ML-DSA alone for a name", Options{}, []leaf{{Names: other}, {Names: www, Key: "ML-DSA"}}, host, "", "b"},
		{"leaves others the default", Options{}, []leaf{{Names: www, Key: "ML-DSA"}, {Names: other}}, host, "P-256", "b"},
		{"or the alert", Options{StrictNames: true}, []leaf{{Names: www, Key: "ML-DSA"}, {Names: other}}, host, "P-256", "-"},
		{"is no default", Options{}, []leaf{{Names: www, Key: "ML-DSA"}, {Names: other}}, unknown, "", "b"},
		{"nor a site's", sites("b"), []leaf{{Names: other}, {Names: www, Key: "ML-DSA"}}, unknown, "", "a"},
		{"unless it is alone", Options{}, []leaf{{Names: www, Key: "ML-DSA"}}, unknown, "", "a"},
		{"the operator vouches", preferring(Options{}), []leaf{{Names: www}, {Names: wild, Key: "ML-DSA"}}, host, "", "b"},
		{"not for an expired one", preferring(Options{}), []leaf{{Names: www, Key: "ML-DSA", Until: -time.Hour}, {Names: wild}}, host, "", "b"},
		{"nor for another site's", preferring(sites("b")), []leaf{{Names: www, Key: "ML-DSA"}, {Names: wild}}, host, "", "b"},
		{"nor for an MTC", preferring(Options{}), []leaf{{Names: www, Key: "ML-DSA", MTC: caID}, {Names: wild}}, host, "", "b"},
		{"an MTC with ECDSA comes last", Options{}, []leaf{{Names: www, MTC: caID}, {Names: wild, Key: "ML-DSA"}}, host, "", "b"},

		{"below an ordered wildcard", Options{Awaited: wild}, []leaf{{Names: other}}, host, "", "-"},
		{"but not two labels below", Options{Awaited: wild}, []leaf{{Names: other}}, "a.www.shop.test", "", "a"},
		{"an ordered address", Options{Awaited: []string{"192.0.2.9"}}, []leaf{{Names: other}}, "", "", "-"},
	} {
		for i, l := range c.leaves {
			c.o.Certificates = append(c.o.Certificates, certificate(t, string(rune('a'+i)), l.Issue(t)))
		}
		chosen, _ := newTable(&c.o).choose(helloFor(c.host, c.keys))
		got := "-"
		for _, one := range c.o.Certificates {
			if chosen == &one.Chains[0] {
				got = one.Name
			}
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got, c.want)
		}
	}
}

func TestTheCommonNameChoosesNoCertificate(t *testing.T) {
	c := chain(t, "ecdsa", "example.com")
	c.Leaf.Subject.CommonName = "example.org"
	table := newTable(&Options{Certificates: []*Certificate{certificate(t, "only", c)}, StrictNames: true})
	if found, _ := table.choose(helloFor("example.org", "")); found != nil {
		t.Error("it is found by its common name")
	}
}

func TestAChainThatIsNotValidYetLeavesItsPlaceToThePreviousOne(t *testing.T) {
	next, rsa := leaf{From: day}.Issue(t), leaf{Key: "RSA"}.Issue(t)
	c := &Certificate{Chains: []tls.Certificate{rsa, next}, Previous: []tls.Certificate{rsa, leaf{Until: 2 * day}.Issue(t)}, Unnamed: true}
	served, waits := c.At(time.Now())
	if served.Chains[0].Leaf != rsa.Leaf || served.Chains[1].Leaf != c.Previous[1].Leaf || !waits.Equal(next.Leaf.NotBefore) || !served.Unnamed {
		t.Errorf("before its time: got %+v until %v", served, waits)
	}
	if served, waits = c.At(next.Leaf.NotBefore); served.Chains[1].Leaf != next.Leaf || !waits.IsZero() {
		t.Errorf("at its time: the previous one is served until %v", waits)
	}
	c.Previous[1] = leaf{Until: -time.Hour}.Issue(t)
	if served, _ = c.At(time.Now()); served != c {
		t.Error("an expired one is served in its place")
	}
}

func TestAClientCertificateMayHaveAnMLDSAKey(t *testing.T) {
	own := leaf{Key: "ML-DSA"}.Issue(t)
	term, err := New(Options{
		Certificates: []*Certificate{certificate(t, "a", leaf{}.Issue(t))}, Clients: &Clients{Authorities: []*x509.Certificate{own.Leaf}},
	})
	if err != nil {
		t.Fatal(err)
	}
	h, results := &Handshakes{}, make(chan result, 1)
	defer h.Close()
	fd, raw := pair(t)
	h.Start(fd, term, time.Minute, func(c *Conn, why Reason) { results <- result{c, why} })
	show := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
	err = tls.Client(raw, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: show}).Handshake()
	r := <-results
	if err != nil || r.conn == nil {
		t.Fatal(err, r.why)
	}
	defer unix.Close(r.conn.FD())
	if !own.Leaf.Equal(r.conn.PeerCertificate()) {
		t.Error("the connection lacks the client's certificate")
	}
}
