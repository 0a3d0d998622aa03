package h1

import (
	"bytes"
	"slices"
)

// parseFields reads the field section of h.src from i on and sets N when it is complete. q is nil for a
// response.
func (h *Head) parseFields(i int, lim Limits, q *Request) Error {
	b := h.src
	for {
		if i >= len(b) {
			return h.incomplete(lim)
		}
		c := b[i]
		if c == '\r' {
			if i+1 >= len(b) {
				return h.incomplete(lim)
			}
			if b[i+1] != '\n' {
				return BareCR
			}
			if i+2 > lim.Head {
				return HeadTooLarge
			}
			h.N = i + 2
			return OK
		}
		j := tokenEnd(b, i)
		if j >= len(b) {
			return h.incomplete(lim)
		}
		colon := j
		if b[j] != ':' || j == i {
			var e Error
			if colon, e = badName(b, i, j, q == nil); e != OK {
				return e
			}
			if colon == 0 {
				return h.incomplete(lim)
			}
		}
		// The first control character must be the line's end, so one pass finds it and checks the value.
		cr := nextControl(b, colon)
		lf := cr + 1
		if lf >= len(b) || b[cr] != '\r' || b[lf] != '\n' || len(h.Fields) >= lim.Fields {
			return h.badLine(b[colon:], lim)
		}
		value := b[colon+1 : cr]
		f := h.field() // filled in where it stays
		f.Name, f.Value, f.Hop, f.Claim = b[i:j], trim(value), false, false
		f.start, f.end = 0, 0
		if len(value) == len(f.Value)+1 && value[0] == ' ' && colon == j {
			f.start, f.end = uint32(i), uint32(lf+1)
		}
		if e := h.known(f, q); e != OK {
			return e
		}
		i = lf + 1
	}
}

// badLine is the verdict on a field line that parseFields cannot take. rest begins with its colon.
func (h *Head) badLine(rest []byte, lim Limits) Error {
	switch lf := bytes.IndexByte(rest, '\n'); {
	case lf < 0:
		return h.incomplete(lim)
	case rest[lf-1] != '\r':
		return BareLF
	case len(h.Fields) >= lim.Fields:
		return TooManyFields
	case bytes.IndexByte(rest[:lf-1], '\r') >= 0:
		return BareCR
	}
	return BadFieldValue
}

// field returns a place at the end of Fields, with whatever was there before.
func (h *Head) field() *Field {
	n := len(h.Fields)
	if n == cap(h.Fields) {
		h.Fields = append(h.Fields, Field{})
	} else {
		h.Fields = h.Fields[:n+1]
	}
	return &h.Fields[n]
}

// incomplete is the verdict on a head that has not ended yet.
func (h *Head) incomplete(lim Limits) Error {
	if len(h.src) >= lim.Head {
		return HeadTooLarge
	}
	return OK
}

// badName says what is wrong with the field name b[i:j]. White space before the colon is removed from a response (RFC 9112
// 5.1) and refused in a request. It returns the colon's place, or 0 when more bytes are needed to tell.
func badName(b []byte, i, j int, response bool) (int, Error) {
	switch c := b[j]; {
	case j == i && (c == ' ' || c == '\t'):
		return 0, FoldedField
	case c == '\n':
		return 0, BareLF
	case j == i || c != ' ' && c != '\t':
		return 0, BadFieldName
	}
	for j < len(b) && (b[j] == ' ' || b[j] == '\t') {
		j++
	}
	switch {
	case j == len(b):
		return 0, OK
	case b[j] != ':':
		return 0, BadFieldName
	case !response:
		return 0, SpaceBeforeColon
	}
	return j, OK
}

// known handles the fields that this package understands. They are told apart by length first: most names end there. q is nil
// for a response.
func (h *Head) known(f *Field, q *Request) Error {
	switch n := f.Name; len(n) {
	case 2:
		f.Hop = equalFold(n, "te")
	case 4:
		if equalFold(n, "date") {
			h.hasDate = true
		} else if q != nil && equalFold(n, "host") {
			f.Hop = true
			return q.host(f.Value)
		}
	case 6:
		if q != nil && equalFold(n, "expect") {
			f.Hop = true
			return q.expect(f)
		}
	case 7:
		if equalFold(n, "upgrade") {
			f.Hop = true
			if !protocols(f.Value) { // it offers nothing that could be taken
				return OK
			}
			if h.upgradeTo == nil {
				h.upgradeTo = f.Value
			} else { // several lines are one list
				h.upgradeTo = append(append(slices.Clip(h.upgradeTo), ", "...), f.Value...)
			}
		}
	case 9:
		f.Claim = q != nil && (equalFold(n, "forwarded") || forwarded(n, "x-real-ip"))
	case 10:
		if equalFold(n, "connection") {
			f.Hop = true
			return h.connection(f.Value)
		}
		if equalFold(n, "keep-alive") {
			f.Hop = true
			h.Idle = idleTimeout(f.Value)
		}
	case 12:
		if q != nil && equalFold(n, "max-forwards") && q.limited() {
			f.Hop = true
			m := decimal(f.Value)
			if m < 0 || q.MaxForwards >= 0 {
				return BadMaxForwards
			}
			q.MaxForwards = m
		}
	case 13:
		if q != nil && equalFold(n, "authorization") {
			h.Bound = h.Bound || ofConnection(f.Value)
		}
	case 14:
		if equalFold(n, "content-length") {
			f.Hop = true
			l := decimal(f.Value)
			if l < 0 {
				return BadContentLength
			}
			if h.length {
				return DuplicateContentLength
			}
			h.length, h.Length = true, l
		} else {
			f.Hop = equalFold(n, "http2-settings")
		}
	case 15:
		f.Hop = q != nil && forwarded(n, "x-forwarded-for")
	case 16:
		f.Hop = equalFold(n, "proxy-connection")
		if q == nil && equalFold(n, "www-authenticate") {
			h.Bound = h.Bound || ofConnection(f.Value)
		}
		f.Claim = q != nil && (forwarded(n, "x-forwarded-host") || forwarded(n, "x-forwarded-port"))
	case 17:
		if equalFold(n, "transfer-encoding") {
			f.Hop = true
			if h.coding || len(f.Value) == 0 {
				return BadTransferEncoding
			}
			if !equalFold(f.Value, "chunked") {
				if bytes.IndexByte(f.Value, ',') >= 0 && repeatsChunked(f.Value) {
					return BadTransferEncoding
				}
				return UnknownTransferCoding
			}
			h.coding = true
		} else {
			f.Hop = q != nil && forwarded(n, "x-forwarded-proto")
		}
	}
	return OK
}

