package parse

import (
	"fmt"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// Bounds of delays.
const (
	minDelay = 100 * time.Millisecond
	maxDelay = time.Hour
)

// dropped reads how somebody is got rid of who is not wanted.
func (p *Parser) dropped(b *syntax.Body) config.Drop {
	e := b.Attr("drop")
	if e == nil {
		return config.Answered
	}
	word, _ := p.OneOf(e, `"drop"`, config.DropReset.String(), config.DropSilent.String())
	if word == config.DropSilent.String() {
		return config.DropSilent
	}
	return config.DropReset
}

// delay reads how long somebody waits for an answer that is ready.
func (p *Parser) delay(b *syntax.Body) (d time.Duration) {
	if e := b.Attr("delay"); e != nil {
		d, _ = p.Duration(e, `"delay"`, minDelay, maxDelay)
	}
	return d
}

// dropsAll reads the rest of a route that drops what it takes: nobody sees an answer, and nobody is asked who he is.
func (p *Parser) dropsAll(b *syntax.Body) {
	for _, word := range []string{
		"request_headers", "response_headers", "server_cookies", "compression", "compression_types", "compression_minimum", "cache", "page", "auth", "limit", "priority", "bandwidth", "rewrite", "client_certificate",
	} {
		b.Each(word, func(rng hcl.Range) {
			p.Errorf(rng, "delete it", "%q has no effect in a route with drop", word)
		})
	}
	b.Silent = append(b.Silent, "request_headers", "response_headers", "server_cookies", "compression", "compression_types", "compression_minimum", "cache", "page", "auth", "limit", "priority", "bandwidth", "rewrite",
		"client_certificate")
}

// surplus reads what those get who are beyond a limit, in the place of an answer at once.
func (p *Parser) surplus(b *syntax.Body, l *config.Limit) {
	l.Drop, l.Delay = p.dropped(b), p.delay(b)
	for _, word := range []string{"status", "delay"} {
		if l.Drop != config.Answered && b.Has(word) {
			p.Errorf(b.NameRange(word), "write only one of them", "%s has both drop and %s, and a dropped request gets no response", b.What, word)
		}
	}
}

// validateDelays reports limits with a delay where nobody could be answered.
func (p *Parser) validateDelays() {
	delays := map[string]bool{}
	for _, l := range p.Config.Limits {
		delays[l.Name] = l.Delay > 0
	}
	check := func(at any, what string, names []string) {
		for _, name := range names {
			if delays[name] {
				p.Errorf(p.ranges[at], `use a limit with drop = "silent", or with neither`, "%s sends no HTTP responses, but limit %q delays them", what, name)
			}
		}
	}
	for _, f := range p.Config.Frontends {
		if f.Mode == config.TCP {
			check(f, fmt.Sprintf("frontend %q is for tcp, which", f.Name), f.Limits)
		}
		for _, r := range f.Passages {
			check(r, fmt.Sprintf("route %q forwards TLS, and", r.Name), r.Limits)
		}
	}
}
