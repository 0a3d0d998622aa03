package parse

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// maxPool bounds the servers that one name can stand for.
const maxPool = limits.PoolServers

// defaultPool is how many servers a name stands for where nothing is said: more addresses than an answer by UDP has room for.
const defaultPool = 100

// serverName reads the name of a server: "app.example.com:8080", or one that has SRV records. ok is false when v is something else, an address as a rule.
func serverName(v string) (n config.Named, ok bool) {
	host, port, hasPort := strings.Cut(config.AsciiHost(config.Tidy(v)), ":")
	host, n.Absolute = strings.CutSuffix(host, ".")
	if !config.GoodHost(host) || !strings.ContainsFunc(host[strings.LastIndexByte(host, '.')+1:], func(r rune) bool { return r > '9' }) {
		return config.Named{}, false // the last part of an address is a number, and of a name it is not
	}
	n.Host = host
	if hasPort {
		p, err := strconv.ParseUint(port, 10, 16)
		if err != nil || p == 0 || strings.HasPrefix(host, "_") { // the records of _http._tcp.example.com say the port
			return config.Named{}, false
		}
		n.Port = uint16(p)
	}
	return n, true
}

// pool reads what `servers` has beyond a server. Its address e has been read.
func (p *Parser) pool(b *syntax.Body, s *config.Server, e hclsyntax.Expression) {
	s.Size = defaultPool
	if size := b.Attr("size"); size != nil {
		if n, ok := p.Integer(size, `"size"`, 1, maxPool); ok {
			s.Size = n
		}
	}
	if s.Host == "" && (s.Address.IsValid() || s.Socket != "") {
		p.Errorf(e.Range(), "write server for one address; servers makes one for each address of a DNS name", "%s has an address instead of a name", b.What)
	}
}

// resolver reads who is asked for the addresses of names.
func (p *Parser) resolver(b *syntax.Body) {
	r := &p.Config.Resolver
	if e := b.Attr("servers"); e != nil {
		for _, t := range p.Strs(e, `"servers"`) {
			a, err := syntax.AddressPortOf(t.Value)
			if plain, err2 := syntax.AddressOf(t.Value); err2 == nil {
				a, err = netip.AddrPortFrom(plain, 53), nil
			}
			if err != nil || a.Port() == 0 || !syntax.IsHostAddress(a.Addr()) {
				p.Errorf(t.Range, `write an address as in "192.0.2.53", or "192.0.2.53:5353"`, "%q is not the address of a resolver", t.Value)
				continue
			}
			r.Servers = append(r.Servers, a)
		}
	}
	settings.ResolverSettings.Read(b, r)
	b.Done()
}
