package parse

import (
	"fmt"
	"net/url"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// testParser reads test blocks.
type testParser struct{ *Parser }

func (p testParser) block(c *hclsyntax.Block) {
	if len(c.Labels) != 1 || c.Labels[0] == "" {
		p.Errorf(c.DefRange(), `write test "the admin pages need a login" { ... }`, "a test needs one name")
		return
	}
	t := &config.Test{Name: c.Labels[0], Method: "GET", Pos: p.Pos(c.DefRange())}
	config.PlaceTest(t, p.Finding(config.Error, c.DefRange(), "", ""))
	b := p.Read(c, fmt.Sprintf("test %q", t.Name))
	if v, ok := p.text(b, "url"); ok {
		t.URL = v.Value
		if u, err := url.Parse(t.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			p.Errorf(v.Range, `for example: "https://shop.example.com/admin/"`, "%q is not a URL", t.URL)
		}
	}
	sourceParser(p).require(b, "url", `"https://shop.example.com/admin/"`)
	if v, ok := p.text(b, "method"); ok && p.method(v) {
		t.Method = v.Value
	}
	if v, ok := p.text(b, "client"); ok {
		var err error
		if t.Client, err = syntax.AddressOf(v.Value); err != nil {
			p.Errorf(v.Range, `for example: "203.0.113.9"`, "%q is not an address", v.Value)
		}
	}
	v, _ := p.text(b, "frontend")
	t.Frontend = v.Value
	if e := b.Attr("headers"); e != nil {
		p.EachOf(e, `"headers"`, func(key syntax.Text, value hclsyntax.Expression, what string) {
			if v, ok := p.Str(value, what); ok && p.HeaderName(key) && p.HeaderValue(syntax.Text{Value: v, Range: value.Range()}) {
				t.Headers = append(t.Headers, config.Pair{Name: key.Value, Value: v})
			}
		})
	}
	p.expect(b, &t.Expect)
	b.Done()
	if p.unique(c, t.Name, "test") {
		p.Config.Tests = append(p.Config.Tests, t)
	}
}

// text reads a string, if the block has it.
func (p testParser) text(b *syntax.Body, word string) (syntax.Text, bool) {
	e := b.Attr(word)
	if e == nil {
		return syntax.Text{}, false
	}
	v, ok := p.Str(e, config.Quote(word))
	return syntax.Text{Value: v, Range: e.Range()}, ok
}

func (p testParser) expect(test *syntax.Body, x *config.Expectation) {
	const hint = `write expect { status = 401 }, or expect { backend = "shop" }`
	b := test.Plain("expect")
	if b == nil {
		test.Lacks([]string{"expect"}, hint, "%s expects nothing", test.What)
		return
	}
	if e := b.Attr("status"); e != nil {
		x.Status, _ = p.Integer(e, `"status"`, 200, 599)
	}
	if e := b.Attr("refused"); e != nil {
		refused, _ := p.Boolean(e, `"refused"`)
		x.Refused = &refused
	}
	for _, w := range []struct {
		word string
		to   *string
	}{{"route", &x.Route}, {"backend", &x.Backend}, {"auth", &x.Auth}, {"location", &x.Location}} {
		v, ok := p.text(b, w.word)
		if ok && v.Value == "" {
			p.Errorf(v.Range, "delete it", "%q is empty", w.word)
		}
		*w.to = v.Value
	}
	b.Done()
	if len(b.Body.Attributes) == 0 {
		p.Errorf(b.Header, hint, "%s expects nothing", test.What)
	}
}
