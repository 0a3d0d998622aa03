package nginx

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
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

// limitUse is a `limit_req` in one server or location that it applies to.
type limitUse struct {
	directive
	server, status string
}

// limitUses returns the uses in a block and below it. Those of inner blocks come first.
func limitUses(d directive, active []directive, server, status string) (all []limitUse) {
	if own := d.all("limit_req"); len(own) > 0 {
		active = own
	}
	if status = orElse(d.last("limit_req_status").arg(1), status); d.name() == "server" {
		server = serverName(d)
	}
	for _, i := range slices.Concat(d.all("server"), d.all("location")) {
		all = append(all, limitUses(i, active, server, status)...)
	}
	for _, a := range active {
		if d.name() != "http" {
			all = append(all, limitUse{a, server, status})
		}
	}
	return all
}

// serverName returns the value of $server_name.
func serverName(server directive) string {
	if all := server.all("server_name"); len(all) > 0 {
		return strings.ToLower(all[0].arg(1))
	}
	return ""
}

var serverNameUse = strings.NewReplacer("${server_name}", "", "$server_name", "")

// limits makes a `limit` of each zone, with the largest burst that is used with it. Each smaller
// burst becomes another limit, which its locations have beside that of the zone. A zone whose key
// has $server_name becomes such limits for each server.
func (r *reader) limits(block directive) {
	uses := map[string][]limitUse{}
	for _, u := range limitUses(block, nil, "", "503") {
		uses[u.option("zone")] = append(uses[u.option("zone")], u)
	}
	for _, z := range block.all("limit_req_zone") {
		zone, _, _ := strings.Cut(z.option("zone"), ":")
		written := serverNameUse.Replace(z.arg(1))
		apart := written != z.arg(1)
		key, ok := r.limitKey(written, apart)
		if !ok {
			r.note(z, draft.Decide, "the key of a limit can be the client's address, the host, the path, a header, a cookie or a parameter", "write a `limit` with `key`")
			continue
		}
		r.zones[zone] = apart
		var names []string
		byName := map[string][]limitUse{}
		for _, u := range uses[zone] {
			name := r.limitName(zone, u.server)
			if byName[name] = append(byName[name], u); len(byName[name]) == 1 {
				names = append(names, name)
			}
		}
		if names == nil {
			r.limit(z, zone, key, []limitUse{{z, "", "503"}})
		}
		for _, name := range names {
			r.limit(z, name, key, byName[name])
		}
	}
}

// limitName returns the name of the limit that counts for a zone in a server.
func (r *reader) limitName(zone, server string) string {
	if r.zones[zone] && server != "" {
		return draft.Name(zone + "-" + server)
	}
	return draft.Name(zone)
}

// limit writes the limits for some uses of the zone z.
func (r *reader) limit(z directive, name, key string, uses []limitUse) {
	var bursts []int
	for _, u := range uses {
		bursts = append(bursts, burstOf(u.directive))
	}
	bursts = slices.Compact(slices.Sorted(slices.Values(bursts)))
	slices.Reverse(bursts)
	for i, burst := range bursts {
		b := &draft.Block{Place: place(z), Kind: "limit", Name: draft.Name(name), Above: z.above}
		if i > 0 {
			b.Name, b.Above = burstName(name, burst), nil
		}
		b.Set("rate", draft.Quote(strings.Replace(z.option("rate"), "r/", "/", 1)))
		if key != "client" {
			b.Set("key", key)
		}
		b.Set("burst", strconv.Itoa(burst+1)) // nginx counts it on top of one request.
		b.Number("status", uses[0].status)
		r.limited[b.Name], r.statuses[b.Name] = true, uses[0].status
		r.draft.Parts = append(r.draft.Parts, b)
	}
}

func burstName(zone string, burst int) string {
	return draft.Name(zone + "-burst-" + strconv.Itoa(burst))
}

