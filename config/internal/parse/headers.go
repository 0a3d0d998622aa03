package parse

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
)

// headerEdits reads request_headers or response_headers.
func (p *Parser) headerEdits(b *syntax.Body, name string) config.HeaderEdits {
	if name == "request_headers" {
		return p.headerBlock(b.Plain(name), name)
	}
	defer p.reporting(variable.Response)()
	var h config.HeaderEdits
	for i, c := range b.All(name) {
		b.NoLabels(c)
		block := p.headerBlock(b.Read(c, name+" of "+b.What), name)
		if i == 0 {
			h = block
			continue
		}
		h.More = append(h.More, block)
	}
	return h
}

// headerBlock reads one such block, which may be nil.
func (p *Parser) headerBlock(hb *syntax.Body, name string) (h config.HeaderEdits) {
	if hb == nil {
		return h
	}
	if e := hb.Attr("set"); e != nil {
		h.Set, h.SetText = p.headerTexts(e, `"set"`, name)
	}
	if e := hb.Attr("add"); e != nil {
		h.Add, h.AddText = p.headerTexts(e, `"add"`, name)
	}
	if e := hb.Attr("remove"); e != nil {
		for _, t := range p.Strs(e, `"remove"`) {
			upgrade := name == "request_headers" && strings.EqualFold(t.Value, "Upgrade")
			if p.HeaderName(t) && (upgrade || p.editable(t, name)) {
				h.Remove = append(h.Remove, t.Value)
			}
		}
	}
	if e := hb.Attr("replace"); e != nil {
		p.EachOf(e, `"replace"`, func(key syntax.Text, value hclsyntax.Expression, _ string) {
			if !p.HeaderName(key) || !p.editable(key, name) {
				return
			}
			for _, r := range p.headerReplaces(value) {
				h.Replace = append(h.Replace, config.HeaderReplace{Name: key.Value, Replace: r})
			}
		})
	}
	if name == "response_headers" {
		h.When = p.when(hb, variable.Response)
		h.NotOnErrors = p.notOnErrors(hb, &h)
		if e := hb.Attr("always"); e != nil {
			h.Always, _ = p.Boolean(e, `"always"`)
		}
	} else {
		hb.Misplaced("when", "request_headers has no condition of its own", `put the block into a rule: rule "NAME" { when = ... }`)
	}
	hb.Done()
	return h
}

// notOnErrors reads which of the headers that h writes are left out of error answers.
func (p *Parser) notOnErrors(b *syntax.Body, h *config.HeaderEdits) (names []string) {
	e := b.Attr("not_on_errors")
	if e == nil {
		return nil
	}
	written := map[string]bool{}
	for _, f := range slices.Concat(h.Set, h.Add) {
		written[strings.ToLower(f.Name)] = true
	}
	for _, f := range slices.Concat(h.SetText, h.AddText) {
		written[strings.ToLower(f.Name)] = true
	}
	for _, t := range p.Strs(e, `"not_on_errors"`) {
		if !written[strings.ToLower(t.Value)] {
			p.Errorf(t.Range, `name a header of "set" or "add"`, "this block does not write %q", t.Value)
		}
		names = append(names, t.Value)
	}
	return names
}

// headerReplaces reads an expression and what comes in the place of what it matches, or a list of such pairs.
func (p *Parser) headerReplaces(e hclsyntax.Expression) (all []*config.Replace) {
	pairs := []hclsyntax.Expression{e}
	if list, is := syntax.Unwrap(e).(*hclsyntax.TupleConsExpr); is && len(list.Exprs) > 0 {
		if _, nested := syntax.Unwrap(list.Exprs[0]).(*hclsyntax.TupleConsExpr); nested {
			pairs = list.Exprs
		}
	}
	for _, pair := range pairs {
		r := p.replaced(pair, `replace = { Location = ["^http://", "https://"] }`, func(s string) string { return s })
		if r == nil {
			continue
		}
		literal := strings.Join(literals("", r.With), "")
		if strings.ContainsFunc(literal, func(c rune) bool { return c < ' ' && c != '\t' || c == 0x7f }) {
			p.Errorf(pair.Range(), "", "the value of a header cannot contain control characters")
			continue
		}
		all = append(all, r)
	}
	return all
}

