package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// A browser sends the requests for all names of a certificate over one HTTP/2 connection (RFC 9113,
// 9.1.1). The name in the handshake then does not say which site a request is for.

// noteReusedConnections asks for a decision where the import may turn HTTP/2 on for a frontend that
// routes by that name. A `bind` that names its protocols keeps them.
func (t *site) noteReusedConnections() {
	namesProtocols := func(word string) bool { return word == "alpn" || word == "npn" || word == "no-alpn" }
	turnsOn := func(l line) bool {
		return slices.Contains(l.words, "ssl") && !strings.HasPrefix(l.word(1), "quic") && !slices.ContainsFunc(l.words, namesProtocols)
	}
	if l, routes := t.routeBySNI(); routes && !t.tcp && slices.ContainsFunc(t.binds, turnsOn) {
		t.r.note(l, draft.Decide, "skein offers HTTP/2 here, and haproxy before 2.8 does not. "+
			"Browsers then use one connection for all names of a certificate, and reach the site of the first name",
			"route by `host` instead of `sni`, or write `http2 = false` in the frontend")
	}
}

// routeBySNI returns the first rule of a frontend or its backends that chooses a backend or a
// server by the name in the TLS handshake.
func (t *site) routeBySNI() (first line, found bool) {
	sections := []*site{t}
	for _, name := range t.backendNames() {
		if to := t.r.sites[name]; to != nil {
			sections = append(sections, to)
		}
	}
	for _, s := range sections {
		lines, carriers := s.effective(), []string{"ssl_fc_sni"}
		carries := func(word string) bool {
			return slices.ContainsFunc(carriers, func(c string) bool { return strings.Contains(word, c) })
		}
		for _, l := range lines { // A variable carries the name on.
			if _, name, sets := strings.Cut(strings.Join(l.words, " "), " set-var"); sets && slices.ContainsFunc(untilCondition(l.words), carries) {
				_, name, _ = strings.Cut(name, "(")
				carriers = append(carriers, "var("+name[:strings.IndexAny(name+")", ",)")])
			}
		}
		acls := map[string]bool{}
		for _, l := range lines {
			if l.word(0) == "acl" && carries(l.word(2)) {
				acls[l.word(1)] = true
			}
		}
		reads := func(word string) bool { return carries(word) || acls[strings.TrimPrefix(word, "!")] }
		for _, l := range lines {
			if (l.word(0) == "use_backend" || l.word(0) == "use-server") && (carries(l.word(1)) || slices.ContainsFunc(l.from(2), reads)) {
				return l, true
			}
		}
	}
	return first, false
}
