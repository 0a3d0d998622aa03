package parse

import (
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
)

// maxKeyParts bounds the parts of a request that make one client together.
const maxKeyParts = limits.KeyParts

// limitKey reads what a limit knows clients by: one part of a request, or a list of them.
func (p *Parser) limitKey(e hclsyntax.Expression) (first config.StickyKey, more []config.StickyKey) {
	list, is := syntax.Unwrap(e).(*hclsyntax.TupleConsExpr)
	if !is {
		return p.limitKeyPart(e), nil
	}
	if len(list.Exprs) == 0 || len(list.Exprs) > maxKeyParts {
		p.Errorf(e.Range(), "write key = [client, path]", `"key" has from 1 to %d parts`, maxKeyParts)
		return config.StickyKey{}, nil
	}
	for i, part := range list.Exprs {
		if k := p.limitKeyPart(part); i == 0 {
			first = k
		} else {
			more = append(more, k)
		}
	}
	return first, more
}

func (p *Parser) limitKeyPart(e hclsyntax.Expression) config.StickyKey {
	if name, is := p.textMaps.asKey(e); is {
		return config.StickyKey{Source: "map", Name: name}
	}
	if word := hcl.ExprAsKeyword(syntax.Unwrap(e)); word == "host" || word == "path" || word == "site" {
		return config.StickyKey{Source: word}
	}
	if word := hcl.ExprAsKeyword(syntax.Unwrap(e)); word != "client" && slices.Contains(keyFields, word) {
		o, ok := p.operand(e)
		if !ok {
			return config.StickyKey{}
		}
		return config.StickyKey{Source: word, Value: o}
	}
	if call, is := syntax.Unwrap(e).(*hclsyntax.FunctionCallExpr); is && call.Name == "raw" {
		o, ok := p.rawValue(call)
		if !ok {
			return config.StickyKey{}
		}
		return config.StickyKey{Source: o.Field.String(), Name: o.Name, Raw: true}
	}
	return p.stickyKey(e, "a limit")
}

// limitErrors reads how many errors a client may have.
func (p *Parser) limitErrors(b *syntax.Body, l *config.Limit) {
	e := b.Attr("errors")
	if e != nil {
		l.Rate, _ = p.rate(e)
		l.Burst, l.Ban = max(1, l.Rate.Count), max(l.Rate.Per, time.Second)
		for _, word := range []string{"rate", "connections", "max_requests"} {
			if b.Has(word) {
				p.Errorf(b.NameRange(word), "write a separate limit for it: a frontend or a route can have several", `%s counts errors, and cannot have %q too`, b.What, word)
			}
		}
	}
}

// limitCondition reads which requests count.
func (p *Parser) limitCondition(b *syntax.Body, l *config.Limit) {
	l.When = p.when(b, variable.End)
	for _, pair := range [][2]string{{"when", "connections"}, {"when", "bandwidth"}, {"dry_run", "bandwidth"}} {
		if b.Has(pair[0]) && b.Contains(pair[1]) {
			p.Errorf(b.NameRange(pair[0]), "delete it, or write a separate limit for "+pair[1], "%q does not apply to %s", pair[0], pair[1])
		}
	}
	if l.When.Phase() <= variable.Request {
		return
	}
	if b.Has("max_requests") {
		p.Errorf(b.NameRange("max_requests"), `write rate = "5/10m"`, "open requests are counted before the response, which the condition needs")
	}
	countsOutages := slices.ContainsFunc([]int{500, 502, 503, 504}, func(status int) bool { return withStatus(l.When, status) > withStatus(l.When, 200) })
	if countsOutages && !b.Has("errors") {
		p.Warnf(b.ValueRange("when"), "add && status < 500", "%s counts errors of servers, so an outage would ban all clients", b.What)
	}
}

// limitBan reads for how long a client above the rate is refused. A limit that looks at responses
// can only refuse later requests, so it always bans, by default for its period.
func (p *Parser) limitBan(b *syntax.Body, l *config.Limit) {
	e := b.Attr("ban")
	if b.Has("rate") && (e != nil || l.When.Phase() > variable.Request) {
		l.AnyStatus, l.Burst, l.Ban = true, max(1, l.Rate.Count), l.Rate.Per
	}
	if e == nil {
		return
	}
	l.Ban, _ = p.Duration(e, `"ban"`, time.Second, 7*24*time.Hour)
	if !b.Has("rate") && !b.Has("errors") {
		p.Errorf(b.NameRange("ban"), `write rate = "100/m", or errors = "20/m"`, `"ban" needs a rate: it blocks the clients that exceed it`)
	}
}

// limitReadsRequests says that l looks at more than who is connected.
func limitReadsRequests(l *config.Limit) bool {
	return l.Key.Source != "client" && l.Key.Source != "" || l.More != nil || l.Counted().Phase() > variable.Connection || l.MaxRequests > 0
}

// limitLooksAt says what that is.
func limitLooksAt(l *config.Limit) string {
	switch {
	case l.Counted().Phase() > variable.Request:
		return "answers"
	case l.MaxRequests > 0, l.When.Phase() == variable.Request:
		return "requests"
	case l.Key.Source == "client" && l.More != nil:
		return "a " + l.More[0].Source
	}
	return "a " + l.Key.Source
}