// limitKey converts a key. With always, a request without its values is counted too.
func (r *reader) limitKey(written string, always bool) (key string, ok bool) {
	pieces, err := textWith(r.textMap, written)
	var values []string
	for _, p := range pieces {
		if p.Value != "" {
			values = append(values, p.Value)
		}
		always = always || p.Plain != "" // nginx exempts only an empty key.
	}
	if always && !slices.Contains(values, "client") {
		values = append(values, r.constantKey())
	}
	key, ok = draft.LimitKey(values)
	return key, ok && err == nil
}

// constantKey returns a value that is the same for all requests.
func (r *reader) constantKey() string {
	const id = "$" // No variable has this name.
	if r.textMaps[id] == "" {
		b := &draft.Block{Kind: "map", Name: draft.Unique("everybody", r.tabled)}
		b.Set("patterns", `{ "^" = "all" }`)
		r.draft.Parts = append(r.draft.Parts, b)
		r.textMaps[id] = "map(" + draft.Quote(b.Name) + ")"
	}
	return r.textMaps[id]
}

// limits returns the names of those that count for a location.
func (s *site) limits(l location) (names []string) {
	for _, d := range s.nearest(l, "limit_req") {
		zone := s.r.limitName(d.option("zone"), serverName(s.directive))
		if !s.r.limited[zone] {
			s.r.note(d, draft.Decide, "the zone "+zone+" is missing"+untilDecided, "give nginx.conf too, or write a `limit` of that name, and `limit` in the route")
			continue
		}
		if own := burstName(zone, burstOf(d)); s.r.limited[own] {
			names = append(names, own)
			s.r.note(d, draft.Changed, "requests to other locations of the zone do not use up this smaller burst", "")
		}
		names = append(names, zone)
		if own, _ := s.active(l, "limit_req_status"); orElse(own.arg(1), "503") != s.r.statuses[zone] {
			s.r.note(d, draft.Changed, "a limit has one status, so refused requests get "+s.r.statuses[zone]+" as in other places of the zone", "")
		}
		if burstOf(d) > 0 && !slices.Contains(d.words, "nodelay") {
			s.r.note(d, draft.Changed, "nginx delays the requests of a burst; skein passes them at once, and refuses more",
				"raise `burst` if clients must not be refused")
		}
	}
	return names
}

// withMaxBody gives rules the size that bodies may have in a location, unless they have one.
func (s *site) withMaxBody(l location, rules []draft.Rule) []draft.Rule {
	for i := range rules {
		rules[i].With.MaxBody = orElse(rules[i].With.MaxBody, s.maxBody(l))
	}
	return rules
}

// maxBody returns the size that a body may have to pass all of the locations.
func (s *site) maxBody(passed ...location) (size string) {
	for _, l := range passed {
		d, _ := s.active(l, "client_max_body_size")
		own, _ := bytes(d.arg(1))
		size = smallerSize(size, orElse(own, "1MiB")) // It is nginx's default.
	}
	return size
}

// sizeOf returns the number that a result of bytes stands for. Nothing and 0 are no limit.
func sizeOf(size string) float64 {
	digits := strings.TrimRight(size, "KMGiB")
	if n, _ := strconv.ParseFloat(digits, 64); n > 0 && digits != size {
		return math.Ldexp(n, 10*strings.IndexByte("BKMG", size[len(digits)]))
	}
	return math.Inf(1)
}

// smallerSize returns the stricter of two results of bytes. a may be empty.
func smallerSize(a, b string) string {
	if a != "" && sizeOf(a) <= sizeOf(b) {
		return a
	}
	return b
}

// unlimited reports whether a location has a limit that is not converted.
func (s *site) unlimited(l location) bool {
	_, converted := s.connLimits(l)
	return !converted || slices.ContainsFunc(s.nearest(l, "limit_req"), func(d directive) bool {
		return !s.r.limited[s.r.limitName(d.option("zone"), serverName(s.directive))]
	})
}
