package cache

import (
	"slices"

	"github.com/skeinlb/skein/engine/internal/message"
)

// Audience is for whom a response is marked. Of several marks, the greatest counts.
type Audience uint8

// The audiences.
const (
	Unmarked Audience = iota
	Public            // every client
	Personal          // only the client that has asked
)

// AudienceOf returns the mark that one field of a response sets.
func AudienceOf(f message.Field) Audience {
	fields := []message.Field{f}
	switch {
	case is(f.Name, "set-cookie"):
		return Personal
	case is(f.Name, "vary"):
		varies := func(by string) bool { return names(fields, "vary", by) }
		if slices.ContainsFunc([]string{"cookie", "authorization", "*"}, varies) {
			return Personal
		}
	case is(f.Name, "cache-control"):
		switch c := controlOf(fields); {
		case c.Private, c.NoStore:
			return Personal
		case c.Public:
			return Public
		}
	}
	return Unmarked
}
