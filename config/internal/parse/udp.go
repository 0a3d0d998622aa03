package parse

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// A flow of UDP is what one client address and port says to one server, and hears of it.
const flowIdle = time.Minute

// datagramHeaderLevel is the first level of a cluster at which all nodes can send a PROXY header
// with datagrams.
const datagramHeaderLevel = 13

// udp reads what only a frontend for UDP has. Nothing of a datagram is looked at, and so most words mean nothing there.
func (p *Parser) udp(b *syntax.Body, f *config.Frontend) {
	if !b.Has("backend") {
		b.Lacks([]string{"backend", "servers"}, syntax.ServersHint, "%s has no backend", b.What)
	}
	f.Allow, f.Deny = p.lists(b, "allow"), p.lists(b, "deny")
	f.MinRate, f.Timeouts = config.MinRate{}, config.FrontendTimeouts{Idle: flowIdle}
	if t := b.Plain("timeouts"); t != nil {
		t.Kind = "frontend timeouts"
		settings.RefuseOtherTimeouts(t, config.UDP)
		settings.FrontendTimeoutSettings.Read(t, &f.Timeouts)
		t.Done()
	}
}

// validateDatagrams reports what a backend of a frontend for UDP says that has no meaning there.
func (p *Parser) validateDatagrams(f *config.Frontend) {
	b := p.Config.Backend(f.Backend)
	if b == nil {
		return
	}
	for _, w := range []struct {
		said bool
		word string
	}{
		{b.Files != nil, "files"}, {slices.ContainsFunc(b.Servers, func(s *config.Server) bool { return s.Socket != "" }), "a server on a unix socket"},
		{b.FastCGI != nil, "a fastcgi block"}, {b.TLS != nil, "a tls block"},
		{b.CircuitBreaker != nil, "a circuit_breaker block"},
	} {
		if w.said {
			p.Errorf(p.ranges[b], "use a separate backend for the frontend", "backend %q has %s, which does not work with the UDP frontend %q", b.Name, w.word, f.Name)
		}
	}
	switch b.ProxyProtocol {
	case 1:
		p.Errorf(p.ranges[b], `write proxy_protocol = "v2"`,
			"backend %q has version 1 of the PROXY header, which does not work with the UDP frontend %q", b.Name, f.Name)
	case 2:
		p.NeedsLevel(datagramHeaderLevel, "proxy_protocol for udp")
	}
	if b.StickyCookie != nil || b.StickyTable != nil {
		p.Errorf(p.ranges[stickyOf{b}], `write balance = "source_hash": a client stays with its server while that is healthy`, "backend %q is sticky, which does not work with the UDP frontend %q", b.Name, f.Name)
	}
	if k := b.HashKey.Source; b.Balance == config.Hash && k != "client" && k != "" {
		p.Errorf(p.ranges[b], `write balance = "source_hash"`, "backend %q hashes the %s, which needs HTTP, but frontend %q is UDP", b.Name, k, f.Name)
	}
}
