package draft

import (
	"regexp"
	"slices"
	"strings"
)

// This file states once what many blocks repeat: in their site or frontend, or in `defaults`.

// itemsOf returns the items of b with these keys.
func (b *Block) itemsOf(keys ...string) []Item {
	return slices.DeleteFunc(slices.Clone(b.Items), func(i Item) bool { return !slices.Contains(keys, i.key()) })
}

// remove deletes the items with these keys, and keeps their comments.
func (b *Block) remove(keys ...string) {
	var kept []Item
	for _, i := range b.Items {
		if !slices.Contains(keys, i.key()) {
			kept = append(kept, i)
		} else if i.Above != nil {
			kept = append(kept, Item{Above: i.Above})
		}
	}
	b.Items = kept
}

// takeShared removes and returns the items with these keys, if they are the same in all blocks.
func takeShared(blocks []*Block, keys ...string) (shared []Item) {
	for n, b := range blocks {
		own := b.itemsOf(keys...)
		if n > 0 && !slices.EqualFunc(shared, own, func(a, b Item) bool {
			return a.Word == b.Word && a.Value == b.Value && a.Block.Text() == b.Block.Text()
		}) {
			return nil
		}
		shared = own
	}
	for _, b := range blocks {
		b.remove(keys...)
	}
	for n := range shared {
		shared[n].Above = nil
	}
	return shared
}

func except(blocks []*Block, leftOut func(*Block) bool) []*Block {
	return slices.DeleteFunc(slices.Clone(blocks), leftOut)
}

// hoister moves what all routes of a site or frontend have into that block.
type hoister struct {
	onlyFiles map[string]bool // These backends ask no server.
}

func newHoister(all []*Block) hoister {
	h := hoister{map[string]bool{}}
	for _, b := range all {
		if files := b.itemsOf("files"); isBackend(b) && len(files) > 0 {
			h.onlyFiles[b.Name] = !files[0].Block.Has("otherwise")
		}
	}
	return h
}

// hoist changes b, which is the frontend f or one of its sites.
func (h hoister) hoist(b, f *Block) {
	routes := except(routeBlocks(b.Items), func(r *Block) bool { return r.Name == refuseTrace || r.Has("drop") })
	if b.Has("backend") || !slices.ContainsFunc(routes, takesAll) || slices.ContainsFunc(routes, func(r *Block) bool { return r.route == nil || r.closed }) {
		return
	}
	routes = except(routes, func(r *Block) bool { return r.route.base == "undecided" })
	leading := except(routes, func(r *Block) bool { return !r.route.leads() })
	if len(leading) == 0 {
		return
	}
	shared := &Block{}
	if b != f {
		public := except(routes, func(r *Block) bool { return r.Has("internal") })
		shared.Items = slices.Concat(takeShared(public, "auth"), takeShared(public, "limit"),
			takeShared(except(routes, func(r *Block) bool { return Rule{Do: r.route.do}.refuses() }), "max_body"),
			takeShared(leading, "compression", "compression_types", "compression_minimum"))
	}
	asksOthers := f.Has("auth") || shared.Has("auth") || fetchesPage(f)
	takeHeaders(b, shared, leading, "request_headers", func(r *Block, name string, _ Headers) consent {
		if h.servesFiles(r) && !asksOthers && !r.Has("auth") && !fetchesPage(r) && !readByFiles.MatchString(name) {
			return indifferent
		}
		return objects
	})
	takeHeaders(b, shared, routes, "response_headers", func(r *Block, name string, edits Headers) consent {
		return h.toResponseHeader(r, name, edits)
	})
	if b != f {
		showsNone := func(r *Block) bool { return r.Has("redirect") && len(r.itemsOf("page")) == 0 }
		shared.Items = append(shared.Items, takeShared(except(routes, showsNone), "page")...)
	}
	b.Items = slices.Insert(b.Items, slices.IndexFunc(b.Items, func(i Item) bool { return i.key() == "route" }), shared.Items...)
}

func (h hoister) servesFiles(route *Block) bool {
	to, _ := route.route.do.(To)
	return h.onlyFiles[to.Backend]
}

// toResponseHeader returns how a route takes edits of a header that it lacks.
func (h hoister) toResponseHeader(r *Block, name string, edits Headers) consent {
	if fetchesPage(r) || r.route.leads() && !h.servesFiles(r) {
		return objects // Its server may send that header.
	}
	do, _ := r.route.do.(Respond)
	written := concat(edits.Set, edits.Add)
	onErrors := slices.ContainsFunc(written, func(f Field) bool { return !f.NotOnErrors })
	switch {
	case written == nil && edits.Remove == nil: // `replace` edits only the values of servers.
		return indifferent
	case written == nil && !r.route.leads() && strings.HasPrefix(name, "x-"):
		return indifferent
	case written == nil || sentByItself.MatchString(name):
		return objects
	case do.Status >= 400 && !onErrors:
		return indifferent
	}
	return undoes
}

