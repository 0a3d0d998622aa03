package audit

import (
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
)

// placeCheck warns of values whose place in a text is not known.
type placeCheck struct {
	a      *Audit
	bodies []typedBody
	seen   map[*config.Text]bool
}

type typedBody struct {
	text        *config.Text
	contentType string
	owner       any
}

// Texts notes the types that response_headers give to bodies, and checks every text.
func (a *Audit) Texts() {
	if len(a.Errors.Kept) > 0 {
		return
	}
	c := &placeCheck{a: a, seen: map[*config.Text]bool{}}
	for _, f := range a.Config.Frontends {
		types := contentTypes(nil, &f.ResponseHeaders)
		c.headers(f, &f.RequestHeaders, &f.ResponseHeaders)
		byRules := map[*config.Site][]string{} // A rule may give these types to any response of its site.
		for _, r := range f.Rules {
			c.headers(&r.Route, &r.RequestHeaders, &r.ResponseHeaders)
			byRules[r.Site] = config.Union(byRules[r.Site], contentTypes(nil, &r.ResponseHeaders))
		}
		byAnyRule := config.Union(slices.Collect(maps.Values(byRules))...)
		c.pages(f, f.Pages, slices.Concat(types, byAnyRule), f.Backend == "")
		for _, r := range f.Routes {
			types := types
			if s := r.Site; s != nil {
				types = contentTypes(types, &s.ResponseHeaders)
				c.headers(s, &s.RequestHeaders, &s.ResponseHeaders)
			}
			types = contentTypes(types, &r.ResponseHeaders)
			if r.Site == nil {
				types = append(types, byAnyRule...)
			} else {
				types = slices.Concat(types, byRules[nil], byRules[r.Site])
			}
			c.headers(r, &r.RequestHeaders, &r.ResponseHeaders)
			c.pages(r, slices.Concat(r.Pages, f.Pages), types, false)
			c.check(r, r.Location, escape.URL)
			if r.Respond != nil {
				c.body(r, r.Body, r.Respond.ContentType, types)
			}
		}
	}
	for _, b := range c.bodies {
		c.check(b.owner, b.text, escape.OfTypes(b.contentType, b.text.OtherTypes...))
	}
}

// contentTypes returns the types that a response has after the edits, besides its own. An empty
// type is one that is not known in advance.
func contentTypes(before []string, e *config.HeaderEdits) []string {
	is := func(name string) bool { return strings.EqualFold(name, "content-type") }
	types := slices.Clone(before)
	if slices.ContainsFunc(e.Remove, is) {
		types = []string{"text/html"} // Browsers guess the type, and may take the body for a page.
	}
	for _, h := range e.Set {
		if is(h.Name) {
			types = []string{h.Value}
		}
	}
	for _, h := range e.Add {
		if is(h.Name) {
			types = append(types, h.Value)
		}
	}
	if slices.ContainsFunc(slices.Concat(e.SetText, e.AddText), func(h config.HeaderText) bool { return is(h.Name) }) {
		types = append(types, "")
	}
	if e.When != nil {
		types = config.Union(before, types)
	}
	for i := range e.More {
		types = contentTypes(types, &e.More[i])
	}
	return types
}

func (c *placeCheck) headers(owner any, edits ...*config.HeaderEdits) {
	for _, e := range edits {
		for i := range e.More {
			c.headers(owner, &e.More[i])
		}
		for _, h := range slices.Concat(e.SetText, e.AddText) {
			c.check(owner, h.Text, escape.OfHeader(h.Name))
		}
		for _, r := range e.Replace {
			c.warn(owner, r.With, r.Template(escape.OfHeader(r.Name), escape.Own))
		}
	}
}

// pages checks pages. The response_headers apply to those that replace a server's answer, and with
// unrouted to the one for requests without a route.
func (c *placeCheck) pages(owner any, pages []*config.Page, types []string, unrouted bool) {
	for _, g := range pages {
		switch {
		case g.Redirect != "":
			c.check(owner, g.Text, escape.URL)
		case g.Servers || unrouted && g.For(404):
			c.body(owner, g.Text, g.ContentType, types)
		default:
			c.body(owner, g.Text, g.ContentType, nil)
		}
	}
}

func (c *placeCheck) body(owner any, t *config.Text, contentType string, others []string) {
	if t == nil {
		return
	}
	for _, other := range others {
		if !slices.Contains(t.OtherTypes, other) {
			t.OtherTypes = append(t.OtherTypes, other)
		}
	}
	c.bodies = append(c.bodies, typedBody{t, contentType, owner})
}

func (c *placeCheck) check(owner any, t *config.Text, s escape.Syntax) {
	if t != nil && !c.seen[t] {
		c.seen[t] = true
		for variant := range t.Variants() {
			parts := variant.Template()
			escape.Locate(s, parts)
			if c.warn(owner, variant, parts) {
				break
			}
		}
	}
}

func (c *placeCheck) warn(owner any, t *config.Text, parts []escape.Part) (warned bool) {
	at, ok := c.a.Ranges[t]
	if !ok {
		at = c.a.Ranges[owner]
	}
	for i, d := range escape.Doubts(parts) {
		c.a.Warnf(at, d.Hint, "${%s} %s", config.PartCall(t.Parts[i]), d.Why)
		return true
	}
	return false
}
