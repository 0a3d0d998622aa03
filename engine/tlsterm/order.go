package tlsterm

import (
	"crypto/tls"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/hello"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/internal/proto/mtc"
)

// order decides among the chains that cover a name. The first row in which two chains differ
// decides, and the lower value wins. docs/reference/certificates.md has the same table.
//
// No row excludes a chain, so a chain never hides another from a client that cannot use it.
var order = [...]func(*visitor, *candidate) int64{
	usable,    // The client supports the key.
	trusted,   // A post-quantum chain comes first with evidence that it is accepted, and else last.
	valid,     // It has begun, and has not expired.
	owner,     // The host's site names it; the frontend; another site; only something else.
	exact,     // It has the name itself, and not by a wildcard.
	keyCost,   // ECDSA, Ed25519, RSA.
	written,   // The order of the configuration. Renewals within "*" share one place.
	remaining, // Of these renewals, the later expiry.
}

// rank has a chain's value for each row of order.
type rank [len(order)]int64

// visitor is what one handshake tells about its client.
type visitor struct {
	hello       tls.ClientHelloInfo // without the name, which the table has matched
	now         time.Time
	site        []string // the certificates of the host's site
	anchors     []byte   // the value of the extension trust_anchors
	preferMLDSA bool
}

// best returns the first of the chains by order, or nil if there is none.
func (v *visitor) best(lists ...[]candidate) (first *candidate) {
	var least rank
	for _, list := range lists {
		for i := range list {
			var r rank
			for row, value := range order {
				r[row] = value(v, &list[i])
			}
			if first == nil || slices.Compare(r[:], least[:]) < 0 {
				first, least = &list[i], r
			}
		}
	}
	return first
}

func unless(good bool) int64 {
	if good {
		return 0
	}
	return 1
}

func usable(v *visitor, c *candidate) int64 {
	return unless(v.hello.SupportsCertificate(c.chain) == nil)
}

// trusted does not take the offer of ML-DSA for evidence: Chromium, OpenSSL and Go make it whether
// or not they trust such a CA.
func trusted(v *visitor, c *candidate) int64 {
	const (
		accepted = iota
		classical
		unproven
		unprovenMTC // A client that could verify it would have named its CA.
	)
	switch {
	case isClassical(*c):
		return classical
	case c.kind == certkind.MTC && !mtc.Requested(v.anchors, c.anchor):
		return unprovenMTC
	case c.kind == certkind.MLDSA && !v.preferMLDSA, !isValidAt(c.chain, v.now):
		return unproven
	case owner(v, c) > ofFrontend: // Evidence does not let it replace the certificate of another site.
		return classical
	}
	return accepted
}

func valid(v *visitor, c *candidate) int64 { return unless(isValidAt(c.chain, v.now)) }

func isValidAt(chain *tls.Certificate, now time.Time) bool {
	return !now.Before(chain.Leaf.NotBefore) && !now.After(chain.Leaf.NotAfter)
}

// These are the values of owner.
const (
	ofSite = iota
	ofFrontend
	ofOtherSite
	ofSomethingElse
)

// owner keeps one site from replacing the certificate of another.
func owner(v *visitor, c *candidate) int64 {
	if slices.Contains(v.site, c.name) {
		return ofSite
	}
	return c.owner
}

func exact(_ *visitor, c *candidate) int64 { return unless(!c.wildcard) }

// keyCost prefers ECDSA, whose signature takes a fraction of an RSA one's time.
func keyCost(_ *visitor, c *candidate) int64 {
	switch c.kind {
	case certkind.ECDSA:
		return 0
	case certkind.RSA:
		return 2
	}
	return 1
}

func written(v *visitor, c *candidate) int64 {
	if i := slices.Index(v.site, c.name); i >= 0 {
		return int64(i)
	}
	return c.place
}

func remaining(_ *visitor, c *candidate) int64 { return -c.chain.Leaf.NotAfter.Unix() }

// trustAnchors returns the CAs that a client has named. crypto/tls does not pass the extension on,
// so it is read from the bytes that the socket has kept. With QUIC there are none.
func trustAnchors(h *tls.ClientHelloInfo) []byte {
	s, ok := h.Conn.(*socket)
	if !ok || s.first == nil || !slices.Contains(h.Extensions, mtc.Extension) {
		return nil
	}
	said, _ := hello.Read(slices.Clone(*s.first)) // An unreadable hello names no CA.
	return said.Anchors
}
