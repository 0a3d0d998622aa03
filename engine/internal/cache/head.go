package cache

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
)

// AppendHead appends the head of an answer as it is stored: without what belongs to one connection or to one client. A Date is added where there is none.
func AppendHead(dst []byte, p *message.Response, now int64) []byte {
	dst = appendStatus(dst, p)
	for i := range p.Fields {
		if f := &p.Fields[i]; stays(f) {
			dst = appendField(dst, f)
		}
	}
	return appendEnd(dst, p, now)
}

// appendEnd ends a head, with the Date that p lacks.
func appendEnd(dst []byte, p *message.Response, now int64) []byte {
	if p.Header("date") == nil {
		dst = time.Unix(0, now).UTC().AppendFormat(append(dst, "Date: "...), http.TimeFormat)
		dst = append(dst, "\r\n"...)
	}
	return append(dst, "\r\n"...)
}

func appendStatus(dst []byte, p *message.Response) []byte {
	dst = strconv.AppendInt(append(dst, "HTTP/1.1 "...), int64(p.Status), 10)
	return append(append(append(dst, ' '), p.Reason...), "\r\n"...)
}

func appendField(dst []byte, f *message.Field) []byte {
	return append(append(append(append(dst, f.Name...), ": "...), f.Value...), "\r\n"...)
}

// stays says that a field is stored. Cookies are for the client that has got them, and ages grow.
// Trailers are not stored, so they are not announced.
func stays(f *message.Field) bool {
	return !f.Hop && !is(f.Name, "set-cookie") && !is(f.Name, "age") && !is(f.Name, "trailer")
}

// AppendRenewed appends the stored head old with what the server says in p, a 304 (RFC 9111 3.2). What names the body or its form stays.
func AppendRenewed(dst []byte, old, p *message.Response, now int64) []byte {
	news := func(f *message.Field) bool {
		return stays(f) && !is(f.Name, "content-encoding") && !is(f.Name, "content-range") && !is(f.Name, "content-md5") && !is(f.Name, "etag")
	}
	dst = appendStatus(dst, old)
next:
	for i := range old.Fields {
		f := &old.Fields[i]
		for k := range p.Fields {
			if n := &p.Fields[k]; len(n.Name) == len(f.Name) && news(n) && bytes.EqualFold(n.Name, f.Name) {
				continue next
			}
		}
		if !f.Hop && !is(f.Name, "date") { // The age counts from the 304, also if that has no Date.
			dst = appendField(dst, f)
		}
	}
	for i := range p.Fields {
		if f := &p.Fields[i]; news(f) {
			dst = appendField(dst, f)
		}
	}
	return appendEnd(dst, p, now)
}

// AppendQuestion appends a request that asks its server whether an answer with the head old is still good. text is the request as it would go out, asked the
// same.
func AppendQuestion(dst, text []byte, asked Asked, old *message.Response) []byte {
	for i, c := range text {
		if c == '\n' {
			dst = append(dst, text[:i+1]...)
			break
		}
	}
	for i := range asked.Fields {
		if f := &asked.Fields[i]; !conditional(f.Name) {
			dst = appendField(dst, f)
		}
	}
	for _, v := range [...]struct{ says, asks string }{{"etag", "If-None-Match: "}, {"last-modified", "If-Modified-Since: "}} {
		if value := old.Header(v.says); value != nil && validates(old) {
			dst = append(append(append(dst, v.asks...), value...), "\r\n"...)
		}
	}
	return append(dst, "\r\n"...)
}

// conditional says that a request's field depends on what its client has.
func conditional(name []byte) bool {
	return is(name, "if-none-match") || is(name, "if-modified-since") || is(name, "range") || is(name, "if-range")
}
