package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// connLimits converts the `limit_conn` lines that count for l. In `http`, nginx counts only the
// connections with an open request. ok is false if a line cannot be converted.
func (s *site) connLimits(l location) (names []string, ok bool) {
	ok = true
	for _, d := range s.nearest(l, "limit_conn") {
		name, why := s.connLimit(l, d)
		if why == "" && s.stream && names != nil {
			why = "a frontend has only one limit of connections"
		}
		switch {
		case why == "":
			names = append(names, name)
		case s.stream:
			s.r.note(d, draft.Decide, why, "write a `limit` with `connections`, or `max_connections`, in the frontend")
		default:
			s.r.note(d, draft.Decide, why+untilDecided, "give nginx.conf too, or write a `limit` with `max_requests`")
			ok = false
		}
	}
	return names, ok
}

// connLimit writes the limit for one line, unless it exists, or returns why that is not possible.
func (s *site) connLimit(l location, d directive) (name, why string) {
	zones := s.around.all("limit_conn_zone")
	i := slices.IndexFunc(zones, func(z directive) bool { return strings.HasPrefix(z.option("zone"), d.arg(1)+":") })
	if i < 0 {
		return "", "the zone " + d.arg(1) + " is missing"
	}
	written := serverNameUse.Replace(zones[i].arg(1))
	perServer := written != zones[i].arg(1)
	if s.stream && (s.udp || !strings.HasSuffix(written, "remote_addr")) {
		return "", "skein limits only the TCP connections of each client address"
	}
	key, ok := s.r.limitKey(written, perServer)
	if !ok {
		return "", "skein cannot count by " + zones[i].arg(1)
	}
	zone := d.arg(1)
	if perServer {
		zone += "-" + serverName(s.directive)
	}
	b := &draft.Block{Place: place(d), Kind: "limit"}
	if key != "client" {
		b.Set("key", key)
	}
	if s.stream {
		b.Number("connections", d.arg(2))
	} else {
		b.Number("max_requests", d.arg(2))
		b.Number("status", orElse(s.written(l, "limit_conn_status").arg(1), "503"))
	}
	if s.r.connZones[zone] == nil {
		s.r.connZones[zone] = map[string]string{}
	}
	uses, text := s.r.connZones[zone], b.Text()
	if uses[text] == "" {
		if len(uses) > 0 {
			s.r.note(d, draft.Changed, "it does not count the places of the zone that have another number or status", "")
		}
		b.Name = draft.Unique(draft.Name(zone), s.r.limited)
		uses[text] = b.Name
		s.r.draft.Parts = append(s.r.draft.Parts, b)
	}
	return uses[text], ""
}

// connLimitsOnTheWay returns the limits of the first location with some that a request to l passes.
func (s *site) connLimitsOnTheWay(l location) []string {
	names, _ := s.connLimits(l)
	if names != nil || len(every(s.directive, "limit_conn")) == 0 {
		return names
	}
	for _, to := range s.fallbacks(l) {
		if names, _ = s.connLimits(to); names != nil {
			s.r.note(s.written(to, "limit_conn"), draft.Changed, "it also counts the files of a location whose `try_files` leads here",
				"write a route without `limit` for the paths of the files")
			break
		}
	}
	return names
}
