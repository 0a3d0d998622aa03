package parse

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

func (p *Parser) frontend(c *hclsyntax.Block) {
	f := &config.Frontend{Name: p.Name(c, "shop"), Timeouts: p.defaults.frontend, MinRate: p.defaults.minRate, Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("frontend %q", f.Name))
	p.ranges[f] = b.Header
	p.timeouts.client[f] = p.defaults.clientSet || writes(b, "client")
	note := listener{frontend: f}

	if e := b.Attr("vip"); e != nil {
		for _, t := range p.Strs(e, `"vip"`) {
			f.VIPs = append(f.VIPs, t.Value)
			p.refer(toVIP, t, b.What)
			note.vips = append(note.vips, t.Range)
		}
	}
	if e := b.Attr("bind"); e != nil {
		if b.Has("vip") {
			p.Errorf(b.NameRange("bind"), "write two frontends", "%s has both vip and bind", b.What)
		}
		for _, t := range p.Strs(e, `"bind"`) {
			if a, ok := p.bindAddress(t); ok {
				f.Bind = append(f.Bind, a)
				note.binds = append(note.binds, t.Range)
			}
		}
	}
	if !b.Has("vip") && !b.Has("bind") {
		b.Lacks([]string{"vip", "bind"}, `write vip = "NAME", or bind = ["127.0.0.1"]`, "%s has no address", b.What)
	}

	note.ports = p.ports(b, f)
	f.Backend = p.backendName(b)
	mode := cmp.Or(f.Mode, config.HTTP) // A frontend without a port is read as one for HTTP.
	settings.RefuseOtherModes(b, mode)
	settings.FrontendSettings.In(mode).Inherit(f, p.defaults.plain)
	settings.FrontendSettings.Read(b, f)
	p.forwarding.read(p, b, f)
	if f.Mode == config.UDP {
		p.udp(b, f)
		p.keepFrontend(c, b, f, note)
		return
	}
	b.Misplaced("spread", `"spread" belongs to an address, not to a frontend`, "write spread = true in the vip")
	http := f.Mode != config.TCP
	if http {
		p.redirectHTTPS(b, f)
	}

	f.Limits = p.limits(b)
	f.Priority = p.priority(b, 0)
	f.Bandwidth = p.bandwidth(b, config.Bandwidth{})
	f.Allow, f.Deny = p.lists(b, "allow"), p.lists(b, "deny")
	if f.Drop = p.dropped(b); f.Drop != config.Answered && !b.Has("allow") && !b.Has("deny") {
		p.Errorf(b.NameRange("drop"), `write deny = "LIST" too. To drop only some requests, write drop in a route; to drop too many of them, in a limit`, `"drop" has an effect only with allow or deny`)
	}
	f.ProxyProtocol = p.proxies(b)
	p.clientCertificates(b, f)
	p.inFrontend = f
	defer func() { p.inFrontend = nil }()
	if t := b.Plain("timeouts"); t != nil {
		t.Kind = "frontend timeouts"
		settings.RefuseOtherTimeouts(t, mode)
		if !http && !b.Has("proxy_protocol") {
			t.Misplaced("headers", `"headers" has no effect for tcp`, settings.TimeoutHints[config.TCP])
		}
		inspects := !http && b.Contains("route")
		if f.TLS == nil && !inspects {
			t.Misplaced("handshake", `"handshake" is for TLS, which this frontend does not decrypt`, "delete it")
		}
		settings.FrontendTimeoutSettings.Read(t, &f.Timeouts)
		t.Done()
	}
	if http {
		p.minRate(b, &f.MinRate)
		f.Trusted = p.lists(b, "trusted")
		f.ClientHeader = p.clientHeader(b)
		if f.NoHTTP2 && !f.HTTP3 {
			p.warnUnused(b, "http2 = false", "max_streams")
		}
		if f.HTTP3 && f.TLS == nil {
			p.Errorf(b.NameRange("http3"), "write https = 443 too, or delete it", "HTTP/3 is always encrypted, and %s has no https port", b.What)
		}
		f.RequestHeaders = p.headerEdits(b, "request_headers")
		f.ResponseHeaders = p.headerEdits(b, "response_headers")
		f.ServerCookies = p.serverCookies(b)
		f.Pages = p.pages(b, p.defaults.pages)
		f.Auth = p.auth(b)
		f.Compression = p.compression(b, nil)
		f.Cache = p.cache(b, nil)
		names := map[string]hcl.Range{}
		for _, rc := range b.All("route") {
			if expand.Passes(rc) {
				p.passage(f, rc, names)
			} else {
				p.route(f, rc, names)
			}
		}
		p.sites.addTo(f, names, readRules(p, f, b))
		if f.Mode == config.HTTP && !b.Has("backend") && len(b.All("route"))+len(f.Routes) == 0 {
			b.Lacks([]string{"backend", "route", "servers"}, syntax.ServersHint, "%s has no backend", b.What)
		}
	} else {
		p.tcpRoutes(b, f)
	}
	p.keepFrontend(c, b, f, note)
}

