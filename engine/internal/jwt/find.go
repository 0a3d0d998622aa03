package jwt

import (
	"bytes"
	"cmp"
	"crypto/sha256"

	"github.com/skeinlb/skein/engine/internal/auth"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// find returns the token of q, or nil. Only in Authorization does it need its scheme.
func (v *Verifier) find(q *h1.Request) []byte {
	const scheme = "Bearer "
	if v.config.Header != "" || v.config.Cookie == "" {
		name := cmp.Or(v.config.Header, "authorization")
		value := q.Header(name)
		if len(value) > len(scheme) && bytes.EqualFold(value[:len(scheme)], []byte(scheme)) {
			return bytes.TrimLeft(value[len(scheme):], " ")
		}
		if len(value) > 0 && name != "authorization" {
			return value
		}
	}
	if v.config.Cookie == "" {
		return nil
	}
	return q.Cookie(v.config.Cookie)
}

// isRepeated reports whether q has the header or the cookie twice, so that a server might read a
// token that was not verified. A second Authorization is dropped instead.
func (v *Verifier) isRepeated(q *h1.Request) bool {
	auth.KeepFirstAuthorization(q)
	headers, cookies := 0, 0
	for i := range q.Fields {
		switch f := &q.Fields[i]; {
		case v.config.Header != "" && f.LooksLike(v.config.Header) && !f.Is("authorization"):
			headers++
		case v.config.Cookie != "" && f.Is("cookie"):
			for pair := range bytes.SplitSeq(f.Value, []byte{';'}) {
				if name, _, _ := bytes.Cut(pair, []byte{'='}); isSameCookie(bytes.TrimSpace(name), v.config.Cookie) {
					cookies++
				}
			}
		}
	}
	return headers > 1 || cookies > 1
}

// isSameCookie reports whether two names are one to PHP, which writes "_" for some characters.
func isSameCookie(a []byte, b string) bool {
	if len(a) != len(b) {
		return false
	}
	folds := func(c byte) bool { return c == '_' || c == '.' || c == ' ' || c == '[' }
	for i, c := range a {
		if c != b[i] && (!folds(c) || !folds(b[i])) {
			return false
		}
	}
	return true
}

// Choice admits the tokens of several issuers. It implements auth.Method.
type Choice struct {
	Names     string
	Verifiers []*Verifier
}

// Name returns the names of the blocks.
func (c *Choice) Name() string { return c.Names }

// Judge passes the request to the block of its token's issuer.
func (c *Choice) Judge(r *auth.Request) auth.Result { return c.choose(r.Loop, r.Head).Judge(r) }

// AppendClaim appends a claim of the token that Judge verifies.
func (c *Choice) AppendClaim(dst []byte, loop int, q *h1.Request, name string) []byte {
	return c.choose(loop, q).AppendClaim(dst, loop, q, name)
}

// choose depends on the request alone. So a claim is never taken from another token than the
// verified one, whatever the loop has forgotten meanwhile.
func (c *Choice) choose(loop int, q *h1.Request) *Verifier {
	refuser := c.Verifiers[0]
	for _, v := range c.Verifiers {
		if text := v.find(q); text != nil {
			if len(text) > maxToken || c.issuer(loop, text) == v.config.Issuer {
				return v
			}
			refuser = v
		}
	}
	return refuser
}

// issuer returns the issuer that a token names. Only an unknown token has to be parsed.
func (c *Choice) issuer(loop int, text []byte) string {
	sum := sha256.Sum256(text)
	for _, v := range c.Verifiers {
		if v.loops[loop].valid[sum] != nil {
			return v.config.Issuer
		}
	}
	issuer, _ := c.Verifiers[0].loops[loop].token(text).claims["iss"].(string)
	return issuer
}
