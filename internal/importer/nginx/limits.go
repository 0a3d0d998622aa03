package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// option returns the value of a word such as burst=5.
func (d directive) option(name string) string {
	for _, w := range d.words[1:] {
		if value, is := strings.CutPrefix(w, name+"="); is {
			return value
		}
	}
	return ""
}

func burstOf(d directive) int {
	n, _ := strconv.Atoi(d.option("burst"))
	return n
}

// limits makes a `limit` of each zone, with the largest burst that is used with it. Each smaller
// burst becomes another limit, which its locations have beside that of the zone.
func (r *reader) limits(block directive) {
	bursts := map[string][]int{}
	for _, d := range every(block, "limit_req") {
		zone := d.option("zone")
		bursts[zone] = append(bursts[zone], burstOf(d))
	}
	status := "503"
	if all := every(block, "limit_req_status"); len(all) > 0 {
		status = all[0].arg(1)
	}
	for _, z := range block.all("limit_req_zone") {
		key, ok := r.limitKey(z.arg(1))
		if !ok {
			r.note(z, draft.Decide, "the key of a limit can be the client's address, the host, the path, a header, a cookie or a parameter", "write a `limit` with `key`")
			continue
		}
		zone, _, _ := strings.Cut(z.option("zone"), ":")
		used := slices.Compact(slices.Sorted(slices.Values(bursts[zone])))
		if len(used) == 0 {
			used = []int{0}
		}
		slices.Reverse(used)
		for i, burst := range used {
			b := &draft.Block{Kind: "limit", Name: draft.Name(zone), Above: z.above}
			if i > 0 {
				b.Name, b.Above = burstName(zone, burst), nil
			}
			b.Set("rate", draft.Quote(strings.Replace(z.option("rate"), "r/", "/", 1)))
			if key != "client" {
				b.Set("key", key)
			}
			b.Set("burst", strconv.Itoa(burst+1)) // nginx counts it on top of one request.
			b.Number("status", status)
			r.limited[b.Name] = true
			r.draft.Parts = append(r.draft.Parts, b)
		}
	}
}

func burstName(zone string, burst int) string {
	return draft.Name(zone + "-burst-" + strconv.Itoa(burst))
}

func (r *reader) limitKey(written string) (key string, ok bool) {
	pieces, err := textWith(r.textMap, strings.NewReplacer("$server_name", "$host", "${server_name}", "$host").Replace(written))
	var values []string
	for _, p := range pieces {
		if p.Value != "" {
			values = append(values, p.Value)
		}
	}
	key, ok = draft.LimitKey(values)
	return key, ok && err == nil
}

// limits returns the names of those that count for a location.
func (s *site) limits(l location) (names []string) {
	for _, d := range s.nearest(l, "limit_req") {
		zone := d.option("zone")
		if !s.r.limited[draft.Name(zone)] {
			s.r.note(d, draft.Decide, "the zone "+zone+" is missing"+untilDecided, "give nginx.conf too, or write a `limit` of that name, and `limit` in the route")
			continue
		}
		if own := burstName(zone, burstOf(d)); s.r.limited[own] {
			names = append(names, own)
			s.r.note(d, draft.Changed, "requests to other locations of the zone do not use up this smaller burst", "")
		}
		names = append(names, draft.Name(zone))
		if burstOf(d) > 0 && !slices.Contains(d.words, "nodelay") {
			s.r.note(d, draft.Changed, "nginx delays the requests of a burst; skein passes them at once, and refuses more",
				"raise `burst` if clients must not be refused")
		}
	}
	return names
}

// withMaxBody gives rules the size that bodies may have in a location, unless they have one.
func (s *site) withMaxBody(l location, rules []draft.Rule) []draft.Rule {
	size := "1MiB" // It is nginx's default.
	if all := s.nearest(l, "client_max_body_size"); len(all) > 0 {
		if own, ok := bytes(all[0].arg(1)); ok {
			size = own
		}
	}
	for i := range rules {
		rules[i].With.MaxBody = orElse(rules[i].With.MaxBody, size)
	}
	return rules
}

// unlimited reports whether a location has a limit that is not converted.
func (s *site) unlimited(l location) bool {
	return slices.ContainsFunc(s.nearest(l, "limit_req"), func(d directive) bool {
		return !s.r.limited[draft.Name(d.option("zone"))]
	}) || slices.ContainsFunc(s.nearest(l, "limit_conn"), func(d directive) bool {
		return !s.r.done[place(d)]
	})
}
