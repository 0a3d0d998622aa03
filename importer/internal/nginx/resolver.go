package nginx

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// resolver converts the DNS servers. nginx asks them only for the names that it looks up while it
// runs, and skein for all. So one that is there for OCSP must not replace those of the host, and a
// public one must not get names that only the host may know.
func (r *reader) resolver(block directive) {
	late, early := r.lookups(block)
	for _, d := range every(block, "resolver") {
		servers, public := dnsServers(d)
		switch {
		case !late:
			r.note(d, draft.Dropped, "nginx looks up no server with it", "")
		case servers == nil, early && public:
			r.note(d, draft.Changed, "skein uses the DNS servers of its host", "write a `resolver` block for others")
		case !r.draft.SetResolver(servers):
			r.note(d, draft.Decide, "skein has one list of DNS servers, and an earlier line has set it", "write servers that know all names into the `resolver` block")
		default:
			r.note(d, draft.Changed, "skein asks these servers for all names, at its own intervals", "")
		}
	}
}

var (
	variableHost = draft.Pattern(`^\w+ "?(\w+://)?([^/$]*\.)?\$`)
	namedHost    = draft.Pattern(`^(?:\w+://)?([A-Za-z][\w.-]*)`)
)

// lookups reports whether nginx looks up names of servers while it runs, and when it starts.
func (r *reader) lookups(block directive) (late, early bool) {
	for _, word := range spelledOut("server *_pass") {
		for _, d := range every(block, word) {
			if slices.Contains(d.words, "resolve") || variableHost().MatchString(orElse(d.written, strings.Join(d.words, " "))) {
				late = true
			} else if m := namedHost().FindStringSubmatch(d.arg(1)); m != nil && m[1] != "unix" && m[1] != "localhost" {
				early = early || r.upstreamsOf[r.upstreamName(m[1])].name() == ""
			}
		}
	}
	return late, early
}

func dnsServers(d directive) (servers []string, public bool) {
	for _, word := range d.words[1:] {
		at, err := netip.ParseAddrPort(word)
		if err != nil {
			at, err = netip.ParseAddrPort(word + ":53")
		}
		if err == nil {
			servers = append(servers, at.String())
			public = public || at.Addr().IsGlobalUnicast() && !at.Addr().IsPrivate()
		}
	}
	return servers, public
}
