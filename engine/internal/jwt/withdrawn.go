package jwt

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// maxReviewed bounds the results that a Verifier remembers. It then forgets all.
const maxReviewed = 1 << 17

// reviews has the results of Withdraws under one set of keys. Every ban and every new server has the
// open connections judged again, and other demands make another Verifier.
type reviews struct {
	// mu guards the following. No loop takes it.
	mu        sync.Mutex
	keys      []byte                     // as they are published
	withdrawn map[[sha256.Size]byte]bool // by token
}

// Withdraws reports whether the token of q has lost its key, or lacks a claim that the block
// requires now. An issuer retires a key routinely once its tokens have expired, so the key of an
// expired token counts only if it is the operator's own.
func (v *Verifier) Withdraws(q *h1.Request) bool {
	r := &v.reviews
	r.mu.Lock()
	defer r.mu.Unlock()
	text, set := v.find(q), v.keys.Value()
	if r.withdrawn == nil || len(r.withdrawn) >= maxReviewed || !bytes.Equal(r.keys, set.text) {
		r.keys, r.withdrawn = set.text, map[[sha256.Size]byte]bool{}
	}
	sum := sha256.Sum256(text)
	withdrawn, known := r.withdrawn[sum]
	if !known {
		withdrawn = v.review(string(text), set)
		r.withdrawn[sum] = withdrawn
	}
	return withdrawn
}

func (v *Verifier) review(text string, set keySet) (withdrawn bool) {
	signed, err := jose.ParseSignedCompact(text, v.algorithms)
	if err != nil {
		return true
	}
	t := parse(signed.UnsafePayloadWithoutVerification())
	expires, _ := t.time("exp")
	if v.judgeClaims(t, expires.Add(-time.Second)).Status != 0 {
		return true
	}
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
