package haproxy

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// pagesOf writes the pages that lines such as `errorfile 503 /etc/haproxy/errors/503.http` name. skein takes haproxy's files.
func (r *reader) pagesOf(b *draft.Block, lines []line) {
	for _, l := range lines {
		status := l.word(1)
		p := &draft.Block{Kind: "page", Above: l.above}
		switch l.words[0] {
		case "errorfiles":
			all, known := r.errorFiles[l.word(1)]
			if !known {
				r.note(l, draft.Decide, "there is no `http-errors "+l.word(1)+"`", "give the file that has it too")
			}
			r.pagesOf(b, slices.DeleteFunc(slices.Clone(all), func(o line) bool { return len(l.words) > 2 && !slices.Contains(l.from(2), o.word(1)) }))
			continue
		case "errorfile":
			if r.stock(l, lines) {
				r.note(l, draft.Dropped, "this is the page from haproxy's packages, and skein has its own", "write a `page` for another one")
				continue
			}
			p.Number("status", status)
			p.Set("file", draft.Quote(r.absolute(l, l.word(2))))
			r.note(l, draft.Changed, "the file must exist on every node", "")
		case "errorloc", "errorloc302", "errorloc303":
			p.Number("status", status)
			p.Set("redirect", draft.Quote(l.word(2)))
		case "http-error":
			p = r.httpError(l)
		case "http-response":
			l.words = l.words[:len(l.words)-5] // without its condition
			if p = r.httpError(l); p != nil {
				p.Set("servers", "true")
			}
		default:
			continue
		}
		if n, err := strconv.Atoi(status); l.words[0][:4] != "http" && (err != nil || n < 400 || n > 599) {
			r.note(l, draft.Dropped, "a page is for errors, and this status is not an error", "")
			continue
		}
		if p != nil {
			b.Items = slices.DeleteFunc(b.Items, func(i draft.Item) bool { return i.Block != nil && replacesPage(p, i.Block) })
			b.Add(&draft.Block{Kind: p.Kind, Above: p.Above, Items: p.Items, Bare: true})
		}
	}
}

// replacesPage reports whether two pages are for the same error. haproxy uses the later one.
func replacesPage(p, earlier *draft.Block) bool {
	return earlier.Kind == "page" && !p.Has("servers") && !earlier.Has("servers") && slices.ContainsFunc(p.Items, func(a draft.Item) bool {
		return a.Word == "status" && slices.ContainsFunc(earlier.Items, func(b draft.Item) bool { return b.Word == a.Word && b.Value == a.Value })
	})
}

// absolute returns the whole path of a file that l names.
func (r *reader) absolute(l line, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	path, _ = filepath.Abs(filepath.Join(filepath.Dir(l.file), path)) // `skein check` reports a failure.
	r.note(l, draft.Changed, "the path is relative, and was taken for "+path, "")
	return path
}

// packaged is how many pages a file names that is as packages bring it along, at least.
const packaged = 5

// stock reports whether a page is one of those that packages bring along: it lies where they put them, and says nothing of its own. Where it cannot be
// read, it is one if all of theirs are named.
func (r *reader) stock(l line, all []line) bool {
	file := l.word(2)
	if !strings.HasSuffix(file, "/errors/"+l.word(1)+".http") && !strings.HasSuffix(file, "/errorfiles/"+l.word(1)+".http") {
		return false
	}
	text, err := r.file(l, file)
	if err != nil {
		n := 0
		for _, o := range all {
			if o.words[0] == "errorfile" && strings.HasPrefix(o.word(2), "/etc/haproxy/errors/") {
				n++
			}
		}
		return n >= packaged
	}
	_, _, body := page(text)
	return len(body) < 400 && strings.HasPrefix(strings.TrimSpace(body), "<html><body><h1>"+l.word(1)+" ")
}

// forServers says whether a line is a page in the place of what servers answer with its status:
// `http-response return status 404 errorfile FILE if { status 404 }`.
func forServers(l line) bool {
	n := len(l.words)
	return n > 9 && l.words[0] == "http-response" && l.words[1] == "return" && slices.Equal(l.words[n-5:], []string{"if", "{", "status", l.word(3), "}"}) && l.words[2] == "status"
}

