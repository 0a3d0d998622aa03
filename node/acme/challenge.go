package acme

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/mholt/acmez/v3"
	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// The kinds of challenge that nodes answer, and the port at which authorities ask each.
const (
	byHTTP = protocol.ChallengeTypeHTTP01    // RFC 8555 8.3: port 80
	byTLS  = protocol.ChallengeTypeTLSALPN01 // RFC 8737: port 443
	byDNS  = protocol.ChallengeTypeDNS01     // RFC 8555 8.4: answered by a record, and by no node
)

// proofs returns the kinds of challenge that the frontends of c can answer, the likeliest to succeed first. What has convinced the authority
// before comes first; after a failure it is another one's turn.
func proofs(c *config.Config, m *state.Managed) []string {
	var usual, mapped []string // at the port that is asked; or where a port mapping may lead to
	for _, f := range c.Frontends {
		if f.Mode == config.HTTP && len(f.Ports) > 0 {
			mapped = append(mapped, byHTTP)
			if slices.Contains(f.Ports, 80) {
				usual = append(usual, byHTTP)
			}
		}
		if f.TLS != nil {
			mapped = append(mapped, byTLS)
			if slices.Contains(f.TLS.Ports, 443) {
				usual = append(usual, byTLS)
			}
		}
	}
	slices.Sort(usual) // "http-01" comes first, which also passes proxies that end TLS
	slices.Sort(mapped)
	var kinds []string
	for _, kind := range slices.Concat([]string{m.Proof}, usual, mapped) {
		if slices.Contains(mapped, kind) && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) > 1 && m.Failures%2 == 1 {
		slices.Reverse(kinds)
	}
	return kinds
}

// choose returns the first of the kinds that the authority offers; nil: it offers none.
func choose(offered []protocol.Challenge, kinds []string) *protocol.Challenge {
	for _, kind := range kinds {
		for i, c := range offered {
			if c.Type == kind {
				return &offered[i]
			}
		}
	}
	return nil
}

// asked is the name that an authority asks for in TLS: an address in its reverse form (RFC 8738 6).
func asked(name string) string {
	a, err := netip.ParseAddr(name)
	if err != nil {
		return name
	}
	var b strings.Builder
	bytes := a.AsSlice()
	for _, n := range slices.Backward(bytes) {
		if a.Is4() {
			fmt.Fprintf(&b, "%d.", n)
		} else {
			fmt.Fprintf(&b, "%x.%x.", n&15, n>>4)
		}
	}
	if a.Is4() {
		return b.String() + "in-addr.arpa"
	}
	return b.String() + "ip6.arpa"
}

// Answer is what a node shows to an authority.
type Answer struct {
	Token, Text string           // of http-01
	Name        string           // of tls-alpn-01: that the authority asks for in TLS
	Certificate *tls.Certificate // the same
}

// AnswerTo makes the answer to a challenge.
func AnswerTo(c state.Challenge) (Answer, error) {
	switch c.Kind {
	case byHTTP:
		return Answer{Token: c.Token, Text: c.Answer}, nil
	case byTLS:
		shown, err := acmez.TLSALPN01ChallengeCert(protocol.Challenge{Identifier: identifier(c.Name), KeyAuthorization: c.Answer})
		return Answer{Name: asked(c.Name), Certificate: shown}, err
	case byDNS:
		return Answer{}, nil
	}
	return Answer{}, fmt.Errorf("this version of skein does not support challenges of kind %q", c.Kind)
}
