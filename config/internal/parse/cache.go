package parse

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// noCache is what a route writes that has none, in a frontend that has.
const noCache = "none"

// Bounds of what is written in a cache.
const (
	minCacheMemory = 1 << 20
	maxCacheMemory = 1 << 40
	maxValid       = 365 * 24 * time.Hour
	maxIgnored     = limits.IgnoredParameters
)

// CacheMemory reads how much memory the cache of each node has.
func (p *Parser) cacheMemory(b *syntax.Body) {
	b.Kind = "cache of the configuration"
	if e := b.Attr("memory"); e != nil {
		if n, ok := p.Size(e, `"memory"`, minCacheMemory, maxCacheMemory); ok {
			p.Config.CacheMemory = n
		}
	}
	for _, word := range []string{"max_object", "valid", "ignore_query"} {
		b.Misplaced(word, fmt.Sprintf("%q is for a frontend or a route", word), "write it in the cache block there")
	}
	b.Done()
}

// cache reads what is kept of the answers in a frontend or a route. What a route leaves out is its frontend's.
func (p *Parser) cache(b *syntax.Body, around *config.Cache) *config.Cache {
	if e := b.Attr("cache"); e != nil {
		v, isString, _ := p.Literal(e)
		switch {
		case !isString || v != noCache:
			p.Errorf(e.Range(), `write cache {}, or cache = "none" in a route`, `"cache" is a block`)
		case around == nil && !p.ruleCaches:
			p.Errorf(e.Range(), "delete it", "%s inherits no cache, so there is none to switch off", b.What)
		}
		return nil
	}
	own := b.Plain("cache")
	if own == nil {
		return around
	}
	own.Kind = "cache"
	c := &config.Cache{MaxObject: settings.CacheMaxObject}
	if around != nil {
		*c = *around
		c.Valid = maps.Clone(c.Valid)
	}
	if e := own.Attr("max_object"); e != nil {
		if n, ok := p.Size(e, `"max_object"`, 1, 1<<30); ok {
			c.MaxObject = n
		}
	}
	if e := own.Attr("valid"); e != nil {
		c.Valid = p.valid(e)
	}
	if e := own.Attr("ignore_query"); e != nil {
		c.IgnoreQuery = nil
		for i, t := range p.Strs(e, `"ignore_query"`) {
			if i == maxIgnored {
				p.Errorf(t.Range, `"utm_*" matches all names that begin with utm_`, `"ignore_query" has more than %d names`, maxIgnored)
			}
			if name := strings.TrimSuffix(t.Value, "*"); name == "" || strings.ContainsAny(name, "*&=?#% ") || !config.Visible(name) {
				p.Errorf(t.Range, `write the name of a parameter, as in "fbclid", or "utm_*"`, "%q is not the name of a parameter", t.Value)
			}
			c.IgnoreQuery = append(c.IgnoreQuery, t.Value)
		}
	}
	own.Misplaced("memory", "the memory is set for the whole node", `write cache { memory = "512MiB" } outside of frontends`)
	own.Done()
	return c
}

// valid reads how long answers are fresh whose server does not say, by their status.
func (p *Parser) valid(e hclsyntax.Expression) map[int]time.Duration {
	const example = `write valid = { 200 = "10m", 404 = "1m" }`
	m, ok := syntax.Unwrap(e).(*hclsyntax.ObjectConsExpr)
	if !ok {
		p.Errorf(e.Range(), example, `"valid" must have a time for each status, not %s`, syntax.Describe(e))
		return nil
	}
	all := map[int]time.Duration{}
	for _, item := range m.Items {
		at := item.KeyExpr.Range()
		status, err := strconv.Atoi(strings.Trim(string(at.SliceBytes(p.Src)), `"`))
		switch {
		case err != nil || status < 200 || status > 599:
			p.Errorf(at, example, "%s is not a status", at.SliceBytes(p.Src))
			continue
		case status == 206 || status == 304 || status == 401 || status == 407 || status == 412 || status == 416 || status == 429:
			p.Errorf(at, "delete it", "responses with status %d are never cached", status)
			continue
		case all[status] != 0:
			p.Errorf(at, "delete one of them", "status %d is written twice", status)
		}
		all[status], _ = p.Duration(item.ValueExpr, fmt.Sprintf("the time of status %d", status), time.Second, maxValid)
	}
	return all
}

// noCacheIn refuses the word where nothing could be kept.
func (p *Parser) noCacheIn(b *syntax.Body) {
	b.Each("cache", func(rng hcl.Range) {
		p.Errorf(rng, "delete it: only responses of servers and files are cached", `"cache" has no effect in a route without a backend`)
	})
}
