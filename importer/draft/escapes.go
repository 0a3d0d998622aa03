package draft

import (
	"fmt"
	"regexp"
	"strings"
)

// nginx and url_dec compare the decoded path. In skein's resolved path, some bytes stay escaped.

func staysEscaped(c byte) bool { return c <= ' ' || c > '~' || c == '%' || c == '?' || c == '#' }

// EscapedPath writes a decoded path as skein compares it.
func EscapedPath(path string) string {
	var out strings.Builder
	for _, c := range []byte(path) {
		if staysEscaped(c) {
			fmt.Fprintf(&out, "%%%02X", c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}

// atom matches a class, an escape, or a character that may stay escaped. A class that excludes
// characters matches the "%" of their escapes as it is.
var atom = regexp.MustCompile(`\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]|\\x[0-9a-fA-F]{2}|\\.|[ %#]|[^\x00-\x7f]`)

// EscapedExpression turns an expression on the decoded path into one on skein's path.
func EscapedExpression(expr string) string {
	return atom.ReplaceAllStringFunc(expr, func(a string) string {
		re, err := regexp.Compile("^" + a + "$")
		switch {
		case a[0] > '~':
			return "(?:" + EscapedPath(a) + ")"
		case err != nil, strings.HasPrefix(a, "[^"), re.MatchString("\U0010FFFF"):
			return a
		}
		var all, high []string
		for c := range rune(0x80) {
			if c > 0 && staysEscaped(byte(c)) && re.MatchString(string(c)) {
				all = append(all, EscapedPath(string(c)))
			}
			if re.MatchString(string(c + 0x80)) {
				high = append(high, fmt.Sprintf("%%%02X", c+0x80))
			}
		}
		if len(high) == 0x80 || strings.ContainsFunc(a, func(r rune) bool { return r > '~' }) {
			high = []string{"%[89A-F]."}
		}
		if all = append(all, high...); all == nil {
			return a
		}
		if a[0] == '[' {
			all = append(all, a)
		}
		return "(?:" + strings.Join(all, "|") + ")"
	})
}
