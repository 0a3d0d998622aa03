package parse

import (
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// haproxyParser reads the blocks named haproxy.
type haproxyParser struct{ *Parser }

// block reads the top-level block. All other blocks have been read.
func (p haproxyParser) block(b *syntax.Body) {
	c := p.Config
	h := &config.HAProxy{Disabled: map[string]int{}}
	for _, block := range b.All("socket") {
		s := p.socket(block)
		if slices.ContainsFunc(h.Sockets, func(o config.HAProxySocket) bool { return o.Where() == s.Where() }) {
			p.Errorf(block.DefRange(), "delete one of them", "socket %q is listed twice", s.Where())
		}
		h.Sockets = append(h.Sockets, s)
	}
	h.Frontends = p.names(b, "frontends", func(name string) bool {
		return slices.ContainsFunc(c.Frontends, func(f *config.Frontend) bool { return f.Name == name })
	})
	h.Backends = p.names(b, "backends", func(name string) bool { return c.Backend(name) != nil })
	h.Servers = p.names(b, "servers", p.hasServer)
	if e := b.Attr("disabled"); e != nil {
		p.EachOf(e, `"disabled"`, func(key syntax.Text, value hclsyntax.Expression, what string) {
			h.Disabled[key.Value], _ = p.Integer(value, what, 1, 256)
			p.exists(key, "servers", p.hasServer(key.Value))
		})
	}
	for _, block := range b.All("map") {
		f := p.file(block)
		p.exists(syntax.Text{Value: f.Name, Range: block.DefRange()}, "maps", slices.ContainsFunc(c.Maps, func(m *config.Map) bool { return m.Name == f.Name }))
		h.Maps = append(h.Maps, f)
	}
	for _, block := range b.All("list") {
		f := p.file(block)
		p.exists(syntax.Text{Value: f.Name, Range: block.DefRange()}, "lists", slices.ContainsFunc(c.Lists, func(l *config.List) bool { return l.Name == f.Name }))
		h.Lists = append(h.Lists, f)
	}
	b.Done()
	c.HAProxy = h
}

func (p haproxyParser) hasServer(key string) bool {
	backend, name, _ := strings.Cut(key, "/")
	b := p.Config.Backend(backend)
	return b != nil && (b.PoolOf(name) != nil || slices.ContainsFunc(b.Servers, func(s *config.Server) bool { return s.Name == name }))
}

// exists only warns, so that a name here does not keep `skein server remove` from working.
func (p haproxyParser) exists(name syntax.Text, kinds string, found bool) {
	if !found {
		p.Warnf(name.Range, "correct the name, or delete it", "%q is none of the %s", name.Value, kinds)
	}
}

func (p haproxyParser) names(b *syntax.Body, word string, has func(string) bool) map[string]string {
	all := map[string]string{}
	if e := b.Attr(word); e != nil {
		p.EachOf(e, config.Quote(word), func(key syntax.Text, value hclsyntax.Expression, what string) {
			name, ok := p.Str(value, what)
			if ok && (name == "" || !config.Visible(name) || strings.ContainsAny(name, ` ,"\;`) || strings.Count(name, "/") > strings.Count(key.Value, "/")) {
				p.Errorf(value.Range(), "use letters, digits, '-', '_', '.' and ':'", "%q is not a name of HAProxy", name)
			}
			p.exists(key, word, has(key.Value))
			all[key.Value] = name
		})
	}
	return all
}

func (p haproxyParser) socket(c *hclsyntax.Block) config.HAProxySocket {
	const example = "unix:/run/haproxy/admin.sock"
	s := config.HAProxySocket{Level: "operator", Mode: 0o600}
	at := syntax.Text{Value: p.Label(c, example), Range: c.DefRange()}
	b := p.Read(c, fmt.Sprintf("socket %q", at.Value))
	if strings.HasPrefix(at.Value, "unix:") {
		s.Path, _ = p.socketPath(at)
	} else if s.Address, _ = netip.ParseAddrPort(at.Value); s.Address.Port() == 0 {
		p.Errorf(at.Range, `write "`+example+`" or "127.0.0.1:9999"`, "%q is not the address of a socket", at.Value)
	}
	if e := b.Attr("level"); e != nil {
		s.Level, _ = p.OneOf(e, `"level"`, "user", "operator", "admin")
	}
	if s.Address.IsValid() && !s.Address.Addr().IsLoopback() && s.Level != "user" {
		p.Warnf(at.Range, `use a unix socket, or level = "user"`, "everybody who can connect to %s can change the cluster, without authentication", at.Value)
	}
	if strings.HasPrefix(s.Path, "/") {
		p.permissions(b, &s)
	} else {
		for _, word := range []string{"mode", "user", "group"} {
			b.Misplaced(word, fmt.Sprintf("%q is for a socket with a file", word), "delete it")
		}
	}
	b.Done()
	return s
}

func (p haproxyParser) permissions(b *syntax.Body, s *config.HAProxySocket) {
	if e := b.Attr("mode"); e != nil {
		n, err := strconv.ParseUint(strings.Trim(p.Written(e), `"`), 8, 9)
		if err != nil {
			p.Errorf(e.Range(), `write mode = "660"`, "%s is not the mode of a file", p.Written(e))
		}
		s.Mode = fs.FileMode(n)
	}
	if e := b.Attr("user"); e != nil {
		s.User, _ = p.Str(e, `"user"`)
	}
	if e := b.Attr("group"); e != nil {
		s.Group, _ = p.Str(e, `"group"`)
	}
}

func (p haproxyParser) file(c *hclsyntax.Block) config.HAProxyFile {
	f := config.HAProxyFile{Name: p.Name(c, "hosts"), Match: "str"}
	b := p.Read(c, fmt.Sprintf("%s %q of haproxy", c.Type, f.Name))
	b.Kind = c.Type + " of haproxy"
	if e := b.Attr("file"); e != nil {
		f.File, _ = p.Str(e, `"file"`)
	} else {
		p.Errorf(b.Header, `write file = "/etc/haproxy/hosts.map"`, "%s has no file", b.What)
	}
	if c.Type == "map" {
		if e := b.Attr("match"); e != nil {
			f.Match, _ = p.OneOf(e, `"match"`, "str", "dom", "end", "beg")
		}
		f.Except = p.words(b, "except")
	}
	b.Done()
	return f
}

func (p haproxyParser) words(b *syntax.Body, word string) (all []string) {
	if e := b.Attr(word); e != nil {
		for _, t := range p.Strs(e, config.Quote(word)) {
			all = append(all, t.Value)
		}
	}
	return all
}

// service reads a backend that the adapter serves. Its one server stands for the adapter, and each
// process gives it the address of its own.
func (p haproxyParser) service(backend *syntax.Body, c *hclsyntax.Block, be *config.Backend) {
	kind := p.Label(c, "stats")
	b := p.Read(c, fmt.Sprintf("haproxy %q of %s", kind, backend.What))
	be.HAProxy = &config.HAProxyService{Metrics: kind == "metrics", Scope: p.words(b, "scope")}
	if kind != "stats" && kind != "metrics" {
		p.Errorf(c.DefRange(), `write "stats" or "metrics"`, "the adapter for HAProxy's tools does not serve %q", kind)
	}
	if kind == "metrics" {
		b.Misplaced("legends", `"legends" is for "stats"`, "delete it")
	} else if e := b.Attr("legends"); e != nil {
		be.HAProxy.Legends, _ = p.Boolean(e, `"legends"`)
	}
	b.Done()
	be.Balance = config.RoundRobin
	be.Servers = []*config.Server{{Name: "adapter", Weight: 1, Socket: "@skein-haproxy", Pos: p.Pos(b.Header)}}
	for _, word := range []string{"server", "servers", "files"} {
		backend.Misplaced(word, fmt.Sprintf("%s has both haproxy and %s", backend.What, word), "write two backends, and routes to both")
	}
}
