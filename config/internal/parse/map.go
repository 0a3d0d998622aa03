package parse

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// uncertified is a frontend that ends TLS and names no certificate.
type uncertified struct {
	frontend *config.Frontend
	at       hcl.Range
	what     string
}

// validateMapCertificates reports maps that cannot order certificates, and frontends that get none.
func (p *Parser) validateMapCertificates() {
	c := p.Config
	for _, u := range p.uncertified {
		if !slices.ContainsFunc(c.Maps, func(m *config.Map) bool { return config.CertifiedBy(u.frontend, m) }) {
			p.Errorf(u.at, "import one with `skein cert import NAME FILE...` and write certificates = [\"NAME\"]. To order one automatically, write certificates = [\"acme:shop.example.com\"]",
				"%s decrypts TLS and has no certificate", u.what)
		}
	}
	for _, m := range c.Maps {
		at := p.ranges[m]
		switch {
		case !m.ACME:
			continue
		case m.Key.Field != config.FieldHost && m.Key.Field != config.FieldSNI:
			p.Errorf(at, "write key = host, or delete acme", "map %q orders certificates, and its keys are not hosts", m.Name)
			continue
		case c.ACME == nil:
			p.Errorf(at, acmeBlockHint, "map %q orders certificates, and needs an acme block, which names the certificate authority", m.Name)
		case !slices.ContainsFunc(c.Frontends, func(f *config.Frontend) bool { return config.CertifiedBy(f, m) }):
			p.Errorf(at, "use the map in a route of a frontend with https, or delete acme", "map %q orders certificates that no frontend would use", m.Name)
		}
		for _, e := range m.Entries {
			if _, hint := c.MapCertificate(e.Key); hint != "" {
				p.Errorf(at, hint+"; or move it to a map without acme", "map %q cannot order a certificate for %q", m.Name, e.Key)
			}
		}
	}
}

// mapping reads a map. It may have no entries: then it is filled at run time.
func (p *Parser) mapping(c *hclsyntax.Block) {
	m := &config.Map{Name: p.Name(c, "sites"), Key: config.Operand{Field: config.FieldHost}, Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("map %q", m.Name))
	p.ranges[m] = b.Header
	if e := b.Attr("key"); e != nil {
		m.Key = p.mapKey(e)
	}
	if e := b.Attr("default"); e != nil {
		if v, ok := p.Str(e, `"default"`); ok {
			m.Default = v
			p.refer(toBackend, syntax.Text{Value: v, Range: e.Range()}, b.What)
		}
	}
	if e := b.Attr("acme"); e != nil {
		m.ACME, _ = p.Boolean(e, `"acme"`)
	}
	if e := b.Attr("entries"); e != nil && m.Key.Field != 0 {
		p.mapEntries(e, m, b.What)
	}
	b.Done()
	if m.Name != "" && p.unique(c, m.Name, "map") {
		p.Config.Maps = append(p.Config.Maps, m)
	}
}

// mapKey reads which value of a request is looked up. The zero Operand: it is none.
func (p *Parser) mapKey(e hclsyntax.Expression) config.Operand {
	if v, isString, _ := p.Literal(e); isString {
		p.Errorf(e.Range(), "write it without quotes, as in key = host", "%q is a string, not a part of a request", v)
		return config.Operand{}
	}
	o, ok := p.operand(e)
	if ok && o.Field == config.FieldClient {
		p.Errorf(e.Range(), `write a list of the addresses, and a route with when = in_list(client, "NAME")`, "a map cannot have the client's address as its key")
		ok = false
	}
	if !ok {
		return config.Operand{}
	}
	return o
}

