package plan

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/skeinlb/skein/engine/internal/auth"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// This file builds the question to a forward_auth service and judges its answer, both for the loops
// and for net/http.

// describeRequest are the headers in which the service finds the request. A client cannot set them,
// in any spelling.
var describeRequest = Vouched{"x-forwarded-method", "x-forwarded-uri", "x-original-method", "x-original-uri", "x-original-url"}

// appendQuestion appends the header lines of the question about r, except Host. They include the
// withheld ones, which the service may verify.
func appendQuestion(out []byte, r *auth.Request) []byte {
	q, hasAgent := r.Head, false
	for _, fields := range [...][]h1.Field{q.Fields, r.Withheld} {
		for i := range fields {
			f := &fields[i]
			replaced := f.Is("x-forwarded-proto") || f.Is("x-forwarded-host") || f.Is("x-forwarded-for") || describeRequest.has(f)
			if f.Hop || f.Claim || replaced || f.Is("trailer") {
				continue
			}
			if f.Is("user-agent") {
				if hasAgent { // net/http sends only the first one.
					continue
				}
				hasAgent = true
			}
			out = auth.AppendField(out, f.Name, f.Value)
		}
	}
	if !hasAgent { // Some services refuse a request without one.
		out = append(out, "User-Agent: Go-http-client/1.1\r\n"...)
	}
	out = r.Client.AppendTo(append(out, "X-Forwarded-For: "...))
	out = append(append(out, "\r\nX-Forwarded-Host: "...), q.Authority...)
	out = append(append(out, "\r\nX-Forwarded-Method: "...), q.Method...)
	out = append(append(out, "\r\nX-Forwarded-Proto: "...), r.Scheme...)
	out = appendPathAndQuery(append(out, "\r\nX-Forwarded-Uri: "...), q)
	out = append(append(out, "\r\nX-Original-Method: "...), q.Method...)
	out = appendPathAndQuery(append(out, "\r\nX-Original-Uri: "...), q)
	out = append(append(out, "\r\nX-Original-Url: "...), r.Scheme...)
	out = appendPathAndQuery(append(append(out, "://"...), q.Authority...), q)
	return append(out, "\r\n"...)
}

func appendPathAndQuery(out []byte, q *h1.Request) []byte {
	out = append(out, q.Path...)
	if q.Query != nil {
		out = append(append(out, '?'), q.Query...)
	}
	return out
}

// permission judges a whole answer. The lines of the result are in the answer's scratch.
func (f *ForwardAuth) permission(answer *auth.Answer) (p Permission, err error) {
	lines := answer.Scratch[:0]
	for name, value := range answer.Fields() {
		if string(name) == "Set-Cookie" {
			p.cookies = append(p.cookies, bytes.Clone(value))
		}
		if !answer.Admits() && string(name) != "Date" {
			lines = auth.AppendField(lines, name, value)
		}
	}
	if !answer.Admits() {
		p.Reply, err = newReply(answer.Status, string(lines), "", string(answer.Body), nil)
		return p, err
	}
	for _, copied := range f.CopyHeaders {
		for name, value := range answer.Fields() {
			if len(name) == len(copied) && strings.EqualFold(string(name), copied) {
				lines = append(appendCopied(append(append(lines, copied...), ": "...), value), "\r\n"...)
			}
		}
	}
	p.Lines, answer.Scratch = lines, lines
	return p, nil
}

// appendCopied appends a value of the service with a blank at either end escaped. HTTP/2 delivers
// such a blank, and a server that trims it would take the user "admin " for admin.
func appendCopied(dst, value []byte) []byte {
	for i, c := range value {
		switch atEdge := i == 0 || i == len(value)-1; {
		case atEdge && c == ' ':
			dst = append(dst, "%20"...)
		case atEdge && c == '\t':
			dst = append(dst, "%09"...)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// result returns the decision of the login. p is nil if the service was not asked.
func (p *Permission) result(err error) auth.Result {
	switch {
	case p == nil || err != nil:
		return auth.Result{Status: http.StatusServiceUnavailable}
	case p.Reply != nil:
		r := p.Reply
		challenge := r.Head(false).Header("www-authenticate")
		return auth.Result{Status: r.Status, Response: r, Body: r.Body, Challenge: challenge, Cookies: p.cookies}
	}
	return auth.Result{ToServer: p.Lines, Cookies: p.cookies}
}
