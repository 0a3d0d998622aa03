package draft

import "slices"

// This file decides which blocks of response headers get `always`. The word covers a whole block,
// and the original has it for each header.

// alwaysKeys returns the keys of the headers that h also changes in skein's own errors.
func (h Headers) alwaysKeys() (keys []string) {
	for _, name := range h.RemoveAlways {
		keys = append(keys, headerKey(name))
	}
	for _, f := range concat(h.Set, h.Add) {
		if f.Always {
			keys = append(keys, headerKey(f.Name))
		}
	}
	return keys
}

// ofOwnErrors has the keys of the headers that clients need in skein's own errors.
var ofOwnErrors = []string{headerKey("WWW-Authenticate"), headerKey("Retry-After")}

// shunnedKeys returns the keys of the headers that `always` would wrongly change in skein's own
// errors. `not_on_errors` keeps the others from them, but it covers all values of a name.
func (h Headers) shunnedKeys() (keys []string) {
	always := h.alwaysKeys()
	for _, f := range concat(h.Set, h.Add) {
		if key := headerKey(f.Name); !f.Always && (!f.NotOnErrors || slices.Contains(always, key)) {
			keys = append(keys, key)
		}
	}
	for _, name := range h.Remove {
		if key := headerKey(name); slices.Contains(ofOwnErrors, key) && !slices.Contains(h.RemoveAlways, name) {
			keys = append(keys, key)
		}
	}
	return keys
}

// isAlways reports whether one block with `always` has the meaning of h.
func (h Headers) isAlways() bool { return h.alwaysKeys() != nil && h.shunnedKeys() == nil }

// blocks returns one block with the changes of h, or two if only some can have `always`. A header
// is in both only if the second adds a value to it, which comes last in one block too.
func (h Headers) blocks(kind string) []*Block {
	shunned := h.shunnedKeys()
	if shunned == nil {
		return []*Block{h.block(kind)}
	}
	keys := slices.DeleteFunc(h.alwaysKeys(), func(key string) bool { return slices.Contains(shunned, key) })
	always, rest := h.split(keys...)
	added := rest.Add
	rest.Add = nil
	for i, f := range added {
		followed := slices.ContainsFunc(added[i:], func(o Field) bool { return !o.Always && headerKey(o.Name) == headerKey(f.Name) })
		if followed { // The values of a header keep their order.
			rest.Add = append(rest.Add, f)
		} else {
			always.Add = append(always.Add, f)
		}
	}
	if always.alwaysKeys() == nil {
		return []*Block{h.block(kind)}
	}
	return []*Block{rest.block(kind), always.block(kind)}
}

// Always returns h with changes that also apply to skein's own errors.
func (h Headers) Always() Headers {
	h.Set, h.Add, h.RemoveAlways = slices.Clone(h.Set), slices.Clone(h.Add), h.Remove
	for _, fields := range [][]Field{h.Set, h.Add} {
		for i := range fields {
			fields[i].Always = true
		}
	}
	return h
}
