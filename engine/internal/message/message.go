// Package message is the one form in which requests and responses pass between the two sides of an exchange, whatever version of HTTP each speaks:
// method, authority, path, query, status, fields, and whether a body of known, unknown or no length follows.
//
// The types stand in internal/proto/h1, and so do the checks: whatever comes in is read by its parser, or made here of parts that
// are known to be right. It knows no connection.
package message

import (
	"bytes"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// What a message is made of.
type (
	Request  = h1.Request
	Response = h1.Response
	Head     = h1.Head // of either
	Field    = h1.Field
	Body     = h1.Body
	Edits    = h1.Edits
	ToServer = h1.ToServer
	Error    = h1.Error // why a message was refused
)

// Whether a body follows.
const (
	NoBody  = h1.NoBody
	Known   = h1.Length
	Unknown = h1.Chunked // the sender says where it ends
)

// MaxHead bounds the head of a message from either side, DefaultHead that of a request unless the operator says otherwise.
const (
	MaxHead     = h1.MaxServerHead
	DefaultHead = h1.DefaultHead
)

// What can be wrong with a message that is made here; OK: nothing.
const (
	OK           = h1.OK
	HeadTooLarge = h1.HeadTooLarge
)

// Answer makes p the head of a response with a body of that length; head says that the request was HEAD. Fields are added behind it. What p had for
// a reason and for fields is used again, so that nothing is allocated.
func Answer(p *Response, status int, reason string, length int64, head bool) {
	old, fields := p.Reason, p.Fields
	*p = Response{Status: status, Reason: append(old[:0], reason...)}
	p.Fields, p.Length, p.KeepAlive = fields[:0], length, true
	if !head {
		p.Body = Known
	}
}

// Bodiless says that nothing follows the head of p.
func Bodiless(p *Response) bool { return p.Body == NoBody || p.Body == Known && p.Length == 0 }

// Add adds a field, of whose name and value the caller knows that they are well-formed.
func Add(p *Response, name, value []byte) {
	p.Fields = append(p.Fields, Field{Name: name, Value: value})
}

// Drop takes a field away, by its name in lower case.
func Drop(p *Response, name string) {
	for i := range p.Fields {
		if f := &p.Fields[i]; len(f.Name) == len(name) && bytes.EqualFold(f.Name, []byte(name)) {
			f.Hop = true
		}
	}
}

// AppendChunk and AppendLastChunk write the pieces of a body of unknown length as text.
func AppendChunk(dst, data []byte) []byte         { return h1.AppendChunk(dst, data) }
func AppendLastChunk(dst, trailers []byte) []byte { return h1.AppendLastChunk(dst, trailers) }

// AppendData appends the data of a body of unknown length that is there as text, as far as it goes.
func AppendData(dst, text []byte) []byte {
	for c := (h1.Chunks{}); len(text) > 0; {
		data, n, e := c.Next(text)
		if e != h1.OK || n == 0 {
			break // they were made here
		}
		dst, text = append(dst, data...), text[n:]
	}
	return dst
}

// Any is the limits for a head that has passed others already.
func Any(text []byte) h1.Limits { return h1.Limits{Head: len(text) + 1, Fields: len(text)} }

// Safe reports whether a request changes nothing (RFC 9110 9.2.1).
func Safe(method []byte) bool {
	switch string(method) {
	case "GET", "HEAD", "OPTIONS", "TRACE", "QUERY", "SEARCH", "REPORT", "PROPFIND":
		return true
	}
	return false
}

// Idempotent reports whether a request may be sent twice to the same effect.
func Idempotent(method []byte) bool { return h1.Idempotent(method) }
