package h2

import (
	"bytes"
	"net/http"
	"slices"
)

// Respond sends a response whose head is there as the text that all versions share. What belongs to
// a connection of HTTP/1.1 stays behind. It returns the header block, which it writes into scratch.
func (c *Conn) Respond(s *Stream, scratch, text []byte, end bool) []byte {
	status := int(text[9]-'0')*100 + int(text[10]-'0')*10 + int(text[11]-'0') // behind "HTTP/1.1 "
	block := AppendStatus(c.BeginBlock(s, scratch), status)
	block = c.appendLines(s, block, text[bytes.IndexByte(text, '\n')+1:])
	c.Head(s, block, end)
	return block
}

// SendTrailers ends a message with whole lines of fields. It uses scratch as Respond does.
func (c *Conn) SendTrailers(s *Stream, scratch, lines []byte) []byte {
	block := c.appendLines(s, c.BeginBlock(s, scratch), lines)
	c.Head(s, block, true)
	return block
}

// BeginBlock begins a header block in scratch. Each block must begin so, and must be sent on s
// before the next one begins. A smaller table is confirmed even if it is not used (RFC 7541 4.2).
func (c *Conn) BeginBlock(s *Stream, scratch []byte) []byte {
	if s.closed {
		return scratch[:0]
	}
	return c.encoder.begin(scratch[:0])
}

// appendField writes a field of a block for s.
func (c *Conn) appendField(s *Stream, dst, name, value []byte) []byte {
	switch {
	case s.NeverIndexed.Has(name):
		return AppendNeverIndexed(dst, name, value)
	case c.Indexes && !s.closed: // A block that will not be sent must not change the table.
		return c.encoder.appendField(dst, name, value)
	}
	return AppendField(dst, name, value)
}

// appendLines writes whole lines of fields. Their names are put into lower case where they stand.
func (c *Conn) appendLines(s *Stream, dst, lines []byte) []byte {
	for len(lines) > 2 {
		colon := bytes.IndexByte(lines, ':')
		end := colon + bytes.IndexByte(lines[colon:], '\r')
		name, value := lines[:colon], lines[colon+2:end]
		lines = lines[end+2:]
		for i, c := range name {
			if c >= 'A' && c <= 'Z' {
				name[i] = c | 0x20
			}
		}
		if !connects(name) {
			dst = c.appendField(s, dst, name, value)
		}
	}
	return dst
}

// connects says that a field is about the connection, which is another one here (RFC 9113 8.2.2).
func connects(name []byte) bool {
	switch string(name) {
	case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade":
		return true
	}
	return false
}

// response finds out whether the block is the head of a response.
func (b *Block) response() bool {
	b.asked = asked{Length: -1}
	if len(b.Fields) == 0 || string(b.Fields[0].Name) != ":status" || len(b.Fields[0].Value) != 3 {
		return false
	}
	b.fields = 1
	for _, d := range b.Fields[0].Value {
		if d -= '0'; d > 9 {
			return false
		}
		b.status = 10*b.status + int(d)
	}
	return b.status >= 100 && b.status != 101 && b.plain(1)
}

// AppendResponseText writes the response as the text that all versions share: that of HTTP/1.1. end says that no body follows, and head that the request was HEAD.
func (b *Block) AppendResponseText(dst []byte, end, head bool) []byte {
	dst = append(append(append(dst, "HTTP/1.1 "...), b.Fields[0].Value...), ' ')
	dst = append(append(dst, http.StatusText(b.status)...), "\r\n"...) // Old clients need the phrase.
	chunked := !end && !head && b.status >= 200 && (b.Length < 0 || b.expectsTrailers())
	length := false
	for _, f := range b.Fields[1:] {
		if string(f.Name) == "content-length" {
			if length || chunked {
				continue
			}
			length = true
		}
		dst = appendNamed(dst, f.Name, f.Value)
	}
	if chunked {
		dst = append(dst, "Transfer-Encoding: chunked\r\n"...)
	} else if b.Length < 0 && !head && b.allowsBody() {
		dst = append(dst, "Content-Length: 0\r\n"...)
	}
	return append(dst, "\r\n"...)
}

func (b *Block) allowsBody() bool { return b.status >= 200 && b.status != 204 && b.status != 304 }

// expectsTrailers reports whether a response that goes on after its head has announced trailers, or
// has nothing else left to send. In HTTP/1.1 they need chunks in place of a length.
func (b *Block) expectsTrailers() bool {
	announces := func(f Field) bool { return string(f.Name) == "trailer" }
	return b.allowsBody() && (b.Length == 0 || slices.ContainsFunc(b.Fields, announces))
}

// Request is Respond for a request, whose text is in origin form, with Host first.
func (c *Conn) Request(s *Stream, scratch, text []byte, scheme string, end bool) []byte {
	dst := c.BeginBlock(s, scratch)
	method, rest, _ := bytes.Cut(text, []byte{' '})
	path, rest, _ := bytes.Cut(rest, []byte{' '})
	_, rest, _ = bytes.Cut(rest, []byte{'\n'})
	host, rest, _ := bytes.Cut(rest, []byte{'\r'})
	switch string(method) {
	case "GET":
		dst = append(dst, 0x80|2)
	case "POST":
		dst = append(dst, 0x80|3)
	default:
		dst = AppendField(dst, []byte(":method"), method)
	}
	if scheme == "https" {
		dst = append(dst, 0x80|7)
	} else {
		dst = append(dst, 0x80|6)
	}
	dst = c.appendField(s, dst, []byte(":authority"), host[len("Host: "):])
	dst = c.appendField(s, dst, []byte(":path"), path)
	dst = AppendField(dst, "te", "trailers") // they are passed on, and servers of gRPC want to hear it
	dst = c.appendLines(s, dst, rest[1:])
	c.Head(s, dst, end)
	return dst
}
