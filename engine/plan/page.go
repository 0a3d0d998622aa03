package plan

import (
	"fmt"
	"strconv"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
)

// File is what a page shows that lies in a file.
type File struct {
	Body        string
	ContentType string
}

// Page is what clients get in the place of an error page. Immutable.
type Page struct {
	Backend *Backend // that it is fetched from; nil: Make makes it
	Rewrite *Rewrite // what Backend is asked for; nil: what the failed request asked for

	of          *config.Page
	text        *Text
	contentType []byte
}

// PageFor returns the page for that status, or nil. servers says that it is a server's answer: one that asks for a password has to reach the client.
// Pages from backends are passed over.
func (a *Action) PageFor(status int, servers bool) *Page { return a.firstPage(status, servers, false) }

// FetchedPageFor returns the first page for that status if it is fetched from a backend, else nil.
func (a *Action) FetchedPageFor(status int, servers bool) *Page {
	if p := a.firstPage(status, servers, true); p != nil && p.Backend != nil {
		return p
	}
	return nil
}

func (a *Action) firstPage(status int, servers, fetched bool) *Page {
	if servers && (status == 401 || status == 407) {
		return nil
	}
	for _, p := range a.Pages {
		if p.of.For(status) && (p.of.Servers || !servers) && (fetched || p.Backend == nil) {
			return p
		}
	}
	return nil
}

// Unrouted is what has the pages for what was no request, or not a whole one.
func (f *Frontend) Unrouted() *Action { return f.fallback }

// compilePages compiles the pages of a. Their texts are shared with those of other routes.
func (a *Action) compilePages(plan *Plan, pages []*config.Page) error {
	if len(pages) == 0 {
		return nil
	}
	v := a.values()
	for _, c := range pages {
		if c.Backend != "" {
			p, err := plan.compileFetchedPage(c, v)
			if err != nil {
				return err
			}
			a.Pages = append(a.Pages, p)
			continue
		}
		p := &Page{of: c, contentType: []byte(c.ContentType)}
		text, plain := c.Text, c.Body
		switch {
		case c.Redirect != "":
			plain = c.Redirect
		case c.File != "":
			f, there := plan.files[c.File]
			if !there {
				continue
			}
			plain = f.Body
			if c.ContentType == "" {
				p.contentType = []byte(f.ContentType)
			}
		}
		if text == nil {
			text = &config.Text{Parts: []config.TextPart{{Literal: plain}}}
		}
		var err error
		if text.Map != nil { // Only a redirect can have one.
			p.text, err = compileText(text, v, escape.URL)
		} else {
			p.text, err = compileLocated(text, v, plan.locatePage(c, text))
		}
		if err != nil {
			return err
		}
		a.Pages = append(a.Pages, p)
	}
	a.keep(v)
	return nil
}

// locatePage returns the places in the text of a page. They are found once for all its routes.
func (p *Plan) locatePage(c *config.Page, text *config.Text) []escape.Part {
	if p.pageParts[c] == nil {
		s := escape.OfTypes(c.ContentType, text.OtherTypes...)
		if c.Redirect != "" {
			s = escape.URL
		}
		p.pageParts[c] = locate(text, s)
	}
	return p.pageParts[c]
}

func (p *Plan) compileFetchedPage(c *config.Page, v *Values) (*Page, error) {
	b := p.pin(c.Backend)
	if b == nil {
		return nil, fmt.Errorf("page: there is no backend %q", c.Backend)
	}
	r, err := compileRewrite(c.Rewrite, v)
	return &Page{Backend: b, Rewrite: r, of: c}, err
}

// HasPath says that p's backend gets a GET for a path of p's own, not the request that has failed.
func (p *Page) HasPath() bool { return p.of.Rewrite != nil && p.of.Rewrite.Path != nil }

// KeepsStatus says that the client gets the status of the error.
func (p *Page) KeepsStatus() bool { return !p.of.BackendStatus }

// Redirects says that p sends clients elsewhere.
func (p *Page) Redirects() bool { return p.of.Redirect != "" }

// Make makes the page for one request of that status, from its note, as Reply.Make does.
func (p *Page) Make(status int, note, room []byte) (Made, []byte) {
	var code [3]byte
	shown := strconv.AppendInt(code[:0], int64(status), 10)
	whole := [2]int{0, len(shown)} // status stands in a text as what an expression has matched as a whole
	if p.Redirects() {
		room = withinHost(p.text.appendMatch(room[:0], note, shown, whole[:]))
		return Made{Location: room}, room
	}
	room = p.text.appendMatch(room[:0], note, shown, whole[:])
	return Made{Body: room, ContentType: p.contentType}, room
}
