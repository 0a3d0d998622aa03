package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// backendDefaults are the settings that a backend inherits from a defaults block.
var backendDefaults = backendSettings.with(inDefaults)

func (p *parser) backend(c *hclsyntax.Block) {
	d := &p.defaults
	be := backendSettings.defaults()
	be.Name, be.Pos = p.name(c, "shop"), p.pos(c.DefRange())
	be.Balance, be.Timeouts, be.Retries = d.balance, d.backend, d.retries
	b := p.read(c, fmt.Sprintf("backend %q", be.Name))
	p.ranges[be] = b.header
	p.backendBodies[be] = b
	be.DefaultServerTimeout = !d.serverSet && !writes(b, "server")
	if service := b.one("haproxy"); service != nil {
		haproxyParser{p}.service(b, service, be)
	} else if f := b.plain("files"); f != nil {
		p.filesBackend(b, f, be)
	}
	if be.HAProxy != nil || be.Files != nil {
		if b.done(); be.Name != "" && p.unique(c, be.Name, "backend") {
			p.config.Backends = append(p.config.Backends, be)
		}
		return
	}

	backendDefaults.inherit(be, &d.switches)
	backendSettings.read(b, be)
	if e := b.attr("on_down"); e != nil {
		word, _ := p.oneOf(e, `"on_down"`, "close", "keep")
		be.CloseOnDown, be.KeepOnDown = word == "close", word == "keep"
	}
	if be.HTTP2 && !b.has("reuse_connections") {
		be.NoReuse = false
	}
	p.balance(b, &be.Balance, true)
	p.hash(b, be)
	p.sticky(b, be)
	be.Check = p.check(b, false)
	if be.Check == nil && len(b.all("check")) == 0 {
		be.Check = d.check
	}
	be.Agent = p.agent(b)
	if be.FastCGI = p.fastCGI(b); be.FastCGI != nil && be.Check != nil && be.Check.Kind == CheckGRPC {
		p.errorf(b.header, `write check "http", or check "tcp"`, "%s uses FastCGI, which its check does not support", b.what)
	}
	if be.NoReuse && be.HTTP2 {
		p.errorf(b.valueRange("reuse_connections"), "delete one of them", "with http2 = true, all requests share a few connections")
	}
	be.ReadsPaths = p.readsPaths(b, be)
	be.TLS = p.backendTLS(b)
	if t := b.plain("timeouts"); t != nil {
		t.kind = "backend timeouts"
		backendTimeoutSettings.read(t, &be.Timeouts)
		t.done()
	}
	be.Retries = p.readRetries(b, be)
	be.Queue = p.queue(b, be.Timeouts)
	be.CircuitBreaker = circuitBreaker(b)
	be.Outlier = cmp.Or(p.outlier(b, be), d.outlier)
	p.single(b, be)
	names := map[string]hcl.Range{}
	places := map[string]string{}
	b.blocks = append(b.blocks, "server", "servers")
	servers := slices.DeleteFunc(slices.Clone(b.body.Blocks), func(c *hclsyntax.Block) bool { return c.Type != "server" && c.Type != "servers" }) // as written
	for _, sc := range servers {
		for _, s := range p.server(b, sc, names) {
			be.Servers = append(be.Servers, s)
			if s.CheckAddress.IsValid() && be.Check == nil {
				p.warnf(sc.DefRange(), `write check "tcp" {} in the backend`, "check_address of server %q has no effect without a check", s.Name)
			}
			if s.Cookie != "" && be.StickyCookie == nil {
				p.warnf(sc.DefRange(), `write sticky "cookie" {} in the backend`, "cookie of server %q has no effect without a sticky cookie", s.Name)
			}
			at := s.Where()
			if first, ok := places[at]; ok && (s.Address.IsValid() || s.Socket != "") {
				p.warnf(sc.DefRange(), "to give a server more requests, raise its weight",
					"server %q has the same address as server %q", s.Name, first)
			}
			places[at] = s.Name
		}
	}
	if len(servers) == 0 {
		b.lacks([]string{"server", "servers", "files"}, `write servers = ["198.51.100.21:8080"], or files { root = "/srv/www" }`, "%s has no server", b.what)
	} else if len(be.Servers) >= len(servers) && !slices.ContainsFunc(be.Servers, func(s *Server) bool { return s.Weight > 0 }) {
		p.warnf(b.header, "give at least one server a weight above 0; weight = 0 drains a server", "%s gets no new clients, because every server has weight 0", b.what)
	}
	p.sockets(b, be)
	b.done()
	if be.Name != "" && p.unique(c, be.Name, "backend") {
		p.config.Backends = append(p.config.Backends, be)
	}
}