// ofConnection reports whether credentials or a challenge are of a scheme that logs in the connection and not the request (RFC 4559).
func ofConnection(v []byte) bool {
	scheme, _, _ := bytes.Cut(v, []byte{' '})
	return len(scheme) == 4 && equalFold(scheme, "ntlm") || len(scheme) == 9 && equalFold(scheme, "negotiate")
}

// idleTimeout reads the time-out of a Keep-Alive field.
func idleTimeout(list []byte) uint32 {
	for list != nil {
		var t []byte
		t, list = next(list)
		if name, value, _ := bytes.Cut(t, []byte{'='}); equalFold(trim(name), "timeout") {
			return uint32(min(max(decimal(trim(value)), 0), 1<<31))
		}
	}
	return 0
}

// forwarded is equalFold but takes "_" and "." for "-" too: all are the same variable to a CGI-like server, and whoever may not say
// one of them may not say the other.
func forwarded(name []byte, lower string) bool {
	for i, c := range name {
		if joins(c) {
			c = '-'
		}
		if lowerByte(c) != lower[i] {
			return false
		}
	}
	return true
}

// next cuts the first element off a comma-separated list.
func next(list []byte) (element, rest []byte) {
	if i := bytes.IndexByte(list, ','); i >= 0 {
		return trim(list[:i]), list[i+1:]
	}
	return trim(list), nil
}

// repeatsChunked reports whether a list of transfer codings has chunked anywhere but as its last and only time.
func repeatsChunked(list []byte) bool {
	seen := false
	for list != nil {
		var t []byte
		if t, list = next(list); len(t) == 0 {
			continue
		}
		if seen {
			return true
		}
		seen = equalFold(t, "chunked")
	}
	return false
}

// connection reads the options of a Connection field (RFC 9110 7.6.1).
func (h *Head) connection(list []byte) Error {
	for list != nil {
		var t []byte
		if t, list = next(list); len(t) == 0 {
			continue
		}
		switch {
		case len(t) == 5 && equalFold(t, "close"):
			h.close = true
		case len(t) == 10 && equalFold(t, "keep-alive"):
			h.keepAlive = true
		case len(t) == 7 && equalFold(t, "upgrade"):
			h.upgrade = true
		case len(t) == 2 && equalFold(t, "te"), len(t) == 14 && equalFold(t, "http2-settings"):
		case !all(t, isToken): // it names no field
		case h.options == maxNamed:
			return BadConnection
		default:
			h.named[h.options] = t
			h.options++
		}
	}
	return OK
}

// protocols checks an Upgrade field: protocol names with an optional version.
func protocols(list []byte) bool {
	some := false
	for list != nil {
		var t []byte
		if t, list = next(list); len(t) == 0 {
			continue
		}
		name, version, versioned := bytes.Cut(t, []byte{'/'})
		if len(name) == 0 || !all(name, isToken) || versioned && (len(version) == 0 || !all(version, isToken)) {
			return false
		}
		some = true
	}
	return some
}

// offersH2C reports whether an Upgrade field offers HTTP/2 in clear text. It is never passed on: behind it, requests would go
// past every rule of this proxy.
func offersH2C(list []byte) bool {
	for list != nil {
		var t []byte
		if t, list = next(list); equalFold(t, "h2c") {
			return true
		}
	}
	return false
}

// finish settles what the whole field section is needed for: hop-by-hop marks and persistence.
func (h *Head) finish() {
	for _, name := range h.named[:h.options] {
		for i := range h.Fields {
			if f := &h.Fields[i]; equalFoldBytes(f.Name, name) {
				f.Hop = true
			}
		}
	}
	h.KeepAlive = !h.close && (h.Minor == 1 || h.keepAlive)
	if h.coding {
		h.Length = -1
	}
}