// keepFrontend ends a frontend of which all words have been read.
func (p *Parser) keepFrontend(c *hclsyntax.Block, b *syntax.Body, f *config.Frontend, note listener) {
	b.Short = []string{"servers"}
	if p.expansion.ListsServers[f.Name] {
		b.Short = expand.BackendWords
	}
	b.Done()
	if f.Name != "" && p.unique(c, f.Name, "frontend") {
		p.Config.Frontends = append(p.Config.Frontends, f)
		p.listeners = append(p.listeners, note)
	}
}

// backendName reads the attribute that names a backend.
func (p *Parser) backendName(b *syntax.Body) string {
	e := b.Attr("backend")
	if e == nil {
		return ""
	}
	if _, is := mapCall(b); is {
		p.Errorf(e.Range(), `write route "sites" { backend = map("sites") }; this backend gets requests without an entry in the map`, "only a route for HTTP requests can use a map")
		return ""
	}
	if written := string(e.Range().SliceBytes(p.Src)); strings.Contains(written, "%[") || strings.HasPrefix(written, `"$`) {
		p.Errorf(e.Range(), `write map "sites" { key = host  entries = { "www.example.com" = "shop" } }, and backend = map("sites") in a route`,
			"use a map to choose the backend by a value of the request")
		return ""
	}
	if _, isList := syntax.Unwrap(e).(*hclsyntax.TupleConsExpr); isList && strings.Contains(p.expansion.TextOf(e), ":") {
		p.Errorf(e.Range(), "write servers = "+p.expansion.TextOf(e), `"backend" is the name of a backend block`)
		return ""
	}
	v, ok := p.Str(e, `"backend"`)
	if ok {
		p.refer(toBackend, syntax.Text{Value: v, Range: e.Range()}, b.What)
	}
	return v
}

// ports reads http, https, tcp, tls and udp: what a frontend speaks, and where. What goes with the ports that end TLS is read too.
func (p *Parser) ports(b *syntax.Body, f *config.Frontend) (at portRanges) {
	http, https, tcp, tls, udp := b.Attr("http"), b.Attr("https"), b.Attr("tcp"), b.Attr("tls"), b.Attr("udp")
	if udp != nil {
		f.Mode = config.UDP
		for word, e := range map[string]hclsyntax.Expression{"http": http, "https": https, "tcp": tcp, "tls": tls} {
			if e != nil {
				p.Errorf(b.NameRange(word), "write two frontends", "%s has both %s and udp", b.What, word)
			}
		}
		at.plain = keptPorts{p}.read(b, f, "udp", udp)
		return at
	}
	if (http != nil || https != nil) && (tcp != nil || tls != nil) {
		one, other := "http", "tcp"
		if http == nil {
			one = "https"
		}
		if tcp == nil {
			other = "tls"
		}
		p.Errorf(b.NameRange(other), "write two frontends", "%s has both %s and %s", b.What, one, other)
		b.Silent = append(b.Silent, "certificates", "tls_options") // whose they are is not known
		f.Mode = config.HTTP
		return at
	}
	f.Mode = config.HTTP
	plain, secure := http, https
	words := [2]string{"http", "https"}
	if tcp != nil || tls != nil {
		f.Mode = config.TCP
		plain, secure = tcp, tls
		words = [2]string{"tcp", "tls"}
	}
	if plain == nil && secure == nil {
		f.Mode = 0
		b.Lacks([]string{"http", "https", "tcp", "udp"}, "write http = 80, https = 443, tcp = 5432, or udp = 53", "%s has no port", b.What)
	}
	if f.Mode == config.TCP {
		at.plain = keptPorts{p}.read(b, f, words[0], plain)
	} else {
		f.Ports, at.plain = p.portList(b, words[0], plain)
	}
	var ports []uint16
	ports, at.tls = p.portList(b, words[1], secure)
	if secure != nil {
		p.tls(b, f, ports)
	} else {
		b.NoTLS(f.Mode)
	}
	return at
}

