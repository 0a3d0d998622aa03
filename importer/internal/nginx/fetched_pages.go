package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// withPages adds to the rule of a location the pages that its `error_page` lines fetch from a location with `proxy_pass`.
func (s *site) withPages(l location, rule draft.Rule) draft.Rule {
	if _, leads := rule.Do.(draft.To); !leads {
		return rule
	}
	_, _, files := s.serves(l)
	servers := s.intercepts(l)
	for _, d := range s.nearest(l, "error_page") {
		to, uri, found := s.pageLocation(d.arg(len(d.words) - 1))
		if !found || !s.fetches(to, uri) {
			continue
		}
		e, ok := s.fetchedFor(l, d)
		if !files && !servers { // nginx's own errors alone
			e.statuses = slices.DeleteFunc(e.statuses, func(n string) bool { return n < "502" || n > "504" })
		}
		if !ok || len(e.statuses) == 0 {
			continue
		}
		s.r.done[d.id()] = true
		p, answer := e.block(), e.answer
		to.inner = slices.DeleteFunc(slices.Clone(to.inner), func(d directive) bool { return d.name() == "internal" })
		if why := s.fetchFrom(p, to, uri, &rule, files); why != "" {
			s.r.note(d, draft.Decide, why, "write a `page` with `backend` in the route")
			continue
		}
		if answer != "" {
			p.Set("keep_status", "false")
		}
		if len(answer) > len("=") {
			s.r.note(d, draft.Changed, "the client gets the status that the page's backend sends", "")
		}
		if servers {
			p.Set("servers", "true")
		}
		s.r.note(d, draft.Changed, "a request with a body may get the error instead of the page", "see `page` in the configuration reference")
		rule.With.Pages = append(rule.With.Pages, p)
	}
	return rule
}

// fetches reports whether a server sends the page uri of the location to. A front controller would
// need the client's own path, which a page with a path does not pass on.
func (s *site) fetches(to location, uri string) bool {
	script := to.last("fastcgi_pass").name() != "" && uri != "" && !strings.Contains(uri, "/index"+programEnding)
	return to.last("return").name() == "" && (script || to.last("proxy_pass").name() != "")
}

// fetchedFor reads an `error_page` that a server sends. skein fetches none for its own refusals. So
// it is not ok if nginx uses the page to serve such requests after all.
func (s *site) fetchedFor(l location, d directive) (e errorPage, ok bool) {
	e, ok = s.errorPage(l, d)
	if ok && s.refusesWith(d.words) {
		if e.answer != "" {
			return e, false
		}
		s.r.note(d, draft.Changed, "a `return`, `deny`, login or limit gets skein's own page", "write a `page` with `file`")
	}
	return e, ok
}

// refusesWith reports whether the server may itself respond with one of the statuses.
func (s *site) refusesWith(statuses []string) bool {
	return slices.ContainsFunc(statuses, func(status string) bool {
		return slices.Contains([]string{"400", "401", "407", "413", "429"}, status) ||
			status == "403" && len(every(s.around, "deny"))+len(every(s.around, "auth_request")) > 0 ||
			slices.ContainsFunc(every(s.directive, "return"), func(r directive) bool { return r.args() == status })
	})
}

// fetchFrom writes backend, path and host of a page of the rule from. It returns why that is not possible, or "".
func (s *site) fetchFrom(p *draft.Block, to location, uri string, from *draft.Rule, files bool) (why string) {
	if guards(to.directive) || strings.Contains(to.last("proxy_pass").arg(1), "$") ||
		slices.ContainsFunc(to.inner, func(d directive) bool {
			return slices.Contains([]string{"if", "return", "rewrite", "limit_except"}, d.name())
		}) {
		return "the location of the page has rules or variables, and a page goes straight to its backend"
	}
	rule, _ := s.pass(to, from.When, s.secure)
	backend, leads := rule.Do.(draft.To)
	if !leads || rule.With.Auth != "" && rule.With.Auth != from.With.Auth {
		return "the location of the page is not open to all clients of the route"
	}
	if files && from.With.Request.String() == (draft.Headers{}).String() {
		from.With.Request = rule.With.Request
	}
	if rule.With.Request.String() != from.With.Request.String() {
		// The page's server may trust a header that the route lets clients send.
		if !from.With.Request.Covers(rule.With.Request) {
			return "the location of the page sets other request headers, and a page is fetched with those of the route"
		}
		s.r.note(to.directive, draft.Changed, "as a page, it gets the request headers of the route that has failed", "")
	}
	from.With.Response = withImplied(from.With.Response, rule.With.Response)
	if withoutImplied(rule.With.Response).String() != withoutImplied(from.With.Response).String() || !slices.Equal(rule.With.Limits, from.With.Limits) {
		s.r.note(to.directive, draft.Changed, "as a page, it has the response headers and limits of the route that has failed", "")
	}
	p.Set("backend", draft.Quote(backend.Backend))
	if strings.HasPrefix(uri, "/") {
		p.Set("path", draft.Quote(to.passedPath(uri)))
	} else if slices.ContainsFunc(from.With.Rewrite, func(i draft.Item) bool { return i.Word != "host" }) {
		return "the route changes the path, and the backend of the page would get the changed one"
	}
	portless := slices.ContainsFunc(s.nearest(to, "proxy_set_header"), func(d directive) bool { return strings.EqualFold(d.args(), "Host $host") })
	if host := hostOf(rule); host != hostOf(*from) || portless {
		if host == `"${host}"` && !portless {
			s.r.note(to.directive, draft.Changed, "as a page, its server gets the client's host without the port", "")
		}
		p.Set("host", host)
	}
	return ""
}

// passedPath is what the server of l is asked for: a path in `proxy_pass` replaces that of the location.
func (l location) passedPath(uri string) string {
	_, server, _ := strings.Cut(l.last("proxy_pass").arg(1), "://")
	if socket, is := strings.CutPrefix(server, "unix:"); is {
		_, server, _ = strings.Cut(socket, ":")
	}
	if _, path, has := strings.Cut(server, "/"); has {
		return "/" + path + strings.TrimPrefix(uri, l.path)
	}
	return uri
}

// hostOf is the text of the host that the servers of a rule are asked for.
func hostOf(r draft.Rule) string {
	for _, i := range r.With.Rewrite {
		if i.Word == "host" {
			return i.Value
		}
	}
	return `"${host}"`
}
