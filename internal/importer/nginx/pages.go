package nginx

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// pages are what `error_page` shows in the place of errors: of the server, and of its location for everything.
func (r *reader) pages(s *site) (all []*draft.Block) {
	var lines []directive
	for _, l := range s.all("location") {
		if l.arg(1) == "/" {
			lines = append(lines, l.all("error_page")...)
		}
	}
	lines = append(lines, s.all("error_page")...)
	if len(lines) == 0 {
		lines = s.around.all("error_page")
	}
	for _, d := range lines {
		if r.done[place(d)] { // routes have it
			continue
		}
		if d.arg(1) == "497" {
			r.note(d, draft.Changed, "a client that sends plain HTTP to a port with TLS gets 400, not this page", "")
			r.paged = append(r.paged, d.args())
			continue
		}
		if strings.Contains(d.arg(len(d.words)-1), programEnding) {
			r.note(d, draft.Dropped, "requests without a file go to the programs anyway, and the source of a program is never sent", "")
			r.paged = append(r.paged, d.args())
			continue
		}
		if _, ok := s.rootOf(d.arg(len(d.words) - 1)); !ok && !s.intercepts() && (d.arg(1) < "500" || strings.HasSuffix(d.args(), " /50x.html")) {
			r.note(d, draft.Dropped, "skein has its own error page, and forwards those of servers", "write a `page` for another one")
			r.paged = append(r.paged, d.args())
			continue
		}
		if p := r.page(d, s); p != nil {
			all = append(all, p)
			r.paged = append(r.paged, d.args())
		}
	}
	return all
}

// pagesDiffer reports whether the servers of a frontend have pages of their own, which the frontend cannot have for all.
func pagesDiffer(sites []*site) bool {
	return len(sites) > 1 && slices.ContainsFunc(sites, func(s *site) bool { return len(every(s.directive, "error_page")) > 0 })
}

// paged gives the pages of s to those of its rules that may end in an error.
func (s *site) paged(rules []draft.Rule) []draft.Rule {
	pages := s.r.pages(s)
	for i, r := range rules {
		_, redirects := r.Do.(draft.Redirect)
		own := pages
		if do, answers := r.Do.(draft.Respond); redirects || answers && do.Status < 400 {
			own = slices.DeleteFunc(slices.Clone(pages), func(p *draft.Block) bool {
				return !strings.Contains(p.Items[0].Value, "413") // Only the body can be refused here.
			})
		}
		rules[i].With.Pages = slices.Concat(r.With.Pages, own)
	}
	return rules
}

// page reads `error_page 500 502 503 504 /50x.html`. It returns nil for what skein has no page for.
func (r *reader) page(d directive, s *site) *draft.Block {
	words := d.words[1:]
	if len(words) < 2 {
		return nil
	}
	p := &draft.Block{Kind: "page", Above: d.above, Bare: true}
	var all []string
	for _, w := range words[:len(words)-1] {
		if n, err := strconv.Atoi(w); err == nil && n >= 400 && n <= 599 {
			all = append(all, w)
		} else if err == nil {
			return nil
		}
	}
	if slices.Contains(all, "502") && !slices.Contains(all, "503") {
		all = append(all, "503") // which skein answers when no server can be reached
	}
	switch to := words[len(words)-1]; {
	case len(all) == 0:
		return nil
	case strings.HasPrefix(to, "http://"), strings.HasPrefix(to, "https://"):
		v, err := text(to)
		if err != nil {
			return nil
		}
		p.Set("status", "["+strings.Join(all, ", ")+"]")
		p.Set("redirect", v.String())
	case strings.HasPrefix(to, "/"):
		root, ok := s.rootOf(to)
		if !ok {
			return nil
		}
		p.Set("status", "["+strings.Join(all, ", ")+"]")
		p.Set("file", draft.Quote(path.Join(root, to)))
		r.note(d, draft.Changed, path.Join(root, to)+" must exist on every node", "")
	default:
		return nil
	}
	if slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, "=") }) {
		r.note(d, draft.Changed, "a page does not change the status of the error", "")
	}
	if len(all) == 1 {
		p.Items[0].Value = all[0]
	}
	if s.intercepts() {
		p.Set("servers", "true")
	}
	return p
}

// rootOf is the directory in which the file of a page lies; not ok: it comes from elsewhere.
func (s *site) rootOf(uri string) (string, bool) {
	return remembered(s, "root "+uri, func() (string, bool) { return s.findRoot(uri) })
}

func (s *site) findRoot(uri string) (string, bool) {
	from := s.said("root")
	for _, l := range s.all("location") {
		if l.arg(1) == "/" && l.last("root").name() != "" && l.last("proxy_pass").name() == "" {
			from = l.last("root") // which has the page as it has all else
		}
	}
	for _, l := range s.all("location") {
		if l.arg(1) != "=" && l.arg(1) != uri || l.arg(1) == "=" && l.arg(2) != uri {
			continue
		}
		if l.last("proxy_pass").name() != "" || l.last("return").name() != "" || l.last("alias").name() != "" {
			return "", false
		}
		if own := l.last("root"); own.name() != "" {
			from = own
		}
	}
	root := from.arg(1)
	return root, path.IsAbs(root) && !strings.Contains(root, "$")
}

// intercepts says that pages stand in the place of servers' errors, too: nginx's own files are servers to skein.
func (s *site) intercepts() bool {
	on := func(d directive) bool {
		return d.last("proxy_intercept_errors").arg(1) == "on" || d.last("fastcgi_intercept_errors").arg(1) == "on"
	}
	return on(s.directive) || on(s.around) || slices.ContainsFunc(s.all("location"), on)
}
