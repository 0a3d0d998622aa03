package tlsterm

import (
	"bytes"
	"crypto/x509"
)

// listsByName has the lists of each CA by its subject, whichever of its keys has signed them.
type listsByName map[string][]*revocationList

func (lists listsByIssuer) byName() listsByName {
	all := listsByName{}
	for _, own := range lists {
		name := string(own[0].signer.RawSubject)
		all[name] = append(all[name], own...)
	}
	return all
}

// revoke reports whether a list revokes c, which issuer has signed.
//
// A CA with a new key may list its older certificates under that key (RFC 5280 5.1.2.3), so the
// lists of all its keys count. But it may also have begun its serial numbers anew. An entry of
// another key's list cannot mean a certificate that did not exist at the entry's date.
func (lists listsByName) revoke(c, issuer *x509.Certificate) bool {
	for _, l := range lists[string(issuer.RawSubject)] {
		revokedAt, listed := l.serials[string(c.SerialNumber.Bytes())]
		sameKey := bytes.Equal(l.signer.RawSubjectPublicKeyInfo, issuer.RawSubjectPublicKeyInfo)
		if listed && (sameKey || c.NotBefore.Unix() <= revokedAt) {
			return true
		}
	}
	return false
}