// httpError reads `http-error status 503 content-type text/html string "..."`.
func (r *reader) httpError(l line) *draft.Block {
	p := &draft.Block{Kind: "page", Above: l.above}
	for i, w := range l.words {
		next := l.word(i + 1)
		switch w {
		case "status":
			p.Number("status", next)
		case "content-type":
			p.Set("content_type", draft.Quote(next))
		case "string":
			p.Set("body", draft.Quote(next))
		case "file", "errorfile":
			p.Set("file", draft.Quote(r.absolute(l, next)))
		case "lf-string", "lf-file", "errorfiles", "hdr":
			r.note(l, draft.Decide, "a page has no `"+w+"`", "write `body` with values: \"${host}\"")
			return nil
		}
	}
	return p
}

// proxied has a frontend take the PROXY protocol. haproxy believes whoever passes the refusals of
// `tcp-request connection`, which it applies before it reads the header.
func (r *reader) proxied(f *draft.Frontend, l line, refusals []refusal) {
	b := &draft.Block{Kind: "list", Name: draft.Unique(f.Name+"-proxies", r.lists)}
	senders, except := everybody, []string(nil)
	for _, re := range refusals {
		switch {
		case re.word(1) != "connection":
		case re.inside:
			except = append(except, r.spelledOut(re.line, re.networks)...)
			r.note(re.line, draft.Changed, "these addresses are refused both as proxies and as the clients that a proxy names", "")
		default:
			senders = shared(senders, r.spelledOut(re.line, re.networks))
			r.note(re.line, draft.Decide, "it admits only the proxies in front, but `allow` tests the client in their PROXY header; until you decide, their clients are refused",
				"delete `allow`, and close the port to other hosts in the firewall")
		}
	}
	b.Set("cidrs", draft.List(senders))
	if except != nil {
		b.Set("except", draft.List(except))
	}
	r.draft.Parts = append(r.draft.Parts, b)
	f.Rest.Set("proxy_protocol", draft.Quote(b.Name))
	if slices.Equal(senders, everybody) {
		r.note(l, draft.Changed, "as in haproxy, every client of this port can claim another address", "write the addresses of the proxies in front of skein into the list "+b.Name)
	}
}

// sharedPages reports whether the pages of `defaults` are those of all frontends: there is one such section alone.
func sharedPages(all []*section) bool {
	n := 0
	for _, s := range all {
		if s.kind == "defaults" {
			n++
		}
	}
	return n == 1
}

// own are those of lines that the section itself has.
func (s *section) own(lines []line) []line {
	return slices.DeleteFunc(slices.Clone(lines), func(l line) bool {
		return !slices.ContainsFunc(s.lines, func(o line) bool { return o.no == l.no && o.file == l.file })
	})
}

// mostBody is the size of the largest answer that a route can have.
const mostBody = 64 << 10

// backendPages gives the routes to a backend its own pages. One without servers is there for its page of 503, which may have another status in it.
func (t *site) backendPages(b *draft.Backend) {
	lines := t.section.own(t.pages)
	if t.tcp || len(lines) == 0 {
		return
	}
	i := slices.IndexFunc(lines, func(l line) bool { return l.words[0] == "errorfile" && l.word(1) == "503" })
	if i >= 0 && len(t.servers) == 0 {
		text, err := t.r.file(lines[i], lines[i].word(2))
		if head := strings.Fields(text[:min(len(text), 20)]); err == nil && len(head) > 1 && strings.HasPrefix(head[0], "HTTP/") && len(text) <= mostBody {
			if n, _ := number(head[1]); n == 200 || n >= 400 && n <= 599 {
				kind, _, body := page(text)
				b.Closed = draft.Respond{Status: n, ContentType: kind, Body: draft.Plain(body)}
				t.r.note(lines[i], draft.Changed, "the status, type and text of the file are in the route", "")
				lines = slices.Delete(lines, i, i+1)
			}
		}
	}
	var all draft.Block
	t.r.pagesOf(&all, lines)
	var c draft.Change
	for _, p := range all.Items {
		c.Pages = append(c.Pages, p.Block)
	}
	b.Rules = append(one("", draft.Always, c), b.Rules...)
}
