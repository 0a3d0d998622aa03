package draft

import (
	"slices"
	"strings"
)

// consent is how a route takes the changes of a header that other routes have, and it has not.
type consent int

const (
	objects     consent = iota
	indifferent         // They have no effect there.
	undoes              // Removing the header restores what the route would send without them.
)

// takeHeaders moves into shared the changes of each header that most routes of b have, if the
// others consent. The blocks of a site or frontend apply before those of its routes.
func takeHeaders(b, shared *Block, routes []*Block, kind string, consents func(r *Block, name string, edits Headers) consent) {
	own, conditional, plain := plainHeaders(routes, kind)
	if !plain || len(b.itemsOf(kind)) > 0 {
		return
	}
	keyed := make([]keyedHeaders, len(routes))
	for i := range routes {
		keyed[i] = own[i].byKey()
	}
	var taken Headers
	judged := map[string]bool{} // These keys are taken, or stay where they are.
	for _, name := range conditional {
		judged[name] = true
	}
	lifted, removed := make([][]string, len(routes)), make([][]string, len(routes)) // by route
	for from := range routes {
		var names []string
		for _, name := range own[from].names() {
			if judged[name] {
				continue
			}
			edits := keyed[from].of(name)
			same, undo, agreed := undoing(routes, keyed, name, edits, consents)
			if !agreed {
				continue
			}
			judged[name], names = true, append(names, name)
			for _, i := range same {
				lifted[i] = append(lifted[i], name)
			}
			for _, i := range undo {
				removed[i] = append(removed[i], concat(edits.Set, edits.Add)[0].Name)
			}
		}
		if names != nil {
			moved, _ := own[from].split(names...)
			taken = taken.and(moved)
		}
	}
	if taken.empty() {
		return
	}
	always := taken.alwaysKeys()
	for i, r := range routes {
		if lifted[i] != nil {
			_, own[i] = own[i].split(lifted[i]...)
		}
		own[i].Remove = concat(own[i].Remove, removed[i])
		for _, name := range removed[i] {
			if slices.Contains(always, headerKey(name)) {
				own[i].RemoveAlways = concat(own[i].RemoveAlways, []string{name})
			}
		}
		r.setHeaders(kind, own[i])
	}
	for _, b := range taken.blocks(kind) {
		shared.Add(b)
	}
}

// plainHeaders returns each route's changes without a condition, and the keys of the headers that
// have others too. It reports false if a block was repaired, or if its place matters.
func plainHeaders(routes []*Block, kind string) (own []Headers, conditional []string, plain bool) {
	own = make([]Headers, len(routes))
	for i, r := range routes {
		for n, item := range r.itemsOf(kind) {
			b := item.Block
			switch {
			case strings.Contains(b.Text(), "response_header["):
				return nil, nil, false
			case b.Has("when"):
				conditional = append(conditional, b.edits.names()...)
			case n > 0 || b.edits.block(kind).Text() != b.Text():
				return nil, nil, false
			default:
				own[i] = b.edits
			}
		}
	}
	return own, conditional, true
}

// undoing returns the routes that have these edits of a header, and those that have to remove it if
// all get them. It reports false if one objects, or if more would be written than before.
func undoing(routes []*Block, own []keyedHeaders, name string, edits Headers,
	consents func(*Block, string, Headers) consent,
) (same, undo []int, agreed bool) {
	text := edits.String()
	for i, r := range routes {
		its := own[i].of(name)
		if its.String() == text {
			same = append(same, i)
			continue
		}
		switch c := consents(r, name, edits); {
		case c == undoes:
			undo = append(undo, i)
		case c == objects || !its.empty():
			return nil, nil, false
		}
	}
	if edits.Replace != nil && len(same) == 1 && len(routes) > 1 {
		return nil, nil, false // It is about the server of that route.
	}
	return same, undo, len(undo) == 0 || len(same) > len(undo)+1
}

// setHeaders replaces the block of that kind that has no condition.
func (b *Block) setHeaders(kind string, h Headers) {
	at := slices.IndexFunc(b.Items, func(i Item) bool { return i.key() == kind })
	if at < 0 {
		at = len(b.Items)
	} else if !b.Items[at].Block.Has("when") {
		b.Items = slices.Delete(b.Items, at, at+1)
	}
	if !h.empty() {
		for n, inner := range h.blocks(kind) {
			b.Items = slices.Insert(b.Items, at+n, Item{Block: inner})
		}
	}
}
