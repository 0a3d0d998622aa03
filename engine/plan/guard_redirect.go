package plan

import (
	"bytes"

	"github.com/skeinlb/skein/engine/internal/reading"
)

// A redirect matches a reading of the path, but its Location is made from the path as it was sent.
// For "/a%2F", a redirect that removes a final slash would so lead to the request itself.

// redirectScratch is the working space of targetFor.
type redirectScratch struct {
	asked          Asked
	note, location []byte
}

// unlessItOnlyRespells is the last test of a route with a redirect that has values of the request.
// The route does not match if it leads to the request itself, and would only change slashes or
// letter case of the reading. Such a redirect keeps nothing from a server.
func (a *Action) unlessItOnlyRespells(s *Scratch) bool {
	return reading.TraitsOf(s.rawPath) == 0 || !a.loops(s) || !a.respells(s)
}

// respells reports whether a is a redirect that changes only slashes or letter case of s.path.
func (a *Action) respells(s *Scratch) bool {
	if a.Reply == nil {
		return false
	}
	to, query, _ := bytes.Cut(a.targetFor(s, s.path), []byte{'?'})
	return len(to) > 0 && sameLetters(to, s.path) && (len(query) == 0 || bytes.Equal(query, s.q.Query))
}

// loops reports whether a redirects the request to itself.
func (a *Action) loops(s *Scratch) bool {
	if a.Reply == nil || a.Reply.location == nil {
		return false
	}
	path, query, _ := bytes.Cut(a.targetFor(s, s.q.Path), []byte{'?'})
	return bytes.Equal(path, s.q.Path) && bytes.Equal(query, s.q.Query)
}

// targetFor returns the path and query to which a redirects a request for path. It returns nil if
// that is on another site.
func (a *Action) targetFor(s *Scratch, path []byte) []byte {
	location := a.locationFor(s, path)
	scheme, rest, absolute := bytes.Cut(location, []byte("://"))
	if !absolute || bytes.IndexByte(scheme, '/') >= 0 {
		return location
	}
	end := bytes.IndexByte(rest, '/')
	if end < 0 || string(scheme) != s.Scheme || !bytes.EqualFold(withoutPort(rest[:end]), s.q.Host) {
		return nil
	}
	if !bytes.Equal(otherPort(rest[:end], s.Scheme), otherPort(s.q.Authority, s.Scheme)) {
		return nil
	}
	return rest[end:]
}

// otherPort returns the port of an authority with its colon, unless it is the default of the scheme.
func otherPort(authority []byte, scheme string) []byte {
	port := authority[len(withoutPort(authority)):]
	if scheme == "http" && string(port) == ":80" || scheme == "https" && string(port) == ":443" {
		return nil
	}
	return port
}

// locationFor returns the Location of the reply of a to a request for path, or nil.
func (a *Action) locationFor(s *Scratch, path []byte) []byte {
	if a.Reply.location == nil || a.Values == nil {
		return a.Reply.Head(false).Header("location")
	}
	q, varies, r := s.q, s.choices.on, &s.redirect
	sent := q.Path
	q.Path, s.choices.on = path, false
	r.asked = Asked{Client: s.client, Scheme: s.Scheme, Port: s.Port, SNI: s.SNI, ID: appendNoID}
	r.note = a.Values.Note(r.note[:0], q, &r.asked, s)
	q.Path, s.choices.on = sent, varies
	r.location = withinHost(a.Reply.location.Append(r.location[:0], r.note))
	return r.location
}

func appendNoID(dst []byte) []byte { return dst }

// sameLetters reports whether two paths differ only in slashes and letter case.
func sameLetters(a, b []byte) bool {
	for {
		a, b = bytes.TrimLeft(a, "/"), bytes.TrimLeft(b, "/")
		if len(a) == 0 || len(b) == 0 || !bytes.EqualFold(a[:1], b[:1]) {
			return len(a)+len(b) == 0
		}
		a, b = a[1:], b[1:]
	}
}