// server reads one server, or as many as its address has ports.
func (p *parser) server(parent *body, c *hclsyntax.Block, names map[string]hcl.Range) []*Server {
	s := &Server{}
	*s = p.defaults.server
	s.Name, s.Pos = p.name(c, "s1"), p.pos(c.DefRange())
	var ports span
	b := p.read(c, fmt.Sprintf("%s %q of %s", c.Type, s.Name, parent.what))
	discovered := c.Type == "servers" && sourceParser{p}.source(b, s)
	if e := b.attr("address"); e != nil && !discovered {
		if v, ok := p.str(e, `"address"`); ok {
			at := text{v, e.Range()}
			if a, span, ranges := portsOfAddress(v); ranges && c.Type == "servers" {
				ports = span
				s.Address = p.serverAddress(text{netip.AddrPortFrom(a, span.from).String(), e.Range()})
				b.misplaced("size", `"size" is for servers with a DNS name`, "this block makes one server for each port")
			} else if socket, is := p.socketPath(at); is {
				s.Socket = socket
			} else if s.Named, ok = serverName(v); !ok {
				s.Address = p.serverAddress(at)
			}
		}
		if c.Type == "servers" && ports.from == 0 {
			p.pool(b, s, e)
		}
	} else if !discovered && len(c.Labels) > 0 { // The hint for a missing name shows the address.
		p.errorf(b.header, `write address = "198.51.100.21:8080"`, "%s has no address", b.what)
	}
	if c.Type == "server" {
		b.misplaced("consul", `"consul" lists several servers`, "write servers instead of server")
		b.misplaced("kubernetes", `"kubernetes" lists several servers`, "write servers instead of server")
	}
	p.checkAddress(b, s)
	s.Cookie = p.cookieValue(b, c.Type == "servers")
	serverSettings.read(b, s)
	b.misplaced("proxy_protocol", `"proxy_protocol" is the same for all servers`, "write it in the backend")
	b.misplaced("slow_start", `"slow_start" is the same for all servers`, "write it in the backend")
	b.misplaced("tls", `"tls" is the same for all servers`, "write the tls block in the backend")
	b.misplaced("port", `"port" is part of the address`, `write address = "198.51.100.21:8080"`)
	b.misplaced("check", `"check" is the same for all servers`, "write the check block in the backend")
	b.done()
	if s.Name == "" {
		return nil
	}
	all := []*Server{s}
	if ports.from != 0 {
		if all = perPort(s, ports); len(all) > maxPool {
			p.errorf(b.valueRange("address"), "", "%s has %d ports, more than %d", b.what, len(all), maxPool)
			return nil
		}
	}
	for _, one := range all {
		if first, ok := names[one.Name]; ok {
			p.errorf(c.LabelRanges[0], "the first is in "+p.where(first), "%s has server %q twice", parent.what, one.Name)
			return nil
		}
		names[one.Name] = b.header
	}
	return all
}

