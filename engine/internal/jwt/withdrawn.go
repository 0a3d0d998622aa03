package jwt

import (
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// Withdraws reports whether the token of q has lost its key, or lacks a claim that the block
// requires now. An issuer retires a key routinely once its tokens have expired, so the key of an
// expired token counts only if it is the operator's own.
func (v *Verifier) Withdraws(q *h1.Request) bool {
	signed, err := jose.ParseSignedCompact(string(v.find(q)), v.algorithms)
	if err != nil {
		return true
	}
	t := parse(signed.UnsafePayloadWithoutVerification())
	expires, _ := t.time("exp")
	if v.judgeClaims(t, expires.Add(-time.Second)).Status != 0 {
		return true
	}
	set := v.keys.Value()
	retired := v.config.JWKSURL != "" && !time.Now().Before(expires)
	if retired || len(set.keys) == 0 {
		return false
	}
	// The signature was verified at the admission, so a key with its ID saves another check.
	id := signed.Signatures[0].Header.KeyID
	if id != "" && slices.ContainsFunc(set.keys, func(k jose.JSONWebKey) bool { return k.KeyID == id }) {
		return false
	}
	payload, _ := v.open(signed, set)
	return payload == nil
}

// Withdraws reports whether no block admits the token of q any more.
func (c *Choice) Withdraws(q *h1.Request) bool {
	return !slices.ContainsFunc(c.Verifiers, func(v *Verifier) bool { return !v.Withdraws(q) })
}
