package parse

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// minRate reads how fast a client must be, into what is inherited.
func (p *Parser) minRate(b *syntax.Body, r *config.MinRate) {
	m := b.Plain("min_rate")
	if m == nil {
		return
	}
	m.Kind = "min_rate"
	settings.MinRateSettings.Read(m, r)
	m.Done()
}

// entries takes a text of several lines for a list with an entry in each, as address lists are passed around: empty lines and what stands behind
// a # count for nothing.
func (p *Parser) entries(texts []syntax.Text) []syntax.Text {
	var all []syntax.Text
	for _, t := range texts {
		if !strings.Contains(t.Value, "\n") {
			all = append(all, t)
			continue
		}
		n := t.Range.Start.Line // of the first line behind <<EOT, from 0
		for line := range strings.Lines(t.Value) {
			v, _, _ := strings.Cut(line, "#")
			rng := t.Range
			if s := p.Src[t.Range.Start.Byte:]; len(s) > 0 && s[0] == '<' {
				rng = p.Place(n, len(strings.TrimRight(line, "\r\n")))
			}
			if v = strings.Trim(v, " \t\r\n,;\"'"); v != "" {
				all = append(all, syntax.Text{Value: v, Range: rng})
			}
			n++
		}
	}
	return all
}

// lists reads an attribute that names lists.
func (p *Parser) lists(b *syntax.Body, word string) []string {
	var names []string
	if e := b.Attr(word); e != nil {
		all := p.Strs(e, config.Quote(word))
		if word == "allow" {
			p.AllowLists = append(p.AllowLists, all)
		}
		for _, t := range all {
			if _, err := netip.ParsePrefix(t.Value); err == nil {
				p.Errorf(t.Range, fmt.Sprintf("write list %q { cidrs = [%q] }, and the list's name here", "office", t.Value), "%q is not the name of a list", t.Value)
				continue
			}
			names = append(names, t.Value)
			p.refer(toList, t, b.What)
		}
	}
	return names
}

func (p *Parser) limit(c *hclsyntax.Block) {
	l := settings.LimitSettings.Defaults()
	l.Name, l.Pos = p.Name(c, "per_client"), p.Pos(c.DefRange())
	l.Key = config.StickyKey{Source: "client"}
	b := p.Read(c, fmt.Sprintf("limit %q", l.Name))
	p.ranges[l] = b.Header
	if e := b.Attr("key"); e != nil {
		l.Key, l.More = p.limitKey(e)
	}
	if e := b.Attr("rate"); e != nil {
		var spread bool
		l.Rate, spread = p.rate(e)
		l.Burst = max(1, l.Rate.Count)
		if spread && l.Rate.Per > time.Second { // a minute's worth at once is no limit at all
			l.Burst = max(1, min(l.Rate.Count, int(int64(l.Rate.Count)*int64(10*time.Second)/int64(l.Rate.Per))))
		}
	}
	p.limitErrors(b, l)
	p.limitCondition(b, l)
	p.limitBan(b, l)
	settings.LimitSettings.Read(b, l)
	p.surplus(b, l)
	l.Bandwidth = p.bandwidth(b, config.Bandwidth{})
	refuses := slices.ContainsFunc([]string{"connections", "max_requests", "rate", "errors"}, b.Has)
	switch {
	case b.Has("max_requests") && b.Has("connections"):
		p.Errorf(b.NameRange("max_requests"), "write a separate limit for it", "%s counts connections, and cannot count open requests too", b.What)
	case !refuses && len(b.All("bandwidth")) == 0:
		p.Errorf(b.Header, `write connections = 20, or rate = "100/s"`, "%s has no limit", b.What)
	case !refuses && (b.Has("drop") || b.Has("delay") || b.Has("status")):
		p.Errorf(b.Header, "delete status, delay and drop, or write a rate or connections", "%s never refuses a request: a bandwidth only slows it down", b.What)
	case b.Has("burst") && !b.Has("rate") && !b.Has("errors"):
		p.Errorf(b.NameRange("burst"), `write rate = "100/s"`, `"burst" needs a rate`)
	case b.Has("connections") && l.More != nil:
		p.Errorf(b.NameRange("connections"), "write a separate limit for it, with key = client", "a limit of connections can only have the client as its key")
	case b.Has("connections") && l.Key.Source != "client" && l.Key.Source != "":
		p.Errorf(b.NameRange("connections"), "write a separate limit for it, with key = client", "a connection has no %s", l.Key.Source)
	}
	b.Refuse("scope", "delete it: a limit counts over all nodes")
	b.Done()
	if l.Name != "" && p.unique(c, l.Name, "limit") {
		p.Config.Limits = append(p.Config.Limits, l)
	}
}