// cookieValue reads the value that stands for a server in the sticky cookie.
func (p *parser) cookieValue(b *body, several bool) string {
	const longest = 128
	e := b.attr("cookie")
	if e == nil {
		return ""
	}
	v, ok := p.str(e, `"cookie"`)
	switch {
	case !ok:
	case several:
		p.errorf(e.Range(), "delete it, or write a server block for each", `"cookie" names one server, and %s has several`, b.what)
	case !cookieText(v) || len(v) > longest || strings.ContainsAny(v, ` ",\|`):
		p.errorf(e.Range(), fmt.Sprintf(`write 1 to %d ASCII characters, without spaces and " , ; \ |`, longest), "%q cannot be the value of a cookie", v)
	}
	return v
}

// checkAddress reads where the health check of a server goes instead of its own address.
func (p *parser) checkAddress(b *body, s *Server) {
	b.misplaced("addr", `a server has no "addr"`, `write address for its traffic, or check_address for its health check`)
	e := b.attr("check_address")
	if e == nil {
		return
	}
	v, ok := p.str(e, `"check_address"`)
	if !ok {
		return
	}
	switch a, err := addressOf(v); {
	case err != nil || a.IsUnspecified() || a.IsMulticast():
		p.errorf(e.Range(), `write as in "198.51.100.31"; for another port, write port in the check block`, "%q is not the IP address of a host", v)
	case s.Socket != "":
		p.errorf(e.Range(), "delete it", "a server with a unix socket is checked at that socket")
	default:
		s.CheckAddress = a.Unmap()
	}
}

func (p *parser) serverAddress(t text) netip.AddrPort {
	a, err := addressPortOf(t.string)
	if err != nil {
		hint := `write an address and a port, as in "198.51.100.21:8080"`
		_, port, found := strings.Cut(t.string, ":")
		n, err := strconv.Atoi(port)
		if addr, err := netip.ParseAddr(strings.Trim(t.string, "[]")); err == nil && addr.Is4In6() {
			p.mapped(t, addr)
			return a
		} else if err == nil {
			hint := fmt.Sprintf("write the port too, as in %q", netip.AddrPortFrom(addr, 8080))
			if with, ok := portInside(addr, t.string); ok {
				hint = fmt.Sprintf("write %q, if the last part is the port; else write the port too, as in %q", with, netip.AddrPortFrom(addr, 8080))
			}
			p.errorf(t.rng, hint, "%q has no port", t.string)
			return a
		}
		switch {
		case strings.Contains(t.string, "://"):
			hint = `write only the address and the port, as in "198.51.100.21:8080"`
		case found && err == nil && (n < 1 || n > 65535):
			hint = "a port is from 1 to 65535"
		case strings.Contains(t.string, ":") && isSpan(t.string[strings.LastIndexByte(t.string, ':')+1:]):
			hint = "to make one server for each port, write servers instead of server"
		case strings.HasPrefix(t.string, "_"):
			hint = "its SRV records have the port: write only the name"
		}
		p.errorf(t.rng, hint, "%q is not the address of a server", t.string)
		return a
	}
	addr := a.Addr()
	switch {
	case addr.Is4In6():
		p.errorf(t.rng, fmt.Sprintf("write %s", netip.AddrPortFrom(addr.Unmap(), a.Port())), "%q is an IPv4 address written as IPv6", t.string)
	case a.Port() == 0:
		p.errorf(t.rng, "a port is from 1 to 65535", "%q is not the address of a server", t.string)
	case addr.Zone() != "", addr.Is6() && addr.IsLinkLocalUnicast():
		p.errorf(t.rng, "use a global address of the server, or one of fd00::/8", "%s is a link-local address, which works only on one link", addr)
	case !ofHost(addr):
		p.errorf(t.rng, "", "%s is not the address of a host", addr)
	}
	return a
}

// portInside takes the last part of an IPv6 address for a port that somebody wrote without brackets.
func portInside(a netip.Addr, v string) (netip.AddrPort, bool) {
	v = tidy(v)
	i := strings.LastIndexByte(v, ':')
	if !a.Is6() || i < 0 {
		return netip.AddrPort{}, false
	}
	port, err := strconv.ParseUint(v[i+1:], 10, 16)
	addr, err2 := netip.ParseAddr(v[:i])
	return netip.AddrPortFrom(addr, uint16(port)), err == nil && err2 == nil && port > 0
}

