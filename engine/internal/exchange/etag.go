package exchange

import (
	"bytes"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
)

// A compressed response is another representation, so it needs another strong ETag (RFC 9110
// 8.8.3): "v1" becomes "v1~gzip". A weak one would never match in If-Match. The suffix is removed
// from requests, so that servers see only their own tags.

// appendCodedTag appends the tag of a representation in coding c. Weak tags stay as they are.
func appendCodedTag(dst, tag []byte, c coding.Coding) []byte {
	if len(tag) < 2 || tag[0] != '"' || tag[len(tag)-1] != '"' {
		return append(dst, tag...)
	}
	return append(append(append(append(dst, tag[:len(tag)-1]...), '~'), c.Name()...), '"')
}

var codedSuffixes = [...]struct {
	coding coding.Coding
	text   []byte
}{{coding.Gzip, []byte(`~gzip"`)}, {coding.Brotli, []byte(`~br"`)}, {coding.Zstd, []byte(`~zstd"`)}}

// restoreTags removes the suffixes from the conditions of q. It notes in which coding the client
// has the response.
//
// A cache may validate a copy that its present client cannot decode (RFC 9111 4.3.1). Such a tag
// keeps its suffix, so it matches nothing, and the client gets a response that it can use. The
// conditions of a write concern the resource, whatever its coding.
func (c *compressor) restoreTags(q *message.Request) {
	room := c.x.g.texts.tags[:0]
	for i := range q.Fields {
		f := &q.Fields[i]
		if len(f.Name) < 2 || f.Name[0]|0x20 != 'i' || !f.Is("if-none-match") && !f.Is("if-match") && !f.Is("if") {
			continue
		}
		c.tagged = c.tagged || f.Is("if-none-match")
		validates := f.Is("if-none-match") && (string(q.Method) == "GET" || string(q.Method) == "HEAD")
		for _, s := range codedSuffixes {
			if !bytes.Contains(f.Value, s.text) || validates && !coding.ParseAccept(q.Header("accept-encoding")).Takes(s.coding) {
				continue
			}
			from := len(room)
			for part := range bytes.SplitSeq(f.Value, s.text) {
				room = append(append(room, part...), '"')
			}
			room = room[:len(room)-1]
			q.ReplaceAt(i, room[from:])
			c.hasCoding = s.coding
		}
	}
	c.x.g.texts.tags = room
}

// describeUnchanged gives a 304 the Vary and the ETag that a 200 would have (RFC 9110 15.4.5).
// compressible reports whether that would be compressed, as far as the 304 shows it.
func (c *compressor) describeUnchanged(p *message.Response, compressible bool) {
	held := c.hasCoding
	switch known := p.Header("content-type") != nil; {
	case held != coding.Identity:
	case known && !compressible:
		return
	case known && !c.tagged:
		held = c.accepted
	case c.tagged && c.accepted != coding.Identity && !known && !bytes.HasPrefix(p.Header("etag"), []byte("W/")):
		return // The client accepts a coding, and has got the response without one.
	}
	addVary(p)
	if held != coding.Identity {
		p.Length = -1
		c.codeTag(p, held)
	}
}

func (c *compressor) codeTag(p *message.Response, held coding.Coding) {
	if tag := p.Header("etag"); tag != nil {
		c.tag = appendCodedTag(c.tag[:0], tag, held)
		p.Replace("etag", c.tag)
	}
}
