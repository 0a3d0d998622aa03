package config

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// balance reads the word for how servers are picked. A hash belongs to one backend: it needs a key.
func (p *parser) balance(b *body, to *Balance, backend bool) {
	e := b.attr("balance")
	if e == nil {
		return
	}
	if v, _, ok := p.literal(e); ok && v == Hash.String() && !backend {
		p.errorf(e.Range(), "write it in each backend, with its hash block", `balance = "hash" needs a key, which every backend has to set itself`)
		return
	}
	var words []string
	var methods []Balance
	for w := RoundRobin; w <= Single; w++ {
		if w != Hash && w != Single || backend {
			words, methods = append(words, w.String()), append(methods, w)
		}
	}
	if v, ok := p.oneOf(e, `"balance"`, words...); ok {
		*to = methods[slices.Index(words, v)]
	}
}

// hash reads what requests are hashed by. Its bound of 1 would leave no room for a request too many.
func (p *parser) hash(b *body, be *Backend) {
	h := b.plain("hash")
	if be.Balance == SourceHash {
		be.HashKey = HashKey{Source: "client"}
	}
	if h == nil {
		if be.Balance == Hash {
			p.errorf(b.header, `write hash { key = path }, or client, host, uri, header["x"], cookie["x"], query["x"]`, `%s has balance = "hash" and no hash block`, b.what)
		}
		return
	}
	if e := h.attr("key"); e != nil {
		be.HashKey = p.hashKey(e)
		p.hashed = append(p.hashed, hashed{be, e.Range()})
	} else {
		p.errorf(h.header, `write key = client, key = path or key = header["x-user"]`, "%s has no key", h.what)
	}
	if e := h.attr("bound"); e != nil {
		be.HashBound, _ = p.decimal(e, `"bound"`, 1.01, 100)
	}
	h.done()
	if be.Balance != Hash {
		p.errorf(h.header, `write balance = "hash"`, "%s has no effect: balance is %q", h.what, be.Balance)
	}
}

// hashed is where a hash's key was written: what it looks at must be there in all of the backend's frontends.
type hashed struct {
	backend *Backend
	rng     hcl.Range
}

func (p *parser) hashKey(e hclsyntax.Expression) HashKey {
	const choice = `one of client, host, path, uri, header["x"], cookie["x"], query["x"]`
	if name, is := p.textMaps.asKey(e); is {
		return HashKey{Source: "map", Name: name}
	}
	if slices.ContainsFunc(templateParts(e), func(x hclsyntax.Expression) bool { return !p.isConstantPart(x) }) {
		p.errorf(e.Range(), `write key = map("NAME"), and a map "NAME" with key = path and patterns = { "^/" = "TEXT" }`, "a text cannot be the key of a hash")
		return HashKey{}
	}
	if v, isString, _ := p.literal(e); slices.Contains([]string{"client", "host", "path", "uri"}, tidy(v)) {
		return HashKey{Source: tidy(v)}
	} else if isString {
		p.errorf(e.Range(), "write it without quotes: key = path", "%q is a string, not a part of a request", v)
		return HashKey{}
	}
	if hcl.ExprAsKeyword(unwrap(e)) == "uri" { // a word of keys alone: conditions look at the path and at each parameter
		return HashKey{Source: "uri"}
	}
	o, ok := p.operand(e)
	if !ok {
		return HashKey{}
	}
	switch o.Field {
	case FieldClient, FieldHost, FieldPath, FieldHeader, FieldCookie, FieldQuery:
		if !o.Lower {
			return HashKey{Source: o.Field.String(), Name: o.Name}
		}
	}
	p.errorf(e.Range(), choice, "%s cannot be the key of a hash", o)
	return HashKey{}
}

