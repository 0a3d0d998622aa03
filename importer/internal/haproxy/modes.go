package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// HAProxy lets a TCP frontend lead to HTTP backends, and changes the mode of each connection when
// it has chosen one. In skein, the mode belongs to the frontend. This file chooses it.

func isTCP(t *site) bool { return t.tcp }

// httpFetch matches a fetch that is true only for HTTP requests.
var httpFetch = draft.Pattern(`^((req\.)?(f?hdr|cook)|path|url|base|method)(_\w+)?([(,]|$)`)

// upgrade makes a TCP frontend an HTTP one if only HTTP clients reach its servers: each of its
// backends has that mode, or is chosen by a part of the request.
func (t *site) upgrade() {
	if !t.tcp || t.kind != "frontend" {
		return
	}
	isHTTP := func(name string) bool { return t.r.sites[name] != nil && !t.r.sites[name].tcp }
	if !slices.ContainsFunc(t.backendNames(), isHTTP) || t.to.no > 0 && !isHTTP(t.to.word(1)) {
		return
	}
	t.tcp = slices.ContainsFunc(t.rules, func(r rule) bool {
		return r.words[0] == "use_backend" && !isHTTP(r.word(1)) && !t.needsRequest(r.line)
	})
}

// leadsToTCP reports whether an HTTP frontend has a TCP backend, as it may after its upgrade.
func (t *site) leadsToTCP() bool {
	return !t.tcp && slices.ContainsFunc(t.backendNames(), func(name string) bool {
		return t.r.sites[name] != nil && t.r.sites[name].tcp
	})
}

// needsRequest reports whether the condition of a `use_backend` can only be true for HTTP.
func (t *site) needsRequest(l line) bool {
	words := l.from(3)
	if l.word(2) != "if" || slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, "!") }) {
		return false
	}
	var fetches []string
	for i, word := range words {
		if word == "{" {
			fetches = append(fetches, l.word(i+4))
		}
		for _, acl := range t.acls[word] {
			fetches = append(fetches, acl.word(2))
		}
	}
	return fetches != nil && !slices.ContainsFunc(fetches, func(f string) bool { return !httpFetch().MatchString(f) })
}

// users returns the sections that lead to t.
func (t *site) users() []*site {
	return slices.DeleteFunc(slices.Clone(t.r.all), func(f *site) bool {
		return f.kind == "backend" || !slices.Contains(f.backendNames(), t.name)
	})
}

// followFrontends reports a backend whose frontends have another mode. It takes their mode if they
// agree, unless it has rules, whose meaning depends on the mode.
func (t *site) followFrontends() {
	if t.kind != "backend" {
		return
	}
	users := t.users()
	if !slices.ContainsFunc(users, func(f *site) bool { return f.tcp != t.tcp }) {
		return
	}
	if t.tcp {
		t.r.note(t.line, draft.Changed, "its frontend is for HTTP now, so the rules choose a backend for each request, and these servers get X-Forwarded-For", "")
	} else {
		t.r.note(t.line, draft.Changed, "a tcp frontend passes its connections on unread, without X-Forwarded-For, sticky cookies or error pages", "for those, lead them to an HTTP frontend on a loopback port")
	}
	if len(t.rules) == 0 && !slices.ContainsFunc(users, func(f *site) bool { return f.tcp == t.tcp }) {
		t.tcp = !t.tcp
	}
}
