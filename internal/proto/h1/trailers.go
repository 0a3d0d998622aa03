package h1

import "bytes"

// trailers are the trailer lines of a chunked body that may pass, in canonical form. They are kept until the body has ended: only then is it known
// that they are whole. A nil *trailers takes none.
type trailers struct {
	lines []byte // whole ones, and the one at hand
	at    int    // where that one begins
	value int    // and its value
}

func (t *trailers) add(b byte) {
	if t != nil {
		t.lines = append(t.lines, b)
	}
}

// drop takes back the line at hand.
func (t *trailers) drop() {
	if t != nil {
		t.lines = t.lines[:t.at]
	}
}

// named ends the name of the line at hand.
func (t *trailers) named() {
	if t != nil {
		t.lines = append(t.lines, ": "...)
		t.value = len(t.lines)
	}
}

// end ends the line at hand, and drops it if it may not stand in a trailer.
func (t *trailers) end() {
	if t == nil {
		return
	}
	name, value := t.lines[t.at:t.value-2], trim(t.lines[t.value:])
	if leads(name) {
		t.lines = t.lines[:t.at]
	} else {
		t.lines = append(append(t.lines[:t.value], value...), "\r\n"...)
	}
	t.at = len(t.lines)
}

// FilterTrailers removes the fields that may not stand in a trailer from whole, canonical lines. It works in place.
func FilterTrailers(lines []byte) []byte {
	kept := lines[:0]
	for line := range bytes.Lines(lines) {
		if name, _, _ := bytes.Cut(line, []byte{':'}); !leads(name) {
			kept = append(kept, line...)
		}
	}
	return kept
}

// leads reports whether a field means something only before the body: it frames the message, says for whom it is or who sends it, or how the body
// is to be read (RFC 9110 6.5.1). Whoever merges trailers with the fields of the head must not find it there. "_" counts as "-".
func leads(name []byte) bool {
	if len(name) > 8 && forwarded(name[:8], "content-") || len(name) > 6 && forwarded(name[:6], "proxy-") || len(name) > 12 && forwarded(name[:12], "x-forwarded-") {
		return true
	}
	for _, n := range [...]string{
		"host", "te", "trailer", "transfer-encoding", "connection", "keep-alive", "upgrade", "http2-settings", "expect", "max-forwards", "range",
		"authorization", "cookie", "set-cookie", "www-authenticate", "cache-control", "pragma", "age", "date", "expires", "location", "retry-after",
		"vary", "warning", "via", "forwarded", "x-real-ip", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since", "if-range",
	} {
		if len(n) == len(name) && forwarded(name, n) {
			return true
		}
	}
	return false
}
