// Package certkind classifies leaf certificates. The engine chooses certificates by it, and the
// store and the status must agree with that choice.
package certkind

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/proto/mtc"
)

// These are the kinds of chain. A certificate's name holds one of each. They are stored.
const (
	ECDSA   = "ecdsa"
	Ed25519 = "ed25519"
	MLDSA   = "mldsa"
	MTC     = "mtc" // with any key, so that it never replaces a classical chain
	RSA     = "rsa"
)

// Of returns the kind of the chain that begins with leaf.
func Of(leaf *x509.Certificate) string {
	switch {
	case mtc.Is(leaf):
		return MTC
	case leaf.PublicKeyAlgorithm == x509.ECDSA:
		return ECDSA
	case leaf.PublicKeyAlgorithm == x509.Ed25519:
		return Ed25519
	case leaf.PublicKeyAlgorithm == x509.MLDSA:
		return MLDSA
	}
	return RSA
}

// IsPostQuantum reports whether chains of that kind need a CA that few clients trust.
func IsPostQuantum(kind string) bool { return kind == MLDSA || kind == MTC }

// Purpose is equal for leaves of one kind with the same DNS names. Addresses count only in a leaf
// that has no such name.
func Purpose(leaf *x509.Certificate) string {
	var names []string
	for _, name := range leaf.DNSNames {
		names = append(names, strings.ToLower(strings.TrimSuffix(name, ".")))
	}
	if names == nil {
		for _, ip := range leaf.IPAddresses {
			names = append(names, ip.String())
		}
	}
	slices.Sort(names)
	return Of(leaf) + " " + strings.Join(slices.Compact(names), " ")
}

// Series is equal for a leaf and its renewals: they have the same Purpose and the same issuer. A CA
// with another key counts as another issuer, because clients may not trust that key yet.
func Series(leaf *x509.Certificate) string {
	return fmt.Sprintf("%x %x %s", leaf.RawIssuer, leaf.AuthorityKeyId, Purpose(leaf))
}