// portList reads a port or a list of ports; e may be nil.
func (p *Parser) portList(b *syntax.Body, word string, e hclsyntax.Expression) (ports []uint16, ranges []hcl.Range) {
	if e == nil {
		return nil, nil
	}
	what := fmt.Sprintf("%q", word)
	seen := map[uint16]bool{}
	for _, x := range p.portExpressions(word, e) {
		s, ok := p.span(x, what)
		for n := int(s.from); ok && n <= int(s.to); n++ {
			if seen[uint16(n)] {
				p.Warnf(x.Range(), "delete one of them", "%s has port %d twice", what, n)
				continue
			}
			ports = append(ports, uint16(n))
			ranges = append(ranges, x.Range())
			seen[uint16(n)] = true
		}
	}
	return ports, ranges
}

// portExpressions returns the elements of a list of ports, or the only one.
func (p *Parser) portExpressions(word string, e hclsyntax.Expression) []hclsyntax.Expression {
	list, ok := syntax.Unwrap(e).(*hclsyntax.TupleConsExpr)
	if !ok {
		return []hclsyntax.Expression{e}
	}
	if len(list.Exprs) == 0 {
		p.Errorf(e.Range(), "delete it, or write at least one", "%q is an empty list", word)
	}
	return list.Exprs
}

func (p *Parser) bindAddress(t syntax.Text) (netip.Addr, bool) {
	a, err := syntax.AddressOf(t.Value)
	switch {
	case err != nil:
		hint := `write an address, as in "127.0.0.1"`
		if n, err := syntax.NetworkOf(t.Value); err == nil {
			hint = fmt.Sprintf("write only the address: %q", n.Addr())
		} else if _, err := netip.ParseAddrPort(t.Value); err == nil {
			hint = `write only the address; the port is in http or tcp`
		} else if t.Value == "*" || strings.HasPrefix(t.Value, "*:") {
			hint = `for all IPv4 addresses of the host write "0.0.0.0", for all IPv6 addresses "::"`
		} else if t.Value == "localhost" {
			hint = `names are not looked up; write "127.0.0.1"`
		}
		p.Errorf(t.Range, hint, "%q is not an address", t.Value)
	case a.Is4In6():
		p.Mapped(t, a)
	case a.Zone() != "":
		p.Errorf(t.Range, "write the address without the zone, from the % on", "%q has a zone", t.Value)
	case !a.IsUnspecified() && !syntax.IsHostAddress(a), a.Is6() && a.IsLinkLocalUnicast():
		p.Errorf(t.Range, "", "%s is not the address of a host", a)
	default:
		return a, true
	}
	return netip.Addr{}, false
}

// clientHeader reads the header in which trusted proxies name the client.
func (p *Parser) clientHeader(b *syntax.Body) string {
	e := b.Attr("client_header")
	if e == nil {
		return ""
	}
	name, ok := p.Str(e, `"client_header"`)
	if !ok || !p.HeaderName(syntax.Text{Value: name, Range: e.Range()}) {
		return ""
	}
	if !b.Has("trusted") {
		p.Errorf(b.NameRange("client_header"), `write trusted = "NAME", with a list of the proxies`,
			`"client_header" needs proxies that may send it`)
	}
	return name
}
