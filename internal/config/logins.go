package config

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"time"
)

// LoginSeparator joins the names of an auth that has several. No name has a blank.
const LoginSeparator = " or "

// LoginNames returns the blocks that the value of a field Auth names. Several are all jwt blocks,
// and a token of any of them admits a client.
func LoginNames(auth string) []string { return strings.Split(auth, LoginSeparator) }

// ForwardAuth is a service that is asked whether a request may pass. It stands where a Userlist can stand, and shares their names.
type ForwardAuth struct {
	Name        string
	URL         string
	CopyHeaders []string // of its answer, that the server is told; nobody else can send them
	Timeout     time.Duration
	Pos         Pos
}

// JWT admits clients with a signed bearer token (RFC 7519). It stands where a Userlist can stand.
type JWT struct {
	Name       string
	Issuer     string
	Audiences  []string // A token names one of them. If there are none, it names none.
	Algorithms []string
	Require    []Pair // A token has each of these claims with this value.

	// The token is in Header, or else in Cookie. Without both, it is in Authorization.
	Header, Cookie string

	// The keys come from JWKSURL, or else are Key: a shared secret, or a public key in PEM.
	JWKSURL string
	CA      string // These authorities, in PEM, sign the URL's certificate; "": the host's.
	Key     string

	Pos Pos
}

// HmacBytes are the least lengths of a shared secret (RFC 7518 3.2).
var HmacBytes = map[string]int{"HS256": 32, "HS384": 48, "HS512": 64}

// Shared reports whether tokens are signed with a shared secret.
func (j *JWT) Shared() bool { return len(j.Algorithms) > 0 && HmacBytes[j.Algorithms[0]] > 0 }

// PublicKey returns the key in Key, or nil if that is no public key or certificate in PEM.
func (j *JWT) PublicKey() crypto.PublicKey {
	block, _ := pem.Decode([]byte(strings.TrimSpace(j.Key)))
	if block == nil {
		return nil
	}
	if key, err := x509.ParsePKIXPublicKey(block.Bytes); err == nil {
		return key
	}
	if key, err := x509.ParsePKCS1PublicKey(block.Bytes); err == nil {
		return key
	}
	if c, err := x509.ParseCertificate(block.Bytes); err == nil {
		return c.PublicKey
	}
	return nil
}

// Userlist is who may log in with a name and a password (basic authentication, RFC 7617).
type Userlist struct {
	Name  string
	Realm string // what browsers show
	Users []User
	Pos   Pos
}

// User is a name with the hash of a password, in a form that htpasswd or crypt(3) writes.
type User struct{ Name, Hash string }

// Userlist returns the userlist of that name, or nil.
func (c *Config) Userlist(name string) *Userlist {
	for _, l := range c.Userlists {
		if l.Name == name {
			return l
		}
	}
	return nil
}

// IsPasswordFile reports whether a userlist of c has its users from that secret. c may be nil, and
// must not be filled.
func IsPasswordFile(c *Config, secret string) bool {
	reference := SecretUse{Name: secret}.String()
	reads := func(l *Userlist) bool { return len(l.Users) == 1 && strings.Contains(l.Users[0].Name, reference) }
	return c != nil && slices.ContainsFunc(c.Userlists, reads)
}
