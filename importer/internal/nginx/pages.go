package nginx

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// pagesDiffer reports whether the servers or locations of a frontend have pages of their own, which
// the frontend cannot have for all.
func pagesDiffer(sites []*site) bool {
	return slices.ContainsFunc(sites, func(s *site) bool {
		return slices.ContainsFunc([]string{"error_page", "proxy_intercept_errors", "fastcgi_intercept_errors", "grpc_intercept_errors"}, func(name string) bool {
			n := len(every(s.directive, name))
			return n > len(s.all(name)) || n > 0 && len(sites) > 1
		})
	})
}

// located gives the pages and the limits of open requests of l to the rules that end there. A rule
// that has gone on to another location has those of that one.
func (s *site) located(l location, rules []draft.Rule) []draft.Rule {
	var pages []*draft.Block
	if s.routePages && len(every(s.around, "error_page")) > 0 {
		for _, at := range append(s.fallbacks(l), l) {
			pages = append(pages, s.pages(at)...)
		}
	}
	for i := range rules {
		r := &rules[i]
		if r.Located {
			continue
		}
		r.Located, r.With.Logging = true, cmp.Or(r.With.Logging, s.logging(l))
		answer, answers := r.Do.(draft.Respond)
		_, redirects := r.Do.(draft.Redirect)
		if h := r.With.Response; answers && answer.Status >= 400 && len(h.Set)+len(h.Add) == 0 && r.Name != "undecided" {
			r.With.Response = s.headed(l, answer).Response
		}
		for _, p := range pages {
			// Besides the status of the route itself, only that for a large body can occur without a server.
			statuses := p.Items[0].Value
			occurs := !redirects && !answers || strings.Contains(statuses, "413") || answers && strings.Contains(statuses, strconv.Itoa(answer.Status))
			if occurs && !slices.ContainsFunc(r.With.Pages, func(o *draft.Block) bool { return o.Text() == p.Text() }) {
				r.With.Pages = append(slices.Clip(r.With.Pages), p)
			}
		}
		if _, drops := r.Do.(draft.Drop); !redirects && !answers && !drops && !r.With.Internal {
			r.With.Limits = slices.Concat(r.With.Limits, s.connLimitsOnTheWay(l))
		}
		if !redirects && (!answers || answer.Status >= 400) {
			_, _, files := s.serves(l)
			hasServers := !answers && (!files || len(s.fallbacks(l)) > 0)
			r.With.Response.Then = slices.Concat(r.With.Response.Then, s.offPages(l, r.With.Response, hasServers))
		}
	}
	return rules
}

