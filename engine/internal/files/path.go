package files

import (
	"bytes"
	"net/url"
	"strings"
	"syscall"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// locate finds what a path means: the name of a file below the root, with a slash before it. It is the same that routes go by, so that a route for a path
// is one for the file. It returns false for what is nobody's file.
func (a *Answer) locate(path []byte, dots bool) bool {
	a.plain = append(a.plain[:0], path...) // the scratch must not be what is read
	meant := h1.PlainPath(path, a.name)
	if len(meant) == 0 || meant[0] != '/' {
		return false
	}
	out := a.path[:0]
	for i := 0; i < len(meant); i++ {
		c := meant[i]
		if c == '%' && i+2 < len(meant) {
			if hi, lo := digit(meant[i+1]), digit(meant[i+2]); hi < 16 && lo < 16 {
				c = hi<<4 | lo
				i += 2
			}
		}
		if c == 0 {
			return false
		}
		if c == '.' && !dots && len(out) > 0 && out[len(out)-1] == '/' && !(len(out) == 1 && wellKnown(meant[i:])) {
			return false
		}
		out = append(out, c)
	}
	a.path = out
	return true
}

// keepBackslashes makes the escaped backslashes of a located path a part of the file's name, as in
// the links of a listing. Routes take them for slashes, so they stay slashes beside "..", and if
// the first follows the name of a directory. The path would otherwise lead into another directory
// than the one whose route it has got.
func (a *Answer) keepBackslashes(r *root, cached bool) error {
	path := a.plain // locate has left the path there as it was sent.
	escaped := bytes.IndexByte(path, '%') >= 0 && (bytes.Contains(path, []byte("%5C")) || bytes.Contains(path, []byte("%5c")))
	if !escaped {
		return nil
	}
	name, err := url.PathUnescape(string(path))
	if err != nil || strings.ReplaceAll(name, `\`, "/") != string(a.path) {
		return nil
	}
	before, _, _ := strings.Cut(name, `\`)
	f, err := r.open([]byte(before), cached)
	f.close()
	if err == nil || err == syscall.ENOENT {
		a.path = append(a.path[:0], name...)
		return nil
	}
	if _, kernels := err.(syscall.Errno); kernels { // It is a directory, or may be one.
		return nil
	}
	return err
}

// wellKnown says that a path goes on with the one name with a dot that is for everybody (RFC 8615).
func wellKnown(rest []byte) bool {
	const name = ".well-known"
	return len(rest) >= len(name) && string(rest[:len(name)]) == name && (len(rest) == len(name) || rest[len(name)] == '/')
}

// digit is the value of a hexadecimal digit; 16: it is none.
func digit(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10
	case 'A' <= c && c <= 'F':
		return c - 'A' + 10
	}
	return 16
}

// appendURL writes the name of a file as a path.
func appendURL(dst, name []byte) []byte {
	const hex = "0123456789ABCDEF"
	for _, c := range name {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '/', c == '-', c == '_', c == '.', c == '~',
			c == '!', c == '$', c == '&', c == '\'', c == '(', c == ')', c == '*', c == '+', c == ',', c == ';', c == '=', c == ':', c == '@':
			dst = append(dst, c)
		default:
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		}
	}
	return dst
}
