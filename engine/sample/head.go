package sample

import (
	"bytes"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// Hidden stands for a value that the sample does not keep.
const Hidden = "~hidden~"

const (
	maxHead  = 4 << 10 // A longer head is not kept at all.
	maxPlain = 12      // A longer value could be a token, unless its header is known.
	maxName  = 40
)

// openHeaders have values that are no credentials, however long they are.
var openHeaders = [...]string{
	"accept", "accept-encoding", "accept-language", "connection", "content-length", "content-type",
	"origin", "transfer-encoding", "upgrade", "user-agent", "x-forwarded-for", "x-forwarded-host",
}

// secretWords are parts of names whose values are never kept, however short they are.
var secretWords = [...]string{
	"auth", "code", "cookie", "credential", "csrf", "jwt", "key", "otp", "pass", "pin", "pwd",
	"secret", "sess", "sid", "sig", "token", "xsrf",
}

// appendHead appends q without its credentials. It appends nothing if that takes too much room.
func appendHead(dst []byte, q *h1.Request, withheld []h1.Field) []byte {
	from := len(dst)
	fits := func(parts ...[]byte) bool {
		n := len(dst) - from
		for _, p := range parts {
			n += len(p)
		}
		return n < maxHead
	}
	if !fits(q.Method, q.Path, q.Authority) {
		return dst
	}
	dst = append(append(append(dst, q.Method...), ' '), q.Path...)
	if q.Query != nil {
		mark := byte('?')
		for pair := range bytes.SplitSeq(q.Query, []byte{'&'}) {
			dst, mark = appendParameter(append(dst, mark), pair), '&'
			if !fits(q.Authority) {
				return dst[:from]
			}
		}
	}
	if q.Host == nil {
		dst = append(dst, " HTTP/1.0\r\n"...)
	} else {
		dst = append(append(append(dst, " HTTP/1.1\r\nHost: "...), q.Authority...), "\r\n"...)
	}
	for list, fields := range [...][]h1.Field{q.Fields, withheld} {
		for i := range fields {
			f := &fields[i]
			value := f.Value
			if list == 1 || !isOpen(f) {
				value = hidden
			}
			if !fits(f.Name, value) {
				return dst[:from]
			}
			if !f.Is("host") {
				dst = append(append(append(append(dst, f.Name...), ": "...), value...), "\r\n"...)
			}
		}
	}
	return append(dst, "\r\n"...)
}

var hidden = []byte(Hidden)

// appendParameter appends one parameter of a query. If even its name is not kept, both are Hidden.
func appendParameter(dst, pair []byte) []byte {
	name, value, hasValue := bytes.Cut(pair, []byte{'='})
	switch {
	case len(name) > maxName, !hasValue && len(name) > maxPlain, bytes.IndexByte(pair, ';') >= 0:
		return append(dst, Hidden+"="+Hidden...)
	case len(value) > maxPlain, hasValue && isSecret(name):
		return append(append(append(dst, name...), '='), Hidden...)
	}
	return append(dst, pair...)
}

func isOpen(f *h1.Field) bool {
	for _, name := range openHeaders {
		if f.Is(name) {
			return true
		}
	}
	return (len(f.Value) <= maxPlain || isAddress(f.Value)) && !isSecret(f.Name)
}

// isAddress reports whether a value looks like an IP address, as a proxy may name its client.
func isAddress(value []byte) bool {
	return len(value) <= 64 && bytes.ContainsAny(value, ".:") && len(bytes.Trim(value, "0123456789abcdefABCDEF.:[], ")) == 0
}

func isSecret(name []byte) bool {
	var room [maxName]byte
	if len(name) > len(room) || bytes.IndexByte(name, '%') >= 0 {
		return true
	}
	lower := room[:len(name)]
	for i, c := range name {
		lower[i] = c | 0x20
	}
	for _, word := range secretWords {
		if bytes.Contains(lower, []byte(word)) {
			return true
		}
	}
	return false
}