// mapEntries reads a map of keys and backends, or a text with both in each line, as HAProxy has them in files.
func (p *Parser) mapEntries(e hclsyntax.Expression, m *config.Map, what string) {
	lines := map[string]int{}
	named := map[string]bool{}
	for _, one := range p.pairs(e) {
		key, wrong, hint := m.KeyOf(one.Key.Value)
		if wrong != "" {
			p.Errorf(one.Key.Range, hint, "%s", wrong)
			continue
		}
		if first, twice := lines[key]; twice {
			p.Errorf(one.Key.Range, fmt.Sprintf("the first is in line %d", first), "%q is written twice", one.Key.Value)
			continue
		}
		lines[key] = p.Located(one.Key.Range.Start.Line, 1).Line
		if !named[one.Value.Value] { // the first place is enough
			named[one.Value.Value] = true
			p.refer(toBackend, one.Value, what)
		}
		m.Entries = append(m.Entries, config.MapEntry{Key: key, Backend: one.Value.Value})
	}
}

func (p *Parser) pairs(e hclsyntax.Expression) []syntax.Entry {
	if _, isMap := syntax.Unwrap(e).(*hclsyntax.ObjectConsExpr); isMap {
		return p.StrMap(e, `"entries"`)
	}
	v, ok := p.Str(e, `"entries"`)
	if !ok {
		return nil
	}
	var all []syntax.Entry
	for _, line := range p.entries([]syntax.Text{{Value: v + "\n", Range: e.Range()}}) {
		words := strings.Fields(line.Value)
		if len(words) != 2 {
			p.Errorf(line.Range, `for example: www.example.com shop`, "a line must have a value and the name of a backend, and nothing else")
			continue
		}
		all = append(all, syntax.Entry{Key: syntax.Text{Value: words[0], Range: line.Range}, Value: syntax.Text{Value: words[1], Range: line.Range}})
	}
	return all
}

// destination reads where a route leads: to a backend, or wherever a map says.
func (p *Parser) destination(b *syntax.Body) (backend, byMap string) {
	call, is := mapCall(b)
	if !is {
		return p.backendName(b), ""
	}
	b.Attr("backend")
	if len(call.Args) != 1 || call.ExpandFinal {
		hint := `for example: backend = map("sites")`
		if len(call.Args) > 1 {
			hint += `; the key and the default are written in the map, as in key = host`
		}
		p.Errorf(call.Range(), hint, "map() needs the name of a map")
		return "", ""
	}
	v, ok := p.Str(call.Args[0], "map()")
	if ok && p.textMaps.blocks[v] != nil {
		p.Errorf(call.Range(), `write a map with entries = { "a" = "BACKEND" }`, "map %q has texts, not backends", v)
	} else if ok {
		p.refer(toMap, syntax.Text{Value: v, Range: call.Args[0].Range()}, b.What)
	}
	return "", v
}

// mapCall returns the map("NAME") that stands in the place of a backend.
func mapCall(b *syntax.Body) (*hclsyntax.FunctionCallExpr, bool) {
	if !b.Has("backend") {
		return nil, false
	}
	call, is := syntax.Unwrap(b.Body.Attributes["backend"].Expr).(*hclsyntax.FunctionCallExpr)
	return call, is && call.Name == "map"
}

// validateMaps notes in routes where their maps lead.
func (p *Parser) validateMaps() {
	backends := map[string][]string{}
	for _, m := range p.Config.Maps {
		backends[m.Name] = append(m.Backends(), p.mappedAtRunTime[m.Name]...)
	}
	for _, f := range p.Config.Frontends {
		for _, r := range f.Routes {
			if m := p.Config.Map(r.Map); m != nil {
				config.NotesOfRoute(r).Mapped, config.NotesOfRoute(r).Passes = backends[m.Name], m.Default == ""
			}
		}
		for _, r := range f.Passages {
			m := p.Config.Map(r.Map)
			if m == nil {
				continue
			}
			if config.NotesOfPassage(r).Mapped, config.NotesOfPassage(r).Passes = backends[m.Name], m.Default == ""; m.Key.Field != config.FieldSNI {
				p.Errorf(p.ranges[r], "write key = sni in the map", "route %q forwards TLS and knows only the name that the client asks for, and map %q has the key %s", r.Name, m.Name, m.Key)
			}
		}
	}
}
