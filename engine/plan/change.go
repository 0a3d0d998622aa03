package plan

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Changes are what an action makes of the values of fields that come from the other side. Immutable; nil changes nothing.
type Changes struct {
	replace []replace
	cookies []cookieChange // all that are for a cookie, one after the other
}

type replace struct {
	name  string // in lower case
	regex *regexp.Regexp
	with  *Text
}

// cookieChange is what becomes of the attributes of a Set-Cookie.
type cookieChange struct {
	names  []string
	gone   []string // attributes that are said anew, or taken away; in lower case
	behind string   // what is said of them
}

// compileChanges compiles what edits have in the place of a part of a value, one after the other, and what becomes of cookies. What the texts want to
// know of a request is added to v.
func compileChanges(v *Values, cookies []config.ServerCookies, edits ...config.HeaderEdits) (*Changes, error) {
	c := &Changes{}
	for _, e := range edits {
		for _, r := range e.Replace {
			with, err := compileLocated(r.With, v, r.Template(escape.OfHeader(r.Name), escape.Own))
			if err != nil {
				return nil, err
			}
			c.replace = append(c.replace, replace{strings.ToLower(r.Name), r.Regex, with})
		}
	}
	for _, s := range cookies {
		k := cookieChange{names: s.Names}
		for _, a := range []struct {
			name string
			is   config.Attribute
		}{{"Secure", s.Secure}, {"HttpOnly", s.HTTPOnly}} {
			if a.is != config.AttributeStays {
				k.gone = append(k.gone, strings.ToLower(a.name))
			}
			if a.is == config.AttributeAdded {
				k.behind += "; " + a.name
			}
		}
		if s.SameSite != "" {
			k.gone = append(k.gone, "samesite")
			k.behind += "; SameSite=" + s.SameSite
		}
		c.cookies = append(c.cookies, k)
	}
	if len(c.replace)+len(c.cookies) == 0 {
		return nil, nil
	}
	return c, nil
}

// Replaces tells whether something in a field of that name, in lower case, gives way to another text.
func (c *Changes) Replaces(name string, value []byte) bool {
	return c != nil && slices.ContainsFunc(c.replace, func(r replace) bool { return r.name == name && r.regex.Match(value) })
}

// Apply changes the fields of a head. room is working space, in which the new values stand afterwards; it comes back as it has grown.
func (c *Changes) Apply(h *h1.Head, note, room []byte) []byte { return c.apply(h, note, room[:0]) }

// apply is Apply that keeps what room holds.
func (c *Changes) apply(h *h1.Head, note, room []byte) []byte {
	for i := range h.Fields {
		f := &h.Fields[i]
		for j := range c.replace {
			r := &c.replace[j]
			if !f.Is(r.name) {
				continue
			}
			// The one allocation that a head can cause here: Go's expressions give what groups have matched in a new slice.
			match := r.regex.FindSubmatchIndex(f.Value)
			if match == nil {
				continue
			}
			from := len(room)
			room = append(room, f.Value[:match[0]]...)
			room = r.with.appendMatch(room, note, f.Value, match)
			room = append(room, f.Value[match[1]:]...)
			h.ReplaceAt(i, bytes.Trim(room[from:], " \t"))
		}
		if len(c.cookies) == 0 || !f.Is("set-cookie") {
			continue
		}
		for j := range c.cookies {
			if k := &c.cookies[j]; k.meets(f.Value) {
				from := len(room)
				room = k.append(room, f.Value)
				h.ReplaceAt(i, room[from:])
			}
		}
	}
	return room
}

// meets tells whether k is for the cookie that a Set-Cookie sets.
func (k *cookieChange) meets(value []byte) bool {
	if len(k.names) == 0 {
		return true
	}
	name, _, _ := bytes.Cut(value, []byte{'='})
	name = bytes.Trim(name, " \t")
	return slices.ContainsFunc(k.names, func(n string) bool { return n == string(name) })
}

// append appends the value of a Set-Cookie with other attributes.
func (k *cookieChange) append(dst, value []byte) []byte {
	pair, rest, more := bytes.Cut(value, []byte{';'})
	dst = append(dst, pair...)
	for more {
		var attribute []byte
		attribute, rest, more = bytes.Cut(rest, []byte{';'})
		word, _, _ := bytes.Cut(attribute, []byte{'='})
		word = bytes.Trim(word, " \t")
		if !slices.ContainsFunc(k.gone, func(g string) bool { return len(g) == len(word) && strings.EqualFold(g, string(word)) }) {
			dst = append(append(dst, ';'), attribute...)
		}
	}
	return append(dst, k.behind...)
}
