package conform

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// legal reads what a client sends as RFC 9112 has it, with no leniency but what the RFC grants, and returns the echoes of its
// requests up to the first that is none. It is a second opinion, independent of any proxy: what reaches an origin is among them, in
// this order, or something was read into the bytes that is not there.
func legal(sent string) (echoes []string) {
	r := bufio.NewReader(strings.NewReader(sent))
	for {
		for b, _ := r.Peek(2); string(b) == "\r\n" || len(b) > 0 && b[0] == '\n'; b, _ = r.Peek(2) { // RFC 9112 2.2: at least one empty line is ignored
			r.Discard(1 + strings.Index(string(b), "\n"))
		}
		m, n, err := readLegalHead(r)
		if err != nil {
			return echoes
		}
		if n == -1 {
			m.Body, err = readLegalChunks(r)
		} else {
			m.Body, err = readBody(r, n, &m.Trailers)
		}
		if err != nil {
			return echoes
		}
		p := strings.Split(m.Start, " ")
		rest, _ := splitTarget(p[1])
		m.Start = p[0] + " " + rest + " " + p[2]
		echoes = append(echoes, echoed(m))
		if m.ends() {
			return echoes
		}
	}
}

// A higher minor version is read as 1.1 (RFC 9110 2.5), and an absolute target's authority replaces Host (RFC 9112 3.2.2): both are
// for the proxy to make canonical.
var (
	minor     = regexp.MustCompile(`^(\S+ \S+ HTTP/1\.)[1-9]\r\n`)
	authority = regexp.MustCompile(`^(\S+ )(?i:http://)([^/?\s]+)(\S* HTTP/1\.)`)
	hostLine  = regexp.MustCompile(`(?i)\nhost:[^\n]*\n`)
)

// readLegalHead is readRequestHead for what a client may send.
func readLegalHead(r *bufio.Reader) (*message, int64, error) {
	var b strings.Builder
	for b.Len() < maxLine && !strings.HasSuffix(b.String(), "\r\n\r\n") {
		c, err := r.ReadByte()
		if err != nil {
			return nil, 0, unexpected(err)
		}
		if b.WriteByte(c); strings.HasSuffix(b.String(), "\n\n") && !strings.Contains(b.String(), "\r") {
			break // RFC 9112 2.2: LF alone may end lines. To who wants CR LF this is no head at all
		}
	}
	head := b.String()
	if !strings.Contains(head, "\r") {
		head = strings.ReplaceAll(head, "\n", "\r\n")
	}
	text := minor.ReplaceAllString(tidy(head), "${1}1\r\n")
	if a := authority.FindStringSubmatch(text); a != nil && canonicalHost(a[2]) && len(hostLine.FindAllString(text, 2)) == 1 {
		text = hostLine.ReplaceAllString(text, "\nHost: "+strings.ReplaceAll(a[2], "$", "$$")+"\r\n")
	}
	return readRequestHead(bufio.NewReader(strings.NewReader(text)))
}

// What a proxy may mend in a head: a fold that hides no field (RFC 9112 5.2), one length said twice (6.3), control characters (RFC 9110 5.5), an empty
// Host (RFC 9112 3.3), octets that ought to be encoded (RFC 3986 2.1).
var (
	fold    = regexp.MustCompile(`(\r\n[^\s:]+:[^\r\n]*)\r\n[ \t]+([^\r\n]*[^\s][^\r\n]*)`)
	named   = regexp.MustCompile(`^[!#$%&'*+\-.^_|~0-9A-Za-z` + "`" + `]+[ \t]*:`)
	framing = regexp.MustCompile(`(?i)^\r\n(content-length|transfer-encoding|host):`)
	length  = regexp.MustCompile(`(?i)\r\ncontent-length:([^\r\n]*)`)
	value   = regexp.MustCompile(`\r\n[^\s:]+:[^\r\n]*`)
	nobody  = regexp.MustCompile(`(?i)\nhost:[ \t]*\r\n`)
)

func tidy(head string) string {
	head = nobody.ReplaceAllString(head, "\nHost: its-address\r\n")
	if method, rest, ok := strings.Cut(head, " /"); ok && !strings.ContainsAny(method, " \r\n") {
		target, rest, _ := strings.Cut(rest, "\r\n")
		var b strings.Builder
		for i := range len(target) {
			if target[i] < 0x80 {
				b.WriteByte(target[i])
			} else {
				fmt.Fprintf(&b, "%%%02X", target[i])
			}
		}
		head = method + " /" + b.String() + "\r\n" + rest
	}
	for range strings.Count(head, "\n") {
		head = fold.ReplaceAllStringFunc(head, func(s string) string {
			if m := fold.FindStringSubmatch(s); !framing.MatchString(m[1]) && !named.MatchString(m[2]) {
				return m[1] + " " + m[2]
			}
			return s
		})
	}
	said := ""
	head = length.ReplaceAllStringFunc(head, func(s string) string {
		var all []string
		for v := range strings.SplitSeq(length.FindStringSubmatch(s)[1], ",") {
			all = append(all, strings.Trim(v, " \t"))
		}
		one := slices.Compact(all)
		switch {
		case len(one) != 1 || said != "" && one[0] != said:
			return s
		case said != "":
			return ""
		}
		said = one[0]
		return "\r\nContent-Length: " + said
	})
	return value.ReplaceAllStringFunc(head, func(s string) string {
		if framing.MatchString(s) {
			return s
		}
		b := []byte(s)
		for i, c := range b[2:] {
			if c > 0 && c < ' ' && c != '\t' || c == 0x7f {
				b[2+i] = ' '
			}
		}
		return string(b)
	})
}

// readLegalChunks takes extensions and trailers too, which a proxy takes off.
func readLegalChunks(r *bufio.Reader) (string, error) {
	var b strings.Builder
	for {
		l, err := readLine(r)
		if err != nil {
			return "", unexpected(err)
		}
		size, extension, _ := strings.Cut(l, ";")
		size = strings.TrimRight(size, " \t") // BWS
		n, err := strconv.ParseUint(size, 16, 63)
		if err != nil || strings.Trim(size, "0123456789abcdefABCDEF") != "" || controls(extension) {
			return "", bad("the chunk size %q", clip(l))
		}
		if n == 0 {
			_, err := readFields(r)
			return b.String(), err
		}
		if _, err := io.CopyN(&b, r, int64(n)); err != nil {
			return "", unexpected(err)
		}
		if l, err = readLine(r); err != nil || l != "" {
			return "", bad("chunk data that is longer than its size: %q", clip(l))
		}
	}
}

// within reports whether all of some stand in all, in the same order.
func within(some, all []string) bool {
	for _, s := range some {
		i := slices.Index(all, s)
		if i < 0 {
			return false
		}
		all = all[i+1:]
	}
	return true
}
