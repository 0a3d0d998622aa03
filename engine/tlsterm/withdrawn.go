package tlsterm

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"slices"
)

// Chains are the ways from a client's certificate to a CA that a handshake has verified.
type Chains [][]*x509.Certificate

// VerifiedChains returns those of the client's certificate.
func (c *Conn) VerifiedChains() Chains { return c.tls.ConnectionState().VerifiedChains }

// MarshalJSON writes each chain in DER.
func (c Chains) MarshalJSON() ([]byte, error) {
	ders := make([][]byte, len(c))
	for i, chain := range c {
		for _, certificate := range chain {
			ders[i] = append(ders[i], certificate.Raw...)
		}
	}
	return json.Marshal(ders)
}

// UnmarshalJSON reads what MarshalJSON writes. It leaves out a chain that this version of Go cannot
// parse, because an error would end the whole conversation with a previous agent.
func (c *Chains) UnmarshalJSON(text []byte) error {
	var ders [][]byte
	if err := json.Unmarshal(text, &ders); err != nil {
		return err
	}
	for _, der := range ders {
		if chain, err := x509.ParseCertificates(der); err == nil && len(chain) > 0 {
			*c = append(*c, chain)
		}
	}
	return nil
}

// Withdraws reports whether a client that was admitted with these chains has lost its access: its
// certificate is revoked, or its CA is gone. A list that is late or missing proves neither. t may
// be nil.
func (t *Terminator) Withdraws(chains Chains) bool {
	return len(chains) > 0 && t != nil && t.clients != nil && !slices.ContainsFunc(chains, t.clients.stillTrusts)
}

func (k *Clients) stillTrusts(chain []*x509.Certificate) bool {
	if i := slices.IndexFunc(chain, k.isAuthority); i >= 0 {
		chain = chain[:i+1]
	} else if root := k.issuerOf(chain[len(chain)-1]); root != nil { // It has replaced its intermediate.
		chain = append(slices.Clip(chain), root)
	} else {
		return false
	}
	return k.Revoked == nil || !k.Revoked.lists.Load().revokes(chain)
}

// isAuthority also accepts an earlier certificate of a CA that has been renewed.
func (k *Clients) isAuthority(c *x509.Certificate) bool {
	return slices.ContainsFunc(k.Authorities, func(a *x509.Certificate) bool { return isSameAuthority(a, c) })
}

func isSameAuthority(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo) && bytes.Equal(a.RawSubject, b.RawSubject)
}

// issuerOf returns the authority that has signed c, or nil.
func (k *Clients) issuerOf(c *x509.Certificate) *x509.Certificate {
	for _, a := range k.Authorities {
		if bytes.Equal(a.RawSubject, c.RawIssuer) && c.CheckSignatureFrom(a) == nil {
			return a
		}
	}
	return nil
}
