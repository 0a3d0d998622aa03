package acme

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/mldsa"
	"crypto/rand"

	"github.com/skeinlb/skein/internal/config"
)

// keyType makes keys of one type.
type keyType func() (crypto.Signer, error)

func p256() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }
func p384() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P384(), rand.Reader) }

func mldsa44() (crypto.Signer, error) { return mldsa.GenerateKey(mldsa.MLDSA44()) }

// accountKey makes a key with P-256, because RFC 8555 6.2 obliges a CA to accept no other.
func accountKey() (crypto.Signer, error) { return p256() }

// orderedKey returns the type of key for a certificate that is ordered by ACME.
func orderedKey(conf *config.ACME, name string) keyType {
	switch {
	case config.IsPostQuantum(name):
		return mldsa44 // Let's Encrypt takes no other size.
	case conf.Key == config.KeyP256:
		return p256
	}
	return p384
}

// localKey returns the type of key for a certificate of the internal CA. The root lasts for twenty
// years. The others last for three months, and sign every handshake.
func localKey(name string) keyType {
	if name == config.LocalRoot {
		return p384
	}
	return p256
}
