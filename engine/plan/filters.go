package plan

import (
	"slices"

	"github.com/skeinlb/skein/engine/internal/filter"
)

// chooseFilters sets the filters of each action of f. A request may continue on an internal route,
// so every action has the filters of those too.
func (f *Frontend) chooseFilters(p *Plan) {
	anySpools := slices.ContainsFunc(p.Backends, (*Backend).spools)
	needs := func(a *Action, k filter.Kind) bool {
		switch k {
		case filter.Throttle:
			return a.Bandwidth != nil
		case filter.Compression: // Every route restores the ETags that a compressing one has changed.
			return f.Compresses
		case filter.Cache: // Every route invalidates what a caching one has stored.
			return f.Caches
		}
		return anySpools && (a.Map != nil || slices.ContainsFunc(a.backends(), (*Backend).spools))
	}
	var internal filter.List
	if f.Internal != nil {
		internal = filter.Choose(func(k filter.Kind) bool {
			return slices.ContainsFunc(f.Internal.routes, func(r route) bool { return needs(r.action, k) })
		})
	}
	for i := range int32(len(f.routes) + 1) {
		if a := f.action(i); a.forwards() {
			a.Filters = filter.Choose(func(k filter.Kind) bool { return needs(a, k) || slices.Contains(internal, k) })
		}
	}
}

// backends returns the backends that can get a request of a, apart from those of a map.
func (a *Action) backends() (all []*Backend) {
	if a.Backend != nil {
		all = append(all, a.Backend)
	}
	if a.Split != nil {
		all = append(all, a.Split.Backends...)
	}
	for _, p := range a.Pages {
		if p.Backend != nil {
			all = append(all, p.Backend)
		}
	}
	return all
}

// spools reports whether b, or a backend to which it hands requests on, buffers responses.
func (b *Backend) spools() bool {
	return b.Spools || b.Otherwise != nil && b.Otherwise.spools()
}