// pages converts the `error_page` lines of l that need no server. withPages has the others.
func (s *site) pages(l location) (all []*draft.Block) {
	for _, d := range s.nearest(l, "error_page") {
		if p := s.page(l, d); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// errorPage is an `error_page` line.
type errorPage struct {
	directive
	statuses []string
	answer   string // "=" or "=200" if the client gets another status than the error's
	target   string
}

// errorPage reads d. It is not ok if skein has no pages for one of its statuses.
func (s *site) errorPage(l location, d directive) (e errorPage, ok bool) {
	e = errorPage{directive: d, target: d.arg(len(d.words) - 1)}
	for _, w := range d.words[1:max(1, len(d.words)-1)] {
		switch n, _ := strconv.Atoi(w); {
		case strings.HasPrefix(w, "="):
			e.answer = w
		case n == 497:
			s.r.note(d, draft.Changed, "a client that sends plain HTTP to a port with TLS gets 400, not this page", "")
		case n >= 494 && n <= 499:
			s.r.note(d, draft.Changed, "skein has no page for nginx's own code "+w, "")
		case n < 400 || n > 599:
			return e, false
		default:
			e.statuses = append(e.statuses, strconv.Itoa(n))
		}
	}
	if len(e.statuses) == 1 && e.answer == "="+e.statuses[0] {
		e.answer = ""
	}
	has503 := slices.ContainsFunc(s.nearest(l, "error_page"), func(d directive) bool { return slices.Contains(d.words, "503") })
	if slices.Contains(e.statuses, "502") && has503 && !slices.Contains(e.statuses, "503") {
		s.r.note(d, draft.Changed, "while no server can be reached, clients get the page for 503", "")
	} else if slices.Contains(e.statuses, "502") { // skein responds with 503 if no server can be reached.
		standin.Add(&e.statuses, "503")
	}
	return e, true
}

func (e errorPage) block() *draft.Block {
	p := &draft.Block{Place: place(e.directive), Kind: "page", Above: e.above, Bare: true}
	if len(e.statuses) == 1 {
		p.Set("status", e.statuses[0])
	} else {
		p.Set("status", "["+strings.Join(e.statuses, ", ")+"]")
	}
	return p
}

// page converts one line, or returns nil. A line that is never marked as done needs a decision.
func (s *site) page(l location, d directive) *draft.Block {
	e, ok := s.errorPage(l, d)
	if !ok {
		return nil
	}
	p := e.block()
	to, uri, found := s.pageLocation(e.target)
	switch {
	case e.statuses == nil:
	case found && s.fetches(to, uri):
		_, ok = s.fetchedFor(l, d)
	case found && to.last("fastcgi_pass").name() != "" && e.answer == "":
		s.r.note(d, draft.Changed, "errors get skein's page, and do not go to the application", "write `otherwise` in a `files` block whose missing files it should get")
	case found && to.last("return").name() != "":
		ok = s.returnedPage(p, e, to)
	case found:
		ok = s.filePage(p, e, to, uri)
	case strings.Contains(e.target, "://"):
		address, err := s.text(e.target)
		ok = err == nil
		s.redirectPage(p, e, address, orElse(strings.TrimPrefix(e.answer, "="), "302"))
	default:
		ok = false
	}
	s.r.done[d.id()] = s.r.done[d.id()] || ok
	if !ok || len(p.Items) == 1 {
		return nil
	}
	if s.intercepts(l) {
		p.Set("servers", "true")
		if slices.Contains(e.statuses, "401") || slices.Contains(e.statuses, "407") {
			s.r.note(d, draft.Changed, "a page does not replace the 401 or 407 of a server", "")
		}
	}
	return p
}

// pageLocation returns the location that gets a page's path or name, and the path that it serves.
// That is empty for a named location which keeps the request's own.
func (s *site) pageLocation(target string) (to location, uri string, found bool) {
	if to, found = s.namedLocation(target); found {
		to.path = "/"
		w := to.last("rewrite")
		if len(to.all("rewrite")) != 1 || outside(w) || !slices.Contains(everyPath, w.arg(1)) || !isFixedPath(w.arg(2)) {
			return to, "", true
		}
		target = w.arg(2)
		if w.arg(3) == "break" {
			to.inner = slices.DeleteFunc(slices.Clone(to.inner), func(d directive) bool { return d.name() == "rewrite" })
			return to, target, true
		}
	}
	if !isFixedPath(target) {
		return to, "", false
	}
	all, _ := s.landings("", target)
	return all[0].location, target, true
}

func isFixedPath(s string) bool { return strings.HasPrefix(s, "/") && !strings.Contains(s, "$") }

func (s *site) redirectPage(p *draft.Block, e errorPage, to draft.Text, status string) {
	p.Set("redirect", to.String())
	if status != "302" {
		s.r.note(e.directive, draft.Changed, "the redirect of a page has the status 302", "")
	}
}

// returnedPage converts a page whose location has a `return`.
func (s *site) returnedPage(p *draft.Block, e errorPage, to location) bool {
	if len(to.all("if"))+len(to.all("rewrite")) > 0 {
		return false
	}
	do, ok := s.answer(to.all("return")[0], to)
	switch do := do.(type) {
	case draft.Redirect:
		s.redirectPage(p, e, do.To, strconv.Itoa(do.Status))
	case draft.Respond:
		if len(do.Body) > 0 {
			p.Set("body", do.Body.String())
			p.Set("content_type", draft.Quote(orElse(do.ContentType, "text/plain")))
		}
		if e.answer == "=" || len(do.Body) == 0 {
			e.answer = "=" + strconv.Itoa(do.Status)
		}
		s.notePage(e, to)
	case draft.Drop:
		s.r.note(e.directive, draft.Changed, "clients get the error, and their connection is not dropped", "")
	}
	return ok
}

// notePage notes the status and the headers that a page does not get.
func (s *site) notePage(e errorPage, to location) {
	if e.answer != "" && !slices.Equal(e.statuses, []string{e.answer[1:]}) {
		s.r.note(e.directive, draft.Changed, "a page does not change the status of the error", "")
	}
	for _, h := range to.all("add_header") {
		if h.arg(3) == "always" && to.last("internal").name()+to.last("return").name() != "" && !strings.EqualFold(h.arg(1), "Content-Type") {
			s.r.note(h, draft.Changed, "a page does not get this header", "write `response_headers` with `always = true` in the route")
		}
	}
}

// filePage converts a page whose location has files.
func (s *site) filePage(p *draft.Block, e errorPage, to location, uri string) bool {
	uri, _, _ = strings.Cut(uri, "?")
	if tried := to.last("try_files").arg(1); isFixedPath(tried) {
		uri = tried
	}
	if uri == "" || slices.ContainsFunc(to.inner, func(d directive) bool { return slices.Contains(handlers, d.name()) }) {
		return false
	}
	if strings.HasSuffix(uri, "/") {
		uri += append(s.indexNames(to), "index.html")[0]
	}
	root, alias, has := s.serves(to)
	if !has || !path.IsAbs(root.arg(1)) || strings.HasSuffix(uri, programEnding) {
		s.r.note(e.directive, draft.Changed, "clients get skein's own page, because the location of "+uri+" has no absolute `root` with such a page", "write a `page` with `file`")
		return true
	}
	file := path.Join(root.arg(1), uri)
	if alias {
		file = path.Clean(root.arg(1) + strings.TrimPrefix(uri, orElse(to.alias, to.path)))
	}
	_, unreadable := s.r.opts.Read(file)
	unreadable = draft.Servable(unreadable)
	switch {
	case strings.Contains(file, "$"), alias && to.byExpression():
		return false
	case len(s.r.opts.Glob(path.Clean(root.arg(1)))) > 0 && unreadable != nil: // skein would refuse the page.
		s.r.note(e.directive, draft.Changed, draft.Unreadable(file, unreadable)+", so clients get skein's own page", "write a `page` with `file`")
	case (e.answer == "=" || e.answer == "=200") && !s.refusesWith(e.statuses):
		f := &draft.Block{Kind: "files"}
		f.Set("root", draft.Quote(path.Dir(file)))
		p.Set("backend", draft.Quote(s.r.filesBackend(root, path.Base(path.Dir(file)), f).Name))
		p.Set("path", draft.Quote("/"+draft.EscapedPath(path.Base(file))))
		p.Set("keep_status", "false")
	default:
		p.Set("file", draft.Quote(file))
		s.r.note(e.directive, draft.Changed, file+" must exist on every node", "")
		s.notePage(e, to)
	}
	return true
}

// intercepts reports whether pages also replace the errors of l's servers.
func (s *site) intercepts(l location) bool {
	return slices.ContainsFunc([]string{"proxy", "fastcgi", "grpc"}, func(module string) bool {
		passes := l.last(module+"_pass").name() != "" || l.path == "" && len(every(s.directive, module+"_pass")) > 0
		return passes && s.written(l, module+"_intercept_errors").arg(1) == "on"
	})
}