const stickyCookieName = "SKEIN"

func (p *parser) sticky(b *body, be *Backend) {
	c := b.one("sticky")
	if len(b.all("sticky")) > 1 {
		return // reported
	}
	if c == nil {
		return
	}
	kind := p.label(c, "cookie")
	sb := p.read(c, fmt.Sprintf("sticky %q of %s", kind, b.what))
	sb.kind = fmt.Sprintf("sticky %q", kind)
	switch kind {
	case "cookie":
		be.StickyCookie = p.stickyCookie(sb)
		sb.done()
	case "table":
		be.StickyTable = p.stickyTable(sb)
		sb.done()
	case "":
	default:
		p.errorf(c.LabelRanges[0], didYouMean(kind, []string{"cookie", "table"}, "one of"), "unknown kind of sticky block: %q", kind)
	}
	p.ranges[stickyOf{be}] = sb.header
}

// stickyOf is the key of a sticky block in parser.ranges.
type stickyOf struct{ *Backend }

func (p *parser) stickyCookie(b *body) *StickyCookie {
	s := stickyCookieSettings.defaults()
	s.Name = stickyCookieName
	if e := b.attr("name"); e != nil {
		if v, ok := p.str(e, `"name"`); ok && p.cookieName(text{v, e.Range()}) {
			s.Name = v
		}
	}
	stickyCookieSettings.read(b, s)
	if e := b.attr("domain"); e != nil {
		if v, ok := p.str(e, `"domain"`); ok {
			if s.Domain = strings.TrimPrefix(asciiHost(v), "."); !cookieText(s.Domain) || strings.Contains(s.Domain, "*") {
				p.errorf(e.Range(), `write domain = "example.com": browsers send the cookie to all hosts below it`, "%q is not a domain for a cookie", v)
			}
		}
	}
	if e := b.attr("path"); e != nil {
		if v, ok := p.str(e, `"path"`); ok {
			if s.Path = asciiPath(v); !strings.HasPrefix(s.Path, "/") || !cookieText(s.Path) {
				p.errorf(e.Range(), `write path = "/shop": browsers send the cookie to all paths below it`, "%q is not a path for a cookie", v)
			}
		}
	}
	if e := b.attr("same_site"); e != nil {
		s.SameSite = p.sameSite(e, s.Secure)
	}
	return s
}

// cookieText tells whether v can be the value of an attribute of a cookie.
func cookieText(v string) bool { return v != "" && visible(v) && !strings.Contains(v, ";") }

func (p *parser) stickyTable(b *body) *StickyTable {
	s := stickyTableSettings.defaults()
	if e := b.attr("key"); e != nil {
		s.Key = p.stickyKey(e, "a sticky table")
	} else {
		p.errorf(b.header, `write key = client, or key = header["x-session"]`, "%s has no key", b.what)
	}
	stickyTableSettings.read(b, s)
	return s
}

func (p *parser) stickyKey(e hclsyntax.Expression, of string) StickyKey {
	if v, isString, _ := p.literal(e); tidy(v) == "client" {
		return StickyKey{Source: "client"}
	} else if isString {
		p.errorf(e.Range(), "write it without quotes: key = client", "%q is a string, not a part of a request", v)
		return StickyKey{}
	}
	o, ok := p.operand(e)
	if !ok {
		return StickyKey{}
	}
	switch o.Field {
	case FieldClient, FieldHeader, FieldCookie, FieldQuery:
		if !o.Lower {
			return StickyKey{Source: o.Field.String(), Name: o.Name}
		}
	}
	choice := `one of client, header["x"], cookie["x"], query["x"]`
	if of == "a limit" {
		choice = "one of " + join(keyFields) + ", or a list of them"
	}
	p.errorf(e.Range(), choice, "%s cannot be the key of %s", o, of)
	return StickyKey{}
}
