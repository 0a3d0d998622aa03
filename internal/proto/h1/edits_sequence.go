package h1

import "bytes"

// This file combines edits while a message is being sent, where conditions choose among them. The
// result is that of CompileEdits. An Edits that is used for this belongs to one loop.

// Reset makes e change nothing, and keeps its memory.
func (e *Edits) Reset() { *e = Edits{drop: e.drop[:0], exact: e.exact[:0], add: e.add[:0]} }

// Then adds the edits of next after those of e. lines are those that next has no fixed text for.
func (e *Edits) Then(next *Edits, lines []byte) {
	if next == nil {
		return
	}
	kept := e.add[:0]
	for line := range bytes.Lines(e.add) {
		if !next.drops(line[:bytes.IndexByte(line, ':')]) {
			kept = append(kept, line...)
		}
	}
	e.add = append(append(kept, next.add...), lines...)
	e.drop, e.exact = append(e.drop, next.drop...), append(e.exact, next.exact...)
	e.lengths |= next.lengths
	e.noDate = e.noDate || next.noDate
}

// Header returns the first value of a field of h after the edits, or nil. name is in lower case.
func (e *Edits) Header(h *Head, name string) []byte {
	var unsent []byte // Such a field counts only if none has replaced it.
	for i := range h.Fields {
		f := &h.Fields[i]
		switch {
		case !f.Is(name) || e.drops(f.Name):
		case !f.Hop:
			return f.Value
		default:
			unsent = f.Value
		}
	}
	for line := range bytes.Lines(e.add) {
		if own, value, _ := bytes.Cut(line, []byte(": ")); equalFold(own, name) {
			return value[:len(value)-len("\r\n")]
		}
	}
	return unsent
}
