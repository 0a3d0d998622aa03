package h1

import (
	"bytes"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/config"
)

// Edits are changes of a head, compiled. A nil *Edits changes nothing. It is immutable.
type Edits struct {
	lengths uint64   // bit len%64 of every name in drop: most fields are passed over by it
	drop    []string // lower case; fields that do not get through, in any spelling that looksLike them
	exact   []string // the same, but only in this spelling: the operator has removed "a_b", and may want "a-b"
	add     []byte   // complete lines to append
	lines   []Line   // the same, where values of the request stand in one: add is empty then

	// The fields that AppendHead makes by itself: left out when dropped.
	noFor, noProto, noExpect, noDate, noUpgrade bool
}

// Line is a field that edits add.
type Line struct {
	Name, Value string
	Text        *config.Text // in the place of Value; nil: that is all
}

// Lines are the fields that e adds, if values of the request stand in one of them, else nil. Whoever sends a head makes them, and passes them by With.
func (e *Edits) Lines() []Line {
	if e == nil {
		return nil
	}
	return e.lines
}

// Added yields the fields that e adds to a head.
func (e *Edits) Added(yield func(Field) bool) {
	if e == nil {
		return
	}
	for line := range bytes.Lines(e.add) {
		name, value, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\r\n")), []byte(": "))
		if !yield(Field{Name: name, Value: value}) {
			return
		}
	}
}

// RemovesUpgrade reports whether a request for another protocol becomes an ordinary one.
func (e *Edits) RemovesUpgrade() bool { return e != nil && e.noUpgrade }

// With returns e as it is for one message: add are whole lines.
func (e *Edits) With(add []byte) Edits {
	c := *e
	c.add = add
	return c
}

// CompileEdits merges edits into one, each applied to what those before it left: remove, then set, then add. Fields that
// are not the operator's (see Owned) are not touched. It returns nil when there is nothing to do.
func CompileEdits(edits ...config.HeaderEdits) *Edits {
	dropped, set := map[string]bool{}, map[string]bool{}
	type line struct {
		lower string
		Line
	}
	var lines []line
	drop := func(name string) string {
		lower := strings.ToLower(name)
		dropped[lower] = true
		kept := lines[:0]
		for _, l := range lines {
			if l.lower != lower {
				kept = append(kept, l)
			}
		}
		lines = kept
		return lower
	}
	for _, e := range edits {
		for _, name := range e.Remove {
			if !Owned(name) || strings.EqualFold(name, "upgrade") {
				drop(name)
			}
		}
		for _, h := range e.Set {
			if !Owned(h.Name) {
				lower := drop(h.Name)
				lines, set[lower] = append(lines, line{lower, Line{h.Name, h.Value, nil}}), true
			}
		}
		for _, h := range e.SetText {
			if !Owned(h.Name) {
				lower := drop(h.Name)
				lines, set[lower] = append(lines, line{lower, Line{h.Name, "", h.Text}}), true
			}
		}
		for _, h := range e.Add {
			if !Owned(h.Name) {
				lines = append(lines, line{strings.ToLower(h.Name), Line{h.Name, h.Value, nil}})
			}
		}
		for _, h := range e.AddText {
			if !Owned(h.Name) {
				lines = append(lines, line{strings.ToLower(h.Name), Line{h.Name, "", h.Text}})
			}
		}
	}
	if len(dropped) == 0 && len(lines) == 0 {
		return nil
	}
	c := &Edits{
		noFor:     dropped["x-forwarded-for"],
		noProto:   dropped["x-forwarded-proto"],
		noExpect:  dropped["expect"],
		noDate:    dropped["date"],
		noUpgrade: dropped["upgrade"],
	}
	for name := range dropped {
		c.lengths |= 1 << (len(name) % 64)
		if !set[name] && strings.ContainsAny(name, "_.") {
			c.exact = append(c.exact, name)
		} else {
			c.drop = append(c.drop, name)
		}
	}
	values := slices.ContainsFunc(lines, func(l line) bool { return l.Text != nil })
	for _, l := range lines {
		if values {
			c.lines = append(c.lines, l.Line)
		} else {
			c.add = append(append(append(append(c.add, l.Name...), ": "...), l.Value...), "\r\n"...)
		}
	}
	return c
}

// Owned reports whether a field belongs to the connection, frames the message or says whom it is for, so that no edit may touch
// it.
func Owned(name string) bool {
	switch strings.ToLower(name) {
	case "connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "content-length", "upgrade", "host":
		return true
	}
	return false
}

// drops reports whether e keeps a field of this name from getting through.
func (e *Edits) drops(name []byte) bool {
	if e == nil || e.lengths&(1<<(len(name)%64)) == 0 {
		return false
	}
	for _, d := range e.exact {
		if equalFold(name, d) {
			return true
		}
	}
	for _, d := range e.drop {
		if looksLike(name, d) {
			return true
		}
	}
	return false
}

// looksLike says that many servers take name for lower: CGI and its heirs write all of "-", "_" and "." as "_".
func looksLike(name []byte, lower string) bool {
	if len(name) != len(lower) {
		return false
	}
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			c |= 0x20
		}
		if d := lower[i]; c != d && !(joins(c) && joins(d)) {
			return false
		}
	}
	return true
}

func joins(c byte) bool { return (c|0x20 < 'a' || c|0x20 > 'z') && (c < '0' || c > '9') }

// IsToken reports whether s is a token (RFC 9110 5.6.2): what a method or a field name may be.
func IsToken(s string) bool { return s != "" && all([]byte(s), isToken) }
