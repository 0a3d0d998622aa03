package parse

import (
	"fmt"
	"math"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// maxIPRoutes bounds the routes of one VIP.
const maxIPRoutes = limits.IPRoutes

// ipRoutes reads the ip_route blocks of a vip.
func (p *Parser) ipRoutes(v *config.VIP, of *syntax.Body) {
	for i, c := range of.All("ip_route") {
		p.NoLabels(c)
		r := p.ipRoute(p.Read(c, "ip_route of "+of.What))
		if i == maxIPRoutes {
			p.Errorf(c.DefRange(), "", "%s has more than %d routes", of.What, maxIPRoutes)
			return
		}
		if r.To.IsValid() && slices.ContainsFunc(v.Routes, func(o config.IPRoute) bool { return o.To == r.To && o.Metric == r.Metric && o.Table == r.Table }) {
			p.Errorf(c.DefRange(), "delete one, or give it another metric", "%s has two routes to %s", of.What, r.To)
		}
		v.Routes = append(v.Routes, r)
	}
}

func (p *Parser) ipRoute(b *syntax.Body) (r config.IPRoute) {
	const example = `write to = "203.0.113.0/24"; the default route is "0.0.0.0/0" or "::/0"`
	if e := b.Attr("to"); e == nil {
		p.Errorf(b.Header, example, `%s has no "to"`, b.What)
	} else if v, ok := p.Str(e, `"to"`); ok {
		var err error
		if r.To, err = syntax.NetworkOf(v); err != nil || r.To.Addr().Is4In6() {
			p.Errorf(e.Range(), example, "%q is not a network", v)
		} else if r.To != r.To.Masked() {
			p.Errorf(e.Range(), fmt.Sprintf("write %q", r.To.Masked()), "%q is not the first address of its network", v)
		}
	}
	r.Via, r.Source = p.routeAddress(b, "via", r.To), p.routeAddress(b, "source", r.To)
	if e := b.Attr("interface"); e != nil {
		r.Interface, _ = b.InterfaceName(e)
	}
	if e := b.Attr("metric"); e != nil {
		r.Metric, _ = p.Integer(e, `"metric"`, 0, math.MaxInt32)
	}
	if e := b.Attr("table"); e != nil {
		r.Table, _ = p.Integer(e, `"table"`, 1, math.MaxInt32)
	}
	b.Done()
	return r
}

// routeAddress reads an optional address of the same family as to.
func (p *Parser) routeAddress(b *syntax.Body, word string, to netip.Prefix) (a netip.Addr) {
	e := b.Attr(word)
	if e == nil {
		return a
	}
	v, ok := p.Str(e, config.Quote(word))
	if !ok {
		return a
	}
	a, err := syntax.AddressOf(v)
	if err != nil || !syntax.IsHostAddress(a) || a.Zone() != "" || a.Is4In6() {
		p.Errorf(e.Range(), fmt.Sprintf(`for example: %s = "192.0.2.1"`, word), "%q is not the address of a host", v)
	} else if to.IsValid() && a.Is4() != to.Addr().Is4() {
		p.Errorf(e.Range(), "write a route for each family", "%s and %s are IPv4 and IPv6", a, to)
	}
	return a
}
