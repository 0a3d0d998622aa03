package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// withPages adds to the rule of a location the pages that its `error_page` lines fetch from a location with `proxy_pass`.
func (s *site) withPages(l location, rule draft.Rule) draft.Rule {
	if _, leads := rule.Do.(draft.To); !leads {
		return rule
	}
	_, _, files := s.serves(l)
	word := "proxy_intercept_errors"
	if l.last("fastcgi_pass").name() != "" {
		word = "fastcgi_intercept_errors"
	}
	servers := !files && slices.ContainsFunc(s.nearest(l, word), func(d directive) bool { return d.arg(1) == "on" })
	for _, d := range s.nearest(l, "error_page") {
		statuses, answer := s.fetchedFor(d)
		to, proxied := s.pageLocation(d.arg(len(d.words)-1), answer)
		if !files && !servers { // nginx's own errors alone
			statuses = slices.DeleteFunc(statuses, func(n string) bool { return n < "502" || n > "504" })
		}
		if !proxied || len(statuses) == 0 {
			continue
		}
		s.r.done[place(d)] = true
		p := &draft.Block{Kind: "page", Above: d.above, Bare: true}
		if len(statuses) == 1 {
			p.Set("status", statuses[0])
		} else {
			p.Set("status", "["+strings.Join(statuses, ", ")+"]")
		}
		if why := s.fetchFrom(p, to, d.arg(len(d.words)-1), &rule, files); why != "" {
			s.r.note(d, draft.Decide, why, "write a `page` with `backend` in the route")
			continue
		}
		if answer != "" {
			p.Set("keep_status", "false")
		}
		if answer == "=200" {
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

// fetchedFor reads the statuses of an `error_page`, and its "=" or "=200". There are none if it is also for requests that nginx refuses or answers itself.
func (s *site) fetchedFor(d directive) (statuses []string, answer string) {
	for _, w := range d.words[1:max(1, len(d.words)-1)] {
		n, _ := strconv.Atoi(w)
		switch {
		case w == "=", w == "=200":
			answer = w
		case n < 400, n > 599, n == 401, n == 407, n >= 494 && n <= 499,
			n == 403 && len(every(s.around, "deny"))+len(every(s.around, "auth_request")) > 0,
			slices.ContainsFunc(every(s.directive, "return"), func(r directive) bool { return r.args() == w }):
			return nil, ""
		default:
			statuses = append(statuses, w)
		}
	}
	if slices.Contains(statuses, "502") && !slices.Contains(statuses, "503") {
		statuses = append(statuses, "503") // which skein answers when no server can be reached
	}
	return statuses, answer
}

// pageLocation finds the location with `proxy_pass` that answers the path or name of a page.
func (s *site) pageLocation(uri, answer string) (to location, proxied bool) {
	return remembered(s, "page "+answer+" "+uri, func() (location, bool) { return s.findPage(uri, answer) })
}

func (s *site) findPage(uri, answer string) (to location, proxied bool) {
	if _, file := s.rootOf(uri); strings.HasPrefix(uri, "/") && !strings.Contains(uri, "$") && (!file || answer != "") {
		found, _ := s.landings("", uri)
		to = found[0].location
	}
	for _, d := range s.all("location") {
		if strings.HasPrefix(uri, "@") && d.arg(1) == uri {
			to = location{directive: d, path: "/"}
		}
	}
	to.inner = slices.DeleteFunc(slices.Clone(to.inner), func(d directive) bool { return d.name() == "internal" })
	return to, to.last("proxy_pass").name() != ""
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
		return "the location of the page sets other request headers, and a page is fetched with those of the route"
	}
	if rule.With.Response.String() != from.With.Response.String() || !slices.Equal(rule.With.Limits, from.With.Limits) {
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
