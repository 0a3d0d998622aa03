package nginx

import "github.com/skeinlb/skein/importer/draft"

// bandwidth is how fast answers go to a client, as `limit_rate` and `limit_rate_after` say for a location.
func (s *site) bandwidth(l location) []draft.Item {
	return s.speeds(s.nearest(l, "limit_rate"), nil, s.nearest(l, "limit_rate_after"))
}

// speeds are the attributes of a `bandwidth`, each from the last of some directives. nginx's 0 is any speed.
func (s *site) speeds(response, request, burst []directive) (items []draft.Item) {
	for _, v := range []struct {
		word string
		said []directive
	}{{"response", response}, {"request", request}, {"burst", burst}} {
		if len(v.said) == 0 {
			continue
		}
		d := v.said[len(v.said)-1]
		size, ok := bytes(d.arg(1))
		switch {
		case !ok:
			s.r.note(d, draft.Decide, "the bandwidth is not a number, but depends on the request", "write a route with `when` and `bandwidth` for each")
		case d.arg(1) == "0", v.word == "burst" && len(items) == 0:
		case v.word == "burst":
			items = append(items, draft.Item{Word: v.word, Value: draft.Quote(size)})
		default:
			items = append(items, draft.Item{Word: v.word, Value: draft.Quote(size + "/s")})
		}
	}
	return items
}