func (p *parser) readRetries(b *body, be *Backend) Retries {
	r := be.Retries
	c := b.plain("retries")
	if c == nil {
		return r
	}
	retrySettings.read(c, &r)
	if r.Attempts == 0 {
		p.warnUnused(c, "attempts = 0", "on", "budget", "on_backups")
	}
	if e := c.attr("on"); e != nil {
		r.On, r.OnSet = nil, true
		written := p.strs(e, `"on"`)
		for _, w := range RetryReasons {
			if slices.ContainsFunc(written, func(t text) bool { return t.string == w }) {
				r.On = append(r.On, w)
			}
		}
		for _, t := range written {
			if !slices.Contains(RetryReasons, t.string) {
				p.errorf(t.rng, retryHint(t.string), "unknown reason for a retry: %q", t.string)
			} else if t.string != "connect" {
				p.explicit = append(p.explicit, explicit{be, t.string, t.rng})
			}
		}
	}
	c.done()
	return r
}

func (p *parser) queue(b *body, t BackendTimeouts) Queue {
	q := *cmp.Or(p.defaults.queue, queueSettings.defaults())
	if !q.TimeoutSet {
		q.Timeout = t.Connect
	}
	c := b.plain("queue")
	if c == nil {
		return q
	}
	queueSettings.read(c, &q)
	q.TimeoutSet = q.TimeoutSet || c.has("timeout")
	c.done()
	return q
}

// Bounds of priorities: HAProxy's.
const (
	lowestPriority  = -2047
	highestPriority = 2047
)

// priority reads how early requests have their turn in a queue. What a route leaves out is its frontend's.
func (p *parser) priority(b *body, around int) int {
	if e := b.attr("priority"); e != nil {
		if n, ok := p.integer(e, `"priority"`, lowestPriority, highestPriority); ok {
			return n
		}
	}
	return around
}

// outlier reads that block of a backend. It returns nil when there is none.
func (p *parser) outlier(b *body, be *Backend) *Outlier {
	c := b.plain("outlier")
	if c == nil {
		return nil
	}
	o := outlierSettings.defaults()
	outlierSettings.read(c, o)
	if e := c.attr("on"); e != nil {
		for _, t := range p.strs(e, `"on"`) {
			if i := slices.Index(RetryReasons, t.string); i >= 0 {
				o.On |= 1 << i
				if isStatus := t.string[0] == '5'; isStatus {
					p.explicit = append(p.explicit, explicit{be, t.string, t.rng})
				}
			} else {
				p.errorf(t.rng, didYouMean(t.string, RetryReasons, "one of"), "unknown kind of failure: %q", t.string)
			}
		}
	}
	c.done()
	return o
}

// decimal reads a number from low to high, which need not be whole, with or without quotes. "20%" is 0.2.
func (s *source) decimal(e hclsyntax.Expression, what string, low, high float64) (float64, bool) {
	f, ok := number(e)
	if v, _, isText := s.literal(e); !ok && isText {
		part, percent := strings.CutSuffix(tidy(v), "%")
		if f, ok = numeral(part); ok && percent {
			f.Quo(f, big.NewFloat(100))
		}
	}
	if !ok {
		s.errorf(e.Range(), "", "%s must be a number, not %s", what, s.written(e))
		return 0, false
	}
	v, _ := f.Float64()
	if v < low || v > high {
		hint := ""
		if p := v / 100; high == 1 && p >= low && p <= high {
			hint = fmt.Sprintf("%s %% is %s", short(v), short(p))
		}
		s.errorf(e.Range(), hint, "%s must be from %s to %s, not %s", what, short(low), short(high), e.Range().SliceBytes(s.src))
		return 0, false
	}
	return v, true
}

func short(v float64) string { return fmt.Sprintf("%g", v) }

func retryHint(reason string) string {
	if strings.HasPrefix(strings.TrimPrefix(reason, "http_"), "4") {
		return "a 4xx is not retried on another server; a page with that status, servers = true, keep_status = false and a backend sends the request to that backend"
	}
	return didYouMean(reason, RetryReasons, "one of")
}
