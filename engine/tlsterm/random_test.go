package tlsterm

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// drawnClient is a client that trusts the classical CA, and perhaps the post-quantum ones.
type drawnClient struct {
	host      string
	keys      []string
	namesMTC  bool // It trusts the CA of the MTCs, and says so.
	trustsNew bool // It trusts the CA of the ML-DSA certificates.
}

func isPostQuantumLeaf(l leaf) bool { return l.Key == "ML-DSA" || l.MTC != nil }

func (c drawnClient) covers(l leaf) bool {
	_, parent, _ := strings.Cut(c.host, ".")
	return slices.Contains(l.Names, c.host) || slices.Contains(l.Names, "*."+parent)
}

func (c drawnClient) accepts(l leaf) bool {
	trusted := !isPostQuantumLeaf(l) || l.MTC != nil && c.namesMTC || l.MTC == nil && c.trustsNew
	return trusted && l.From <= 0 && l.Until >= 0 && c.covers(l) && slices.Contains(c.keys, l.Key)
}

// mustBeServed reports whether the client accepts one of the leaves, and skein can know that.
func (c drawnClient) mustBeServed(leaves []leaf, prefer bool) bool {
	needsPostQuantum := !slices.ContainsFunc(leaves, func(l leaf) bool {
		return !isPostQuantumLeaf(l) && c.covers(l) && slices.Contains(c.keys, l.Key)
	})
	return slices.ContainsFunc(leaves, func(l leaf) bool {
		return c.accepts(l) && (l.Key != "ML-DSA" || l.MTC != nil || prefer || needsPostQuantum)
	})
}

// choice returns the leaf that the client gets, or an error for an alert.
func (c drawnClient) choice(o Options, leaves []leaf) (leaf, error) {
	h := helloFor(c.host, strings.Join(c.keys, " "))
	if c.namesMTC {
		h.Conn, h.Extensions = &socket{first: new(helloNaming(caID))}, []uint16{0xca34}
	}
	chosen, _ := newTable(&o).choose(h)
	for i, one := range o.Certificates {
		if chosen == &one.Chains[0] {
			return leaves[i], nil
		}
	}
	return leaf{}, errors.New("an alert")
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func drawLeaf(r *rand.Rand) leaf {
	l := leaf{
		Key:   pick(r, "P-256", "P-384", "Ed25519", "RSA", "ML-DSA", "ML-DSA"),
		Names: pick(r, []string{"a.shop.test"}, []string{"*.shop.test"}, []string{"a.shop.test", "b.shop.test"}, []string{"other.test"}),
		MTC:   pick(r, nil, nil, nil, nil, caID), Issuer: pick(r, "A", "B"),
	}
	life := pick(r, [2]time.Duration{}, [2]time.Duration{0, 9 * day}, [2]time.Duration{0, 300 * day}, [2]time.Duration{day, 400 * day}, [2]time.Duration{0, -time.Hour})
	l.From, l.Until = life[0], life[1]
	return l
}

func drawClient(r *rand.Rand, prefer bool) drawnClient {
	c := drawnClient{host: pick(r, "a.shop.test", "b.shop.test", "other.test"), namesMTC: r.IntN(3) == 0, trustsNew: prefer || r.IntN(2) == 0}
	for c.keys == nil {
		c.keys = slices.DeleteFunc([]string{"P-256", "P-384", "Ed25519", "RSA", "ML-DSA"}, func(string) bool { return r.IntN(5) < 2 })
		if len(c.keys) == 0 {
			c.keys = nil
		}
	}
	return c
}

// drawFrontend returns a frontend whose certificates belong to its sites, to "*" or to itself.
func drawFrontend(t *testing.T, r *rand.Rand) (o Options, leaves []leaf) {
	o = Options{StrictNames: r.IntN(2) == 0, PreferMLDSA: r.IntN(4) == 0}
	var own []string
	for i := range 1 + r.IntN(6) {
		name, l := fmt.Sprint(i), drawLeaf(r)
		o.Certificates, leaves = append(o.Certificates, certificate(t, name, l.Issue(t))), append(leaves, l)
		switch r.IntN(8) {
		case 0:
			own, o.Reserved = append(own, name), append(o.Reserved, name)
		case 1:
			o.Reserved = append(o.Reserved, name)
		case 2:
			o.Unnamed, o.NamedElsewhere = append(o.Unnamed, name), append(o.NamedElsewhere, name)
		case 3, 4, 5:
			o.Unnamed = append(o.Unnamed, name)
		}
	}
	o.SiteCertificates = func(string) []string { return own }
	return o, leaves
}

func TestDrawnClientsGetACertificateThatTheyAccept(t *testing.T) {
	served := 0
	for seed := range uint64(600) {
		r := rand.New(rand.NewPCG(seed, 0))
		o, leaves := drawFrontend(t, r)
		classical := o
		classical.Certificates = nil
		var classicalLeaves []leaf
		for i, l := range leaves {
			if !isPostQuantumLeaf(l) {
				classical.Certificates, classicalLeaves = append(classical.Certificates, o.Certificates[i]), append(classicalLeaves, l)
			}
		}
		for range 20 {
			c := drawClient(r, o.PreferMLDSA)
			got, err := c.choice(o, leaves)
			if c.mustBeServed(leaves, o.PreferMLDSA) {
				served++
				if err != nil || !c.accepts(got) {
					t.Fatalf("seed %d: %+v gets %+v (%v) of %+v", seed, c, got, err, leaves)
				}
			}
			// A client that checks less, as a CDN may, must keep its certificate too.
			before, err := c.choice(classical, classicalLeaves)
			hadOne := err == nil && slices.Contains(c.keys, before.Key)
			hasEvidence := isPostQuantumLeaf(got) && (c.accepts(got) || c.covers(got) && !c.covers(before))
			if hadOne && !o.PreferMLDSA && !hasEvidence && fmt.Sprint(got) != fmt.Sprint(before) {
				t.Fatalf("seed %d: %+v gets %+v instead of %+v, of %+v", seed, c, got, before, leaves)
			}
		}
	}
	if served < 2000 {
		t.Errorf("only %d clients had to be served", served)
	}
}

// helloNaming returns a ClientHello that has only the extension trust_anchors.
func helloNaming(id []byte) []byte {
	sized := func(width int, b []byte) []byte {
		return slices.Concat(make([]byte, width-1), []byte{byte(len(b))}, b)
	}
	extension := slices.Concat([]byte{0xca, 0x34}, sized(2, sized(2, sized(1, id))))
	body := slices.Concat([]byte{3, 3}, make([]byte, 32+1), sized(2, []byte{0x13, 1}), sized(1, []byte{0}), sized(2, extension))
	return slices.Concat([]byte{22, 3, 1}, sized(2, slices.Concat([]byte{1}, sized(3, body))))
}

// anchorConn adds trust_anchors to the ClientHello that crypto/tls writes.
type anchorConn struct {
	net.Conn
	id []byte
}

func (c anchorConn) Write(record []byte) (int, error) {
	extension := slices.Concat([]byte{0xca, 0x34, 0, byte(len(c.id) + 3), 0, byte(len(c.id) + 1), byte(len(c.id))}, c.id)
	b := slices.Concat(record, extension)
	const sessionID = 5 + 4 + 2 + 32
	suites := sessionID + 1 + int(b[sessionID])
	extensions := suites + 2 + int(b[suites])<<8 + int(b[suites+1]) + 2
	for _, at := range []int{3, 7, extensions} {
		length := int(b[at])<<8 + int(b[at+1]) + len(extension)
		b[at], b[at+1] = byte(length>>8), byte(length)
	}
	_, err := c.Conn.Write(b)
	return len(record), err
}

// The changed hello spoils the client's keys, so only the server's choice is looked at.
func TestAHandshakeReadsTheTrustAnchorsOfItsClient(t *testing.T) {
	names := []string{"a.test"}
	c := certificate(t, "a", leaf{Names: names}.Issue(t), leaf{Names: names, Key: "ML-DSA", MTC: caID}.Issue(t))
	for id, want := range map[string]int{string(caID): 1, string(caID) + "\x02\x01\x83\x48": 1, string(caID) + "\x02": 0, "\x01": 0} {
		term, err := New(Options{Certificates: []*Certificate{c}})
		if err != nil {
			t.Fatal(err)
		}
		chosen, choose := make(chan *tls.Certificate, 1), term.config.GetCertificate
		term.config.GetCertificate = func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			chain, _ := choose(h)
			chosen <- chain
			return nil, errors.New("the test has seen enough")
		}
		fd, raw := pair(t)
		h := &Handshakes{}
		h.Start(fd, term, time.Minute, func(*Conn, Reason) {})
		_ = tls.Client(anchorConn{raw, []byte(id)}, &tls.Config{ServerName: "a.test"}).Handshake()
		h.Close()
		if len(chosen) == 0 || <-chosen != &c.Chains[want] {
			t.Errorf("a client that names %x does not get chain %d", id, want)
		}
	}
}