// rate reads "100/s" or "5/10m". plainUnit reports that the period is written as s, m or h.
func (p *Parser) rate(e hclsyntax.Expression) (_ config.Rate, plainUnit bool) {
	v, isString, ok := p.Literal(e)
	if isString && !ok {
		return config.Rate{}, false
	}
	f, per, ok := syntax.RateOf(v)
	if !ok || !f.IsInt() {
		p.Errorf(e.Range(), `for example: "100/s", "600/m" or "5/10m", with a period from a second to a day`, "%s is not a rate", e.Range().SliceBytes(p.Src))
		return config.Rate{}, false
	}
	n, _ := f.Int64()
	if n < 1 || n > settings.MaxCount {
		p.Errorf(e.Range(), "", "a rate must be from 1 to %d", settings.MaxCount)
		return config.Rate{}, false
	}
	period := v[strings.LastIndexAny(v, "0123456789")+1:]
	plainUnit = per <= time.Hour && (strings.Contains(config.Tidy(period), "/") || strings.Contains(strings.ToLower(period), "per"))
	return config.Rate{Count: int(n), Per: per}, plainUnit
}

// limits reads an attribute that names limits.
func (p *Parser) limits(b *syntax.Body) []string {
	var names []string
	if e := b.Attr("limit"); e != nil {
		for _, t := range p.Strs(e, `"limit"`) {
			names = append(names, t.Value)
			p.refer(toLimit, t, b.What)
			p.limited = append(p.limited, limited{t, b.What, b.Kind == "route" || b.Kind == "site" || b.Kind == "rule"})
		}
	}
	return names
}

// limited is a place that names a limit.
type limited struct {
	name  syntax.Text
	what  string
	route bool
}

// validateLimits reports limits that cannot work where they are named.
func (p *Parser) validateLimits() {
	byName := map[string]*config.Limit{}
	for _, l := range p.Config.Limits {
		byName[l.Name] = l
	}
	counting := map[string]string{}
	for _, u := range p.limited {
		l := byName[u.name.Value]
		switch {
		case l == nil || l.Connections == 0:
		case u.route:
			p.Errorf(u.name.Range, "use it in the frontend, or write max_requests", "limit %q counts connections, and %s gets requests", l.Name, u.what)
		case counting[u.what] != "":
			p.Errorf(u.name.Range, fmt.Sprintf("%q counts them already", counting[u.what]), "%s has two limits that count connections", u.what)
		default:
			counting[u.what] = l.Name
		}
	}
	for _, f := range p.Config.Frontends {
		for _, name := range f.Limits {
			if l := byName[name]; f.Mode == config.TCP && l != nil && limitReadsRequests(l) {
				p.Errorf(p.ranges[f], "use a limit with key = client", "frontend %q is for tcp, and limit %q depends on %s", f.Name, l.Name, limitLooksAt(l))
			}
		}
		for _, r := range f.Passages {
			for _, name := range r.Limits {
				if l := byName[name]; l != nil && limitReadsRequests(l) {
					p.Errorf(p.ranges[r], "use a limit with key = client", "route %q forwards TLS, and limit %q depends on %s", r.Name, l.Name, limitLooksAt(l))
				}
			}
		}
	}
}

// proxies reads whose connections begin with a PROXY header.
func (p *Parser) proxies(b *syntax.Body) []string {
	if e := b.Attr("proxy_protocol"); e != nil {
		if l, ok := syntax.Unwrap(e).(*hclsyntax.LiteralValueExpr); ok && l.Val.Type() == cty.Bool {
			p.Errorf(e.Range(), `write list "proxies" { cidrs = ["198.51.100.7"] }, and proxy_protocol = "proxies"`, `"proxy_protocol" must be the name of a list with the proxies that send the header, not %s`, p.Written(e))
			return nil
		}
	}
	return p.lists(b, "proxy_protocol")
}
