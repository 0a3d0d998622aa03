package keepalived

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// ipRoutes adds the virtual_routes to v that all hosts have and that ip_route can express. The others become hooks of their hosts.
func (r *reader) ipRoutes(v *draft.VIP, in *instance) {
	routes, _ := in.find("virtual_routes")
	for _, line := range routes.inner {
		if b := in.ipRoute(line); b != nil {
			v.Rest.Add(b)
		}
	}
}

// ipRoute converts a line of virtual_routes, or returns nil.
func (in *instance) ipRoute(line node) *draft.Block {
	for _, other := range in.onHosts {
		routes, _ := other.find("virtual_routes")
		if !slices.ContainsFunc(routes.inner, func(o node) bool { return slices.Equal(o.words, line.words) }) {
			return nil
		}
	}
	values := map[string]string{}
	for words := ipWords(line); len(words) > 0; {
		if name := routeWords[words[0]]; name != "" && len(words) > 1 && values[name] == "" {
			values[name], words = words[1], words[2:]
		} else if values["to"] == "" {
			values["to"], words = words[0], words[1:]
		} else {
			return nil
		}
	}
	if values["to"] = destination(values["to"], strings.Contains(values["via"], ":")); values["to"] == "" {
		return nil
	}
	b := &draft.Block{Kind: "ip_route", Above: line.above}
	for _, name := range []string{"to", "via", "interface", "source"} {
		if values[name] != "" {
			b.Set(name, draft.Quote(values[name]))
		}
	}
	for _, name := range []string{"metric", "table"} {
		if _, err := strconv.Atoi(values[name]); err == nil {
			b.Number(name, values[name])
		} else if values[name] != "" {
			return nil
		}
	}
	return b
}

var routeWords = map[string]string{"to": "to", "via": "via", "dev": "interface", "src": "source", "metric": "metric", "table": "table"}

// destination returns the network that a route names, or "".
func destination(to string, six bool) string {
	switch {
	case to == "default6" || to == "default" && six:
		return "::/0"
	case to == "default":
		return "0.0.0.0/0"
	}
	if a, err := netip.ParseAddr(to); err == nil {
		return netip.PrefixFrom(a, a.BitLen()).String()
	}
	if p, err := netip.ParsePrefix(to); err == nil {
		return p.Masked().String()
	}
	return ""
}

// ipWords returns a route or rule without the words that only keepalived has.
func ipWords(line node) []string {
	words := slices.DeleteFunc(slices.Clone(line.words), func(w string) bool { return w == "no_track" })
	if i := slices.Index(words, "gw"); i >= 0 {
		words[i] = "via"
	}
	if i := slices.Index(words, "or"); i >= 2 && i+1 < len(words) { // via A or B
		return slices.Concat(words[:i-2], words[i+2:], []string{"nexthop", "via", words[i-1], "nexthop", "via", words[i+1]})
	}
	return words
}