// Go's client offers ML-DSA first, and has it only in TLS 1.3.
func TestDrawnHandshakesSucceed(t *testing.T) {
	h := &Handshakes{}
	defer h.Close()
	for seed := range uint64(120) {
		r := rand.New(rand.NewPCG(seed, 1))
		o, leaves := drawFrontend(t, r)
		c := drawClient(r, o.PreferMLDSA)
		c.namesMTC, c.keys = false, []string{"P-256", "P-384", "Ed25519", "RSA", "ML-DSA"}
		conf := &tls.Config{ServerName: c.host, InsecureSkipVerify: true}
		switch r.IntN(3) {
		case 0:
			c.keys, conf.MaxVersion = c.keys[:4], tls.VersionTLS12
		case 1:
			c.keys, conf.MaxVersion, conf.CipherSuites = []string{"RSA"}, tls.VersionTLS12, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}
		}
		if !c.mustBeServed(leaves, o.PreferMLDSA) {
			continue
		}
		term, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		fd, raw := pair(t)
		h.Start(fd, term, time.Minute, func(c *Conn, _ Reason) {
			if c != nil {
				unix.Close(c.FD())
			}
		})
		client := tls.Client(raw, conf)
		if err := client.Handshake(); err != nil {
			t.Fatalf("seed %d: %+v with %+v: %v", seed, c, leaves, err)
		}
		got := slices.IndexFunc(o.Certificates, func(one *Certificate) bool {
			return one.Chains[0].Leaf.Equal(client.ConnectionState().PeerCertificates[0])
		})
		if !c.accepts(leaves[got]) {
			t.Fatalf("seed %d: %+v gets %+v of %+v", seed, c, leaves[got], leaves)
		}
	}
}
