package audit

import (
	"slices"

	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
)

// validateCacheKeys warns of the texts of cached routes that differ for each connection. What a
// text passes to the server is part of the cache's key, so clients then share no response.
func (a *Audit) validateCacheKeys() {
	if !a.Config.Caches() {
		return
	}
	backends, seen := config.BackendsByName(a.Config), map[*config.Text]bool{nil: true}
	for _, f := range a.Config.Frontends {
		rest := &config.Route{Backend: f.Backend, Cache: f.Cache, Pos: f.Pos}
		for _, r := range append(slices.Clip(f.Routes), rest) {
			byRule := slices.ContainsFunc(f.Rules, func(o *config.Rule) bool { return o.Cache != nil && o.Covers(r.Site) })
			if r.Cache == nil && !byRule || len(r.Backends()) == 0 {
				continue
			}
			for _, t := range textsForServers(f, r, backends) {
				if !seen[t] {
					a.warnOfConnectionValue(t)
				}
				seen[t] = true
			}
		}
	}
}

// textsForServers returns the texts that the servers of r may get. Some are nil.
func textsForServers(f *config.Frontend, r *config.Route, backends map[string]*config.Backend) (all []*config.Text) {
	if r.Rewrite != nil {
		all = append(all, r.Rewrite.Path, r.Rewrite.Host)
	}
	edits, _ := f.HeaderEdits(r)
	for _, rule := range f.Rules {
		if rule.Covers(r.Site) {
			edits = append(edits, rule.RequestHeaders)
		}
	}
	for _, e := range edits {
		for _, h := range slices.Concat(e.SetText, e.AddText) {
			all = append(all, h.Text)
		}
	}
	for _, name := range r.Backends() {
		for b := backends[name]; b != nil; b = backends[b.Otherwise()] {
			if b.FastCGI == nil {
				continue
			}
			for _, param := range b.FastCGI.GivenText {
				all = append(all, param.Text)
			}
		}
	}
	return all
}

func (a *Audit) warnOfConnectionValue(t *config.Text) {
	for o := range t.Operands() {
		key, _ := variable.Find(o.Name)
		if o.Field == config.FieldVariable && (key == variable.ClientPort || key == variable.Peer) {
			a.Warnf(a.Ranges[t.Pos], "delete it, or use the cache only on other routes; servers get the client's address anyway",
				"${%s} differs between connections and is part of the cache's key, so clients share no cached response", o.Name)
			return
		}
	}
}
