package expand

import (
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// listServers replaces the list of servers in be by a block for each. With passthrough, the client
// speaks TLS itself, so "https://" adds none.
func (x *Expansion) listServers(be *hclsyntax.Block, passthrough bool) {
	e := takeValue(be, "servers")
	if e == nil {
		return
	}
	all, secure := x.Strs(e, `"servers"`), 0
	for _, t := range all {
		address, https := config.WithoutScheme(t.Value)
		if https && !passthrough {
			secure++
		}
		server := x.nest(be, "server", config.ServerName(address))
		server.TypeRange, server.LabelRanges = t.Range, []hcl.Range{t.Range}
		setWord(server, "address", x.quoted(syntax.Text{Value: address, Range: t.Range}))
	}
	if secure > 0 && secure < len(all) {
		x.Errorf(e.Range(), `write "https://" before all, or before none`, "only some servers of %s have TLS", x.Origins[be])
	}
	if secure > 0 && !HasWord(be, "tls") {
		x.nest(be, "tls")
	}
}

// defaultCheck gives an implied backend a TCP check, unless the text chooses one.
func (x *Expansion) defaultCheck(be *hclsyntax.Block) {
	if !x.checked && !HasWord(be, "check") {
		x.nest(be, "check", "tcp")
	}
}

// defaultTunnel gives an implied backend siteTunnel, unless the text bounds its tunnels.
func (x *Expansion) defaultTunnel(be *hclsyntax.Block, boundByFrontend bool) {
	if !x.timed && !boundByFrontend && !boundsTunnels(be) {
		x.setStrings(x.editable(be, "timeouts"), "tunnel", siteTunnel)
		x.Defaulted[be.Labels[0]] = config.SetsTunnel
	}
}

// backendWithList returns the long form of a backend that has a list of servers.
func (x *Expansion) backendWithList(written *hclsyntax.Block) []*hclsyntax.Block {
	name := written.Labels[0]
	be := x.copyOf(written, "backend "+config.Quote(name), name)
	x.owners[name] = written
	x.listServers(be, false)
	return []*hclsyntax.Block{be}
}

func isRouteWithServers(c *hclsyntax.Block) bool {
	return c.Type == "route" && len(c.Labels) == 1 && hasServers(c)
}

// frontendWithServers returns the long form of a frontend, followed by the backends that it and its
// routes imply.
func (x *Expansion) frontendWithServers(written *hclsyntax.Block) []*hclsyntax.Block {
	name := written.Labels[0]
	f := x.copyOf(written, "frontend "+config.Quote(name), name)
	timeouts := x.takeServerTimeouts(f)
	long := []*hclsyntax.Block{f}
	imply := func(c, written *hclsyntax.Block, name string) {
		be := x.takeBackend(c, name)
		x.owners[name] = written
		copyWords(be, timeouts, "timeouts")
		if !HasWord(f, "udp") {
			x.defaultTunnel(be, boundsTunnels(f))
			x.defaultCheck(be)
		}
		x.listServers(be, Passes(c))
		long = append(long, be)
	}
	if hasServers(f) {
		x.ListsServers[name] = true
		imply(f, written, config.AsName(name))
	}
	for i, r := range f.Body.Blocks {
		if isRouteWithServers(r) {
			f.Body.Blocks[i] = x.copyOf(r, fmt.Sprintf("route %q of frontend %q", r.Labels[0], name), r.Labels[0])
			imply(f.Body.Blocks[i], r, config.AsName(name+"."+r.Labels[0]))
		}
	}
	return long
}

// takeServerTimeouts moves the timeouts that only a backend has out of f, into a block of the result.
func (x *Expansion) takeServerTimeouts(f *hclsyntax.Block) *hclsyntax.Block {
	holder := x.block(f, x.Origins[f], "backend")
	words := settings.RuleTimeoutSettings.Words()
	if t := x.Read(f, "").Nested("timeouts"); t == nil || !slices.ContainsFunc(words, t.Has) {
		return holder
	}
	own := x.editable(f, "timeouts")
	moveWords(x.nest(holder, "timeouts"), own, words...)
	if len(own.Labels)+len(own.Body.Attributes)+len(own.Body.Blocks) == 0 {
		f.Body.Blocks = slices.DeleteFunc(f.Body.Blocks, func(c *hclsyntax.Block) bool { return c == own })
	}
	return holder
}

// takeBackend moves the words of a backend out of a frontend or its route, and makes c name it.
func (x *Expansion) takeBackend(c *hclsyntax.Block, name string) *hclsyntax.Block {
	what := x.Origins[c]
	if e := valueOf(c, "backend"); e != nil {
		x.Errorf(e.Range(), "delete one of them", `%s has servers, and also "backend"`, what)
	}
	be := x.block(c, what, "backend", name)
	moveWords(be, c, BackendWords...)
	x.setStrings(c, "backend", name)
	if c.Type != "frontend" {
		return be
	}
	// A frontend has these words too. Only a tls block and a version of PROXY are for its servers.
	moveWords(c, be, "timeouts", "http2")
	if port := takeValue(be, "tls"); port != nil {
		setWord(c, "tls", port)
	}
	if v, _, _ := x.Literal(valueOf(be, "proxy_protocol")); v != "v1" && v != "v2" {
		moveWords(c, be, "proxy_protocol")
	}
	return be
}
