package vrrp

import (
	"crypto/subtle"
	"encoding/binary"
	"net/netip"
	"time"
)

// Authentication types of version 2 (RFC 2338, 5.3.6).
const (
	authNone     = 0
	authPassword = 1
)

// Authenticator writes and reads the advertisements of one router with the Password or HMAC of its Config. It belongs to one goroutine.
type Authenticator struct {
	conf     Config
	password [authLen]byte
	signer   *signer // nil without HMAC
}

// NewAuthenticator returns the Authenticator for c, which has passed Check. c may have no authentication.
func NewAuthenticator(c Config) *Authenticator {
	u := &Authenticator{conf: c}
	copy(u.password[:], c.Password)
	if c.HMAC.Enabled() {
		u.signer = newSigner(c.HMAC)
	}
	return u
}

// Pack is Config.Pack with authentication. now is the time of the wall clock.
func (u *Authenticator) Pack(b []byte, priority uint8, to netip.Addr, now time.Time) []byte {
	c, start := &u.conf, len(b)
	b = c.Pack(b, priority, to)
	switch {
	case c.Password != "":
		b[start+4] = authPassword
		copy(b[len(b)-authLen:], u.password[:])
	case u.signer != nil && !c.HMAC.SendUnsigned:
		if b = u.signer.sign(b, start, c.Local, now); c.Local.Is4() {
			return b // the checksum covers the trailer for IPv6 only
		}
	}
	p := b[start:]
	p[6], p[7] = 0, 0
	binary.BigEndian.PutUint16(p[6:], checksum(p, pseudo(c.Version, p, c.Local, to)))
	return b
}

// Unpack is Advert.Unpack with authentication. mismatch is not empty if a is well-formed and has this router's ID, but is not authenticated as
// the Config demands. It completes a sentence that begins with the sender, and has no secret in it.
func (u *Authenticator) Unpack(a *Advert, p []byte, from, to netip.Addr, hops int, now time.Time) (bad, mismatch string) {
	if bad = a.unpack(p, from, to, hops); bad != "" || a.ID != u.conf.ID || a.Version != u.conf.Version || from == u.conf.Local {
		return bad, ""
	}
	end, kind := headerLen+len(a.Addresses)*from.BitLen()/8, byte(authNone)
	if a.Version == V2 {
		end, kind = end+authLen, p[4]
	}
	signed := len(p) == end+trailerLen
	switch {
	case kind > authPassword:
		return "", "uses a type of authentication that skein does not support"
	case kind == authPassword && u.conf.Password == "":
		return "", "sends a password, and this vip has none"
	case signed && u.signer == nil:
		return "", "signs its advertisements, and this vip has no auth_hmac"
	case kind == authNone && u.conf.Password != "":
		return "", "sends no password"
	case kind == authPassword && subtle.ConstantTimeCompare(p[end-authLen:end], u.password[:]) == 0:
		return "", "sends another password"
	case signed:
		return "", u.signer.verify(p, from, now)
	case u.signer != nil && !u.conf.HMAC.AcceptUnsigned:
		return "", "does not sign its advertisements"
	}
	return "", ""
}
