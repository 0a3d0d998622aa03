package parse

import (
	"path/filepath"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// maxPages bounds the pages of a frontend, those of defaults included: every route has them.
const maxPages = limits.Pages

// pages reads the page blocks of a frontend, a route or defaults. What follows them, in others, is for what they do not say.
func (p *Parser) pages(b *syntax.Body, others []*config.Page) []*config.Page {
	var all []*config.Page
	for _, c := range b.All("page") {
		p.NoLabels(c)
		if page := p.page(p.Read(c, "page of "+b.What)); page != nil {
			all = append(all, page)
		}
	}
	all = append(all, others...)
	if len(all) > maxPages {
		p.Errorf(b.Header, "one page can have several statuses: status = \"5xx\"", "%s has %d pages, more than %d", b.What, len(all), maxPages)
		return nil
	}
	return all
}

func (p *Parser) page(b *syntax.Body) *config.Page {
	g := &config.Page{Pos: p.Pos(b.Header)}
	if e := b.Attr("status"); e != nil {
		g.Status = p.statuses(e)
		for _, r := range g.Status {
			if r.From < 400 {
				p.Errorf(e.Range(), "for other responses, write respond in a route", "a page needs a status from 400 to 599")
				break
			}
		}
	} else {
		p.Errorf(b.Header, `write status = 503, or "5xx"`, "%s has no status", b.What)
	}
	var said []string
	if e := b.Attr("body"); e != nil {
		said = append(said, "body")
		p.withStatus = true
		g.Body, g.Text, _ = p.textOf(e, `"body"`)
		p.warnPlaceholdersInBody(g.Body, g.Text, e.Range())
		p.withStatus = false
		if len(g.Body) > maxBody {
			p.Errorf(e.Range(), "keep the page short, without pictures and styles in it", "the body has %d bytes, more than %d", len(g.Body), maxBody)
		}
		g.ContentType = "text/html; charset=utf-8"
	}
	if e := b.Attr("file"); e != nil {
		said = append(said, "file")
		if v, ok := p.Str(e, `"file"`); ok {
			if g.File = filepath.Clean(v); !filepath.IsAbs(v) || strings.ContainsFunc(v, unicode.IsControl) {
				p.Errorf(e.Range(), "write the absolute path; every node reads the file", "%q is not an absolute path", v)
			}
		}
	}
	if e := b.Attr("redirect"); e != nil {
		said = append(said, "redirect")
		p.withStatus = true
		r, t := p.redirect(e, nil)
		p.withStatus = false
		g.Redirect, g.Text = r.Location, t
	}
	if p.fetchedPage(b, g); b.Has("backend") {
		said = append(said, "backend")
	}
	if e := b.Attr("content_type"); e != nil {
		if g.ContentType = p.contentType(e); b.Has("redirect") {
			p.Errorf(b.NameRange("content_type"), "delete it", "a redirect has no content type")
		} else if b.Has("backend") {
			p.Errorf(b.NameRange("content_type"), "delete it", "a page from a backend has the content type that the backend sends")
		}
	}
	if e := b.Attr("servers"); e != nil {
		g.Servers, _ = p.Boolean(e, `"servers"`)
	}
	switch {
	case len(said) == 0:
		p.Errorf(b.Header, `write body = "...", file = "/etc/skein/503.html", redirect = "/sorry" or backend = "errors"`, "%s has no content", b.What)
	case len(said) > 1:
		p.Errorf(b.NameRange(said[1]), "write only one of them", "%s has both %s", b.What, strings.Join(said[:2], " and "))
	}
	b.Done()
	return g
}

// fetchedPage reads the attributes of a page that is fetched from a backend.
func (p *Parser) fetchedPage(b *syntax.Body, g *config.Page) {
	if e := b.Attr("backend"); e != nil {
		if v, ok := p.Str(e, `"backend"`); ok {
			g.Backend = v
			p.refer(toBackend, syntax.Text{Value: v, Range: e.Range()}, b.What)
		}
	}
	var r config.Rewrite
	if e := b.Attr("path"); e != nil {
		r.Path, g.Rewrite = p.rewrittenPath(e), &r
	}
	if e := b.Attr("host"); e != nil {
		r.Host, g.Rewrite = p.rewrittenHost(e), &r
	}
	if e := b.Attr("keep_status"); e != nil {
		keep, _ := p.Boolean(e, `"keep_status"`)
		g.BackendStatus = !keep
	}
	for _, word := range []string{"path", "host", "keep_status"} {
		if b.Has(word) && !b.Has("backend") {
			p.Errorf(b.NameRange(word), `write backend = "NAME" to fetch the page from a backend, or delete it`, "%q has no effect in a page without a backend", word)
		}
	}
}

// contentType reads the type of a body.
func (p *Parser) contentType(e hclsyntax.Expression) string {
	v, ok := p.Str(e, `"content_type"`)
	if !ok || !p.HeaderValue(syntax.Text{Value: v, Range: e.Range()}) {
		return ""
	}
	if !strings.Contains(v, "/") {
		p.Errorf(e.Range(), `write a type as in "text/html; charset=utf-8"`, "%q is not a content type", v)
	}
	return v
}