func (p *Parser) headers(entries []syntax.Entry, block string) []config.Header {
	var hs []config.Header
	seen := map[string]bool{}
	for _, e := range entries {
		if p.HeaderName(e.Key) && p.editable(e.Key, block) && p.HeaderValue(e.Value) && p.once(e.Key, seen) {
			hs = append(hs, config.Header{Name: e.Key.Value, Value: e.Value.Value})
		}
	}
	return hs
}

// headerTexts reads fields in whose values those of the request may stand. In "add", a list
// stands for several lines, as Set-Cookie needs them.
func (p *Parser) headerTexts(e hclsyntax.Expression, what, block string) (plain []config.Header, texts []config.HeaderText) {
	seen, adds := map[string]bool{}, what == `"add"`
	p.secretsHere = true
	defer func() { p.secretsHere = false }()
	p.EachOf(e, what, func(key syntax.Text, value hclsyntax.Expression, what string) {
		values := []hclsyntax.Expression{value}
		if list, is := syntax.Unwrap(value).(*hclsyntax.TupleConsExpr); is && adds && len(list.Exprs) > 0 {
			values = list.Exprs
		}
		for i, value := range values {
			v, t, ok := p.mappedText(value, what)
			if !ok || !p.HeaderName(key) || !p.editable(key, block) || !p.headerText(v, t, value.Range()) || i == 0 && !p.once(key, seen) {
				return
			}
			p.warnPlaceholders(v, t, value.Range(), groupsAreMistakes)
			if t == nil {
				plain = append(plain, config.Header{Name: key.Value, Value: v})
			} else {
				texts = append(texts, config.HeaderText{Name: key.Value, Text: t})
			}
		}
	})
	return plain, texts
}

// headerText checks what is written of a field's value: the values in it are seen to when they are there.
func (p *Parser) headerText(v string, t *config.Text, at hcl.Range) bool {
	if t != nil {
		v = sampleText(t)
	}
	return p.HeaderValue(syntax.Text{Value: v, Range: at})
}

// once tells whether a field is named for the first time; it reports a second one.
func (p *Parser) once(name syntax.Text, seen map[string]bool) bool {
	lower := strings.ToLower(name.Value)
	if seen[lower] {
		p.Errorf(name.Range, "upper and lower case are the same in names of headers", "%q is written twice", name.Value)
		return false
	}
	seen[lower] = true
	return true
}

// owned are the fields that skein makes by itself, with the reason why nobody else may.
var owned = map[string]string{
	"connection":        "it applies to one connection, and skein has two: the client's and the server's",
	"keep-alive":        "it applies to one connection, and skein has two: the client's and the server's",
	"proxy-connection":  "it applies to one connection, and skein has two: the client's and the server's",
	"upgrade":           "it applies to one connection, and skein has two: the client's and the server's",
	"te":                "it applies to one connection, and skein has two: the client's and the server's",
	"transfer-encoding": "it gives the length of a body; a wrong value would permit request smuggling",
	"content-length":    "it gives the length of a body; a wrong value would permit request smuggling",
	"http2-settings":    "it applies to one connection, and skein has two: the client's and the server's",
	"trailer":           "it announces what follows the body, which only the sender knows",
	"expect":            "skein responds to it or forwards it as HTTP requires",
}

// editable tells whether a configuration may touch a field; it reports the ones that skein owns.
func (p *Parser) editable(name syntax.Text, block string) bool {
	lower := strings.ToLower(name.Value)
	if why := owned[lower]; why != "" {
		p.Errorf(name.Range, why, "skein sets %q itself, and it cannot be changed", name.Value)
		return false
	}
	if lower == "host" && block == "check" {
		p.Errorf(name.Range, `write host = "www.example.com" in the check`, "the host of a check has its own attribute")
		return false
	}
	if lower == "host" && block == "response_headers" {
		p.Errorf(name.Range, "delete it: it is a header of requests", "%q has no effect in a response", name.Value)
		return false
	}
	if lower == "host" && block == "request_headers" {
		p.Errorf(name.Range, `to change it for the server, write rewrite { host = "www.example.com" } in a route`,
			"skein sets %q itself, and it cannot be changed", name.Value)
		return false
	}
	return true
}
