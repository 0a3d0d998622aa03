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

// shunnedKeys returns the keys of the headers that `always` would wrongly add to skein's own
// errors. `not_on_errors` keeps all others from them.
func (h Headers) shunnedKeys() (keys []string) {
	for _, f := range concat(h.Set, h.Add) {
		if !f.Always && !f.NotOnErrors {
			keys = append(keys, headerKey(f.Name))
		}
	}
	return keys
}

// isAlways reports whether one block with `always` has the meaning of h.
func (h Headers) isAlways() bool { return h.alwaysKeys() != nil && h.shunnedKeys() == nil }

// blocks returns one block with the changes of h, or two if only some can have `always`. No header
// is in both, so their order has no effect.
func (h Headers) blocks(kind string) []*Block {
	shunned := h.shunnedKeys()
	keys := slices.DeleteFunc(h.alwaysKeys(), func(key string) bool { return slices.Contains(shunned, key) })
	if shunned == nil || len(keys) == 0 {
		return []*Block{h.block(kind)}
	}
	always, rest := h.split(keys...)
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
