package cache

import (
	"bytes"
	"slices"

	"github.com/skeinlb/skein/engine/internal/message"
)

// Control is what the Cache-Control fields of a message say. Times are in seconds, -1: nothing is said.
type Control struct {
	Said                               bool // there is such a field
	NoStore, NoCache, NoTransform      bool
	Private, Public                    bool
	MustRevalidate, ProxyRevalidate    bool
	MustUnderstand, OnlyIfCached       bool
	MaxAge, SharedMaxAge               int64
	StaleWhileRevalidate, StaleIfError int64
	MinFresh, MaxStale                 int64 // of a request; MaxStale of any length: forever
}

// forever is a time beyond all others (RFC 9111 1.2.2).
const forever = 1 << 31

// NoControl is what a message says without such a field.
func NoControl() Control {
	return Control{MaxAge: -1, SharedMaxAge: -1, StaleWhileRevalidate: -1, StaleIfError: -1, MinFresh: -1, MaxStale: -1}
}

// controlOf reads the Cache-Control of a message. Of a directive that is said twice the first counts.
func controlOf(fields []message.Field) Control {
	c := NoControl()
	for i := range fields {
		if f := &fields[i]; is(f.Name, "cache-control") {
			c.Said = true
			for list := f.Value; len(list) > 0; {
				var name, value []byte
				var valued bool
				name, value, valued, list = directive(list)
				c.take(name, value, valued)
			}
		}
	}
	return c
}

func (c *Control) take(name, value []byte, valued bool) {
	switch {
	case is(name, "no-store"):
		c.NoStore = true
	case is(name, "no-cache"): // of named fields: of all
		c.NoCache = true
	case is(name, "no-transform"):
		c.NoTransform = true
	case is(name, "private"):
		c.Private = true
	case is(name, "public"):
		c.Public = true
	case is(name, "must-revalidate"):
		c.MustRevalidate = true
	case is(name, "proxy-revalidate"):
		c.ProxyRevalidate = true
	case is(name, "must-understand"):
		c.MustUnderstand = true
	case is(name, "only-if-cached"):
		c.OnlyIfCached = true
	case is(name, "max-age"):
		first(&c.MaxAge, value)
	case is(name, "s-maxage"):
		first(&c.SharedMaxAge, value)
	case is(name, "stale-while-revalidate"):
		first(&c.StaleWhileRevalidate, value)
	case is(name, "stale-if-error"):
		first(&c.StaleIfError, value)
	case is(name, "min-fresh"):
		first(&c.MinFresh, value)
	case is(name, "max-stale"):
		if first(&c.MaxStale, value); !valued {
			c.MaxStale = forever
		}
	}
}

// first notes a time unless there is one. What is no time is none at all: whatever depends on it is stale (RFC 9111 4.2.1).
func first(t *int64, value []byte) {
	if *t < 0 {
		*t, _ = seconds(value)
	}
}

// seconds reads a time; what is no number is 0.
func seconds(b []byte) (int64, bool) {
	n := int64(0)
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = min(n*10+int64(c-'0'), forever)
	}
	return n, len(b) > 0
}

// directive takes the first element off a list: a name, and what stands behind "=", without its quotes.
func directive(list []byte) (name, value []byte, valued bool, rest []byte) {
	end := slices.IndexFunc(list, func(c byte) bool { return c == ',' || c == '=' || c == '"' })
	if end < 0 || list[end] == ',' {
		name, rest = cut(list, end)
		return trim(name), nil, false, rest
	}
	name = bytes.TrimLeft(list[:end], " \t")
	if list[end] == '"' { // a text where none belongs
		return nil, nil, false, skip(list[end:])
	}
	list = list[end+1:]
	if len(list) > 0 && list[0] == '"' {
		rest = skip(list)
		value = trim(list[:len(list)-len(rest)])
		value = trim(bytes.TrimSuffix(value, []byte{','}))
		return name, bytes.Trim(value, `"`), true, rest
	}
	value, rest = cut(list, bytes.IndexByte(list, ','))
	return name, trim(value), true, rest
}

// cut divides a list at a comma; at -1 there is none.
func cut(list []byte, at int) (first, rest []byte) {
	if at < 0 {
		return list, nil
	}
	return list[:at], list[at+1:]
}

// skip returns what follows the element that begins with a quoted text.
func skip(list []byte) []byte {
	for i, quoted := 0, false; i < len(list); i++ {
		switch c := list[i]; {
		case c == '\\' && quoted:
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			return list[i+1:]
		}
	}
	return nil
}

func trim(b []byte) []byte { return bytes.Trim(b, " \t") }

// is compares a name with one in lower case.
func is(name []byte, lower string) bool {
	return len(name) == len(lower) && bytes.EqualFold(name, []byte(lower))
}
