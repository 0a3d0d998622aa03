package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// compressed is what `compression` says of answers, as attributes of a route.
func (t *site) compressed() []draft.Item {
	var types []string
	minimum, on := "", false
	for _, l := range t.compression {
		switch word := strings.ToLower(l.word(1)); word {
		case "algo", "algo-res":
			on = slices.ContainsFunc(l.words[2:], func(a string) bool { return a != "identity" })
		case "type", "type-res":
			for _, kind := range l.words[2:] {
				if strings.HasSuffix(kind, "/") {
					kind += "*" // haproxy compares the beginning
				}
				if strings.Contains(kind, "/") {
					types = append(types, strings.ToLower(strings.TrimSuffix(kind, ";")))
				}
			}
		case "minsize-res":
			minimum = l.word(2)
		case "offload":
			t.r.note(l, draft.Changed, "responses that servers compressed stay compressed", "with `request_headers { remove = \"Accept-Encoding\" }`, servers do not compress")
		case "direction":
			if l.word(2) != "response" {
				t.r.note(l, draft.Decide, "skein compresses responses, but not requests", "")
			}
		default:
			t.r.note(l, draft.Decide, "skein has no such option", "")
		}
	}
	if !on || t.tcp {
		return nil
	}
	if minimum == "" {
		t.r.caveat(t.compression[0], draft.SmallBodies)
	}
	items := []draft.Item{{Word: "compression", Value: `"gzip"`}}
	if len(types) > 0 {
		items = append(items, draft.Item{Word: "compression_types", Value: draft.OneOrList(types)})
	}
	if size := strings.TrimRight(minimum, "kmg"); size != "" && strings.Trim(size, "0123456789") == "" {
		items = append(items, draft.Item{Word: "compression_minimum", Value: draft.Quote(size + map[string]string{"": "B", "k": "KiB", "m": "MiB", "g": "GiB"}[minimum[len(size):]])})
	}
	return items
}
