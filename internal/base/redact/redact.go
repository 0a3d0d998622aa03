// Package redact finds the credentials that have a known form, and takes them out of a text: tokens
// of users, join tokens, session cookies and private keys.
//
// People paste them into the wrong argument. So every text that leaves a process for a log, an
// event or a problem report passes through Text, whatever field it came from.
package redact

import (
	"encoding/base64"
	"encoding/hex"
	"regexp"
	"strings"
)

// Withheld takes the place of a credential.
const Withheld = "(withheld)"

// A credential is still found when it was cut short, put in lower case, or escaped for a URL.
var (
	userToken = regexp.MustCompile(`(?i)(skein_([a-z0-9._-]+)\.([0-9a-f]{16})\.)[a-z2-7]+`)
	others    = regexp.MustCompile(`(?i)skein1\.[a-z0-9_-]{20,}` +
		`|AGE-SECRET-KEY-1[a-z0-9]+` +
		// A key without its last line ends with the first character that PEM does not have.
		`|-----BEGIN[a-z0-9 +%]*PRIVATE(?: |\+|%20)KEY-----(?:(?s:.*?)-----END[a-z0-9 +%]*-----|(?:[a-z0-9+/=%\s]|\\[nr])*)`)

	// These have no prefix: the secret of a user's token alone, and the signature of a session.
	bareSecret = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
	session    = regexp.MustCompile(`(:\d{10}:)[A-Za-z0-9_-]{43}`)
)

// Text returns s without credentials. The user and the ID of a token stay: they are no secret, and
// tell the reader which token to revoke.
func Text(s string) string {
	if mayHaveUserToken(s) {
		s = userToken.ReplaceAllString(s, "${1}"+Withheld)
	}
	if mayHaveOthers(s) {
		s = others.ReplaceAllLiteralString(s, Withheld)
	}
	if mayHaveBareSecret(s) {
		s = bareSecret.ReplaceAllLiteralString(s, Withheld)
	}
	if session.MatchString(s) { // It begins with a literal, so it is fast. A replacement would copy s.
		s = session.ReplaceAllString(s, "${1}"+Withheld)
	}
	return s
}

// Contains reports whether s has something that can only be a token or a private key.
func Contains(s string) bool {
	return mayHaveUserToken(s) && userToken.MatchString(s) || mayHaveOthers(s) && others.MatchString(s)
}

// UserToken returns the user and the ID of the first token of a user in s.
func UserToken(s string) (user, id string, ok bool) {
	m := userToken.FindStringSubmatch(s)
	if m == nil {
		return "", "", false
	}
	return m[2], m[3], true
}

// JoinToken returns the ID of the join token that s is, also if its end is cut off.
func JoinToken(s string) (id string, ok bool) {
	const idBytes, encoded = 8, 12 // Twelve characters of base64 have the first nine bytes.
	body, ok := strings.CutPrefix(strings.TrimSpace(s), "skein1.")
	if !ok || len(body) < encoded {
		return "", false
	}
	b, err := base64.RawURLEncoding.DecodeString(body[:encoded])
	if err != nil || len(b) < idBytes {
		return "", false
	}
	return hex.EncodeToString(b[:idBytes]), true
}

// The following functions spare most texts the expressions, which are much slower. Each tests for
// something that every match of one expression has.

// mayHaveUserToken looks for the ID, because the name of every metric has the prefix too.
func mayHaveUserToken(s string) bool {
	return hasRun(s, 16, func(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' || 'A' <= c && c <= 'F' }) &&
		strings.Contains(strings.ToLower(s), "skein_")
}

func mayHaveOthers(s string) bool {
	s = strings.ToLower(s)
	return strings.Contains(s, "skein1.") || strings.Contains(s, "-----begin") || strings.Contains(s, "age-secret-key-")
}

func mayHaveBareSecret(s string) bool {
	return hasRun(s, 26, func(c byte) bool { return 'A' <= c && c <= 'Z' || '2' <= c && c <= '7' })
}

// hasRun reports whether s has n bytes in a row that belong to a class.
func hasRun(s string, n int, belongs func(byte) bool) bool {
	run := 0
	for _, c := range []byte(s) {
		run++
		if !belongs(c) {
			run = 0
		} else if run == n {
			return true
		}
	}
	return false
}