// sentByItself matches the response headers that files, redirects and fixed responses may have.
var sentByItself = regexp.MustCompile(`^(accept-ranges|allow|content-(type|encoding|range)|etag|last-modified|location|vary)$`)

// readByFiles matches the request headers that a backend with files obeys.
var readByFiles = regexp.MustCompile(`^(accept|range|if-)`)

func takesAll(route *Block) bool {
	return !route.Has("host") && !slices.ContainsFunc(route.Items, isCondition)
}

func fetchesPage(b *Block) bool {
	return slices.ContainsFunc(b.itemsOf("page"), func(i Item) bool { return i.Block.Has("backend") })
}

// endWithBackend writes a last route that only names a backend as the backend of b.
func endWithBackend(b *Block) {
	last := &b.Items[len(b.Items)-1]
	if r := last.Block; last.key() == "route" && len(r.Items) == 1 && r.Has("backend") && takesAll(r) {
		*last = Item{Above: r.Above, Word: "backend", Value: r.Items[0].Value}
	}
}

// switches are the settings of HTTP backends in which other programs have another default.
var switches = []struct{ word, original, usual string }{
	{"reuse_connections", "false", "true"}, {"buffer_requests", "true", "false"}, {"buffer_responses", "true", "false"},
	{"abort_on_close", "true", "false"}, {"rewrite_redirects", "false", "true"},
}

// withDefaults returns the blocks of one file, with what they repeat in its defaults block.
func withDefaults(all []*Block) []*Block {
	frontends := except(all, func(b *Block) bool { return b.Kind != "frontend" })
	backends := except(all, func(b *Block) bool { return !isBackend(b) || len(b.itemsOf("files", "haproxy")) > 0 })
	noHTTP := func(b *Block) bool { return !b.http }
	at := slices.IndexFunc(all, func(b *Block) bool { return b.Kind == "defaults" })
	old := &Block{}
	if at >= 0 {
		old = all[at]
	}
	shared := &Block{Kind: "defaults"}
	take := func(blocks []*Block, keys ...string) {
		for _, key := range keys {
			if len(blocks) > 1 && len(old.itemsOf(key)) == 0 {
				shared.Items = append(shared.Items, takeShared(blocks, key)...)
			}
		}
	}
	take(majority(frontends, "max_connections"), "max_connections")
	take(except(frontends, noHTTP), "strict_paths", "max_body", "max_head", "keepalive_requests", "min_rate")
	for _, s := range switches {
		// FastCGI servers get whole requests anyway, and HTTP/2 does not inherit the other word.
		affected := except(backends, func(b *Block) bool {
			return !b.http || s.word == "buffer_requests" && len(b.itemsOf("fastcgi")) > 0 || s.word == "reuse_connections" && b.Has("http2")
		})
		others := except(affected, func(b *Block) bool { return b.Has(s.word) })
		if len(affected) <= 2*len(others)+1 {
			continue
		}
		shared.Set(s.word, s.original)
		for _, b := range affected {
			if !b.Has(s.word) {
				b.Items = slices.Insert(b.Items, 0, Item{Word: s.word, Value: s.usual})
			} else if b.itemsOf(s.word)[0].Value == s.original {
				b.remove(s.word)
			}
		}
	}
	take(backends, "retries", "outlier")
	if !slices.ContainsFunc(backends, func(b *Block) bool { return !b.http || hasIdleTimeout(b) }) {
		take(backends, "timeouts")
	}
	if at < 0 && shared.Items != nil {
		return slices.Insert(all, 0, shared)
	}
	old.Items = concat(shared.Items, old.Items)
	return all
}

// hasIdleTimeout reports whether b has the timeout whose word means another one in `defaults`.
func hasIdleTimeout(b *Block) bool {
	return slices.ContainsFunc(b.itemsOf("timeouts"), func(i Item) bool { return i.Block.Has("idle") })
}

// majority returns the blocks with the commonest value of an attribute, if all have one.
func majority(blocks []*Block, word string) (most []*Block) {
	byValue := map[string][]*Block{}
	for _, b := range blocks {
		if !b.Has(word) {
			return nil
		}
		value := b.itemsOf(word)[0].Value
		if byValue[value] = append(byValue[value], b); len(byValue[value]) > len(most) {
			most = byValue[value]
		}
	}
	return most
}
