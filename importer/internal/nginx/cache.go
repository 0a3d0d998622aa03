package nginx

import (
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// cache converts `proxy_cache` or `fastcgi_cache` of a location into do.
func (s *site) cache(l location, pass directive, do *draft.Change) {
	p := passage{site: s, at: l, pass: pass}
	if zone := p.setting("cache").arg(1); zone == "" || zone == "off" {
		return
	}
	bypass, ok := p.bypass()
	if !ok || bypass.IsAlways() {
		return
	}
	do.Cache = &draft.Block{Kind: "cache", Bare: true}
	do.CacheWhen = draft.Not(bypass)
	if valid := p.valid(); valid != nil {
		do.Cache.Set("valid", "{ "+strings.Join(valid, ", ")+" }")
	}
}

// ofURL are the variables that skein's own key of the cache covers.
var ofURL = strings.Fields("scheme host http_host proxy_host proxy_port server_name server_port request_uri uri is_args args query_string request_method http_accept_encoding")

// bypass returns the requests that must not share responses with others. If skein cannot tell
// them apart, ok is false, and nothing is cached.
func (p passage) bypass() (c draft.Cond, ok bool) {
	c = draft.Never
	add := func(d directive, when draft.Cond, err error) bool {
		if err != nil {
			p.r.note(d, draft.Changed, err.Error()+", so no response is cached here", "write `cache {}` in a route whose responses are the same for all users")
		}
		c = draft.Or(c, when)
		return err == nil
	}
	for _, d := range slices.Concat(p.nearest(p.at, p.module()+"_cache_bypass"), p.nearest(p.at, p.module()+"_no_cache")) {
		for _, word := range d.words[1:] {
			parts := []string{word}
			if variableUse().ReplaceAllString(word, "") == "" {
				parts = variableUse().FindAllString(word, -1)
			}
			for _, part := range parts {
				if part == "$http_upgrade" { // skein never caches an upgrade.
					continue
				}
				if when, err := (&conditions{r: p.r}).of(part, test{how: isSet}); !add(d, when, err) {
					return c, false
				}
			}
		}
	}
	key := p.setting("cache_key")
	for _, use := range variableUse().FindAllString(key.args(), -1) {
		if name, _ := variable(use[1:]); slices.Contains(ofURL, name) || strings.HasPrefix(name, "arg_") {
			continue
		}
		empty, err := (&conditions{r: p.r}).of(use, test{how: equals})
		if !add(key, draft.Not(empty), err) {
			return c, false
		}
		p.r.note(key, draft.Changed, "the key in the cache cannot have "+use+", so requests with that value are not cached", "")
	}
	return c, true
}

var (
	neverCached = []string{"206", "304", "401", "407", "412", "416", "429"}
	anyStatus   = []string{"200", "203", "204", "301", "302", "303", "307", "308", "404", "410"}
)

// valid returns the lifetimes by status. As in nginx, the first line for a status counts.
func (p passage) valid() (all []string) {
	seen := map[string]bool{}
	for _, d := range p.nearest(p.at, p.module()+"_cache_valid") {
		statuses := d.words[1:max(1, len(d.words)-1)]
		if len(statuses) == 0 {
			statuses = []string{"200", "301", "302"}
		} else if slices.Contains(statuses, "any") {
			statuses = anyStatus
			p.r.note(d, draft.Changed, "of the errors, only 404 and 410 get this lifetime", "write further statuses into `valid` of the `cache` block")
		}
		age, ok := duration(d.words[len(d.words)-1])
		if !ok {
			p.r.note(d, draft.Decide, "it has no time for which responses are cached", "write `valid = { 200 = \"10m\" }` in the `cache` block")
			continue
		}
		for _, status := range statuses {
			if slices.Contains(neverCached, status) {
				p.r.note(d, draft.Changed, "skein never caches responses with status "+status, "")
			} else if !seen[status] && age > 0 {
				all = append(all, draft.Number(status)+" = "+draft.Quote(draft.Duration(min(age, 365*24*time.Hour))))
			}
			seen[status] = true
		}
		p.r.note(d, draft.Changed, "if the server sets no lifetime, only responses to requests without cookies are cached", "`request_headers { remove = \"Cookie\" }` in a route whose responses are the same for all users")
	}
	return all
}
