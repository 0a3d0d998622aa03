package cache

import "github.com/skeinlb/skein/engine/internal/message"

// Audience is for whom a response is marked. Of several marks, the greatest counts.
type Audience uint8

// The audiences.
const (
	Unmarked Audience = iota
	Public            // every client
	Personal          // only the client that has asked
)

// AudienceOf returns the mark that the fields of a response set.
func AudienceOf(fields []message.Field) Audience {
	audience := Unmarked
	for i := range fields {
		switch f := &fields[i]; {
		case is(f.Name, "set-cookie"):
			return Personal
		case string(f.Value) == "Accept-Encoding": // Every compressed response has this Vary.
		case is(f.Name, "vary"), is(f.Name, "cache-control"):
			audience = max(audience, audienceOfList(f))
		}
	}
	return audience
}

func audienceOfList(f *message.Field) Audience {
	audience, varies := Unmarked, is(f.Name, "vary")
	for list := f.Value; len(list) > 0; {
		var word []byte
		word, _, _, list = directive(list)
		switch {
		case varies && (is(word, "cookie") || is(word, "authorization") || is(word, "*")),
			!varies && (is(word, "private") || is(word, "no-store")):
			return Personal
		case !varies && is(word, "public"):
			audience = Public
		}
	}
	return audience
}
