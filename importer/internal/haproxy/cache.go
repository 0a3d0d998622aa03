package haproxy

import (
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// cache has answers kept as a `cache` section says that `http-request cache-use` names.
func (t *site) cache(name string, when draft.Cond) ([]draft.Rule, error) {
	s := t.r.caches[name]
	if s == nil {
		return nil, &impossible{"there is no `cache " + name + "`", "give the file that has it too"}
	}
	b := &draft.Block{Kind: "cache", Bare: true}
	for _, l := range s.lines {
		switch strings.ToLower(l.words[0]) {
		case "max-object-size":
			b.Number("max_object", l.word(1))
		case "total-max-size":
			t.r.cacheMemory(s, l)
		case "max-age":
			t.r.note(l, draft.Changed, "the server sets how long a response is cached, and one with only a validator is not cached",
				"`valid` in the `cache` block gives such public files a lifetime")
		case "process-vary", "max-secondary-entries":
			t.r.note(l, draft.Dropped, "skein always obeys Vary", "")
		default:
			t.r.note(l, draft.Decide, "skein has no such option", "")
		}
	}
	return one("", when, draft.Change{Cache: b}), nil
}

// cacheMemory notes the size of a cache. skein has one for all, which gets that of the first.
func (r *reader) cacheMemory(s *section, l line) {
	if r.sized != nil {
		if r.sized != s {
			r.note(l, draft.Changed, "skein has one cache on each node, and it gets the size of the first one", "write the total size into its `memory`")
		}
		return
	}
	if n, ok := number(l.word(1)); ok && n > 0 {
		r.sized = s
		b := &draft.Block{Kind: "cache"}
		b.Set("memory", draft.Quote(l.word(1)+"MiB"))
		r.draft.Parts = append(r.draft.Parts, b)
	}
}
