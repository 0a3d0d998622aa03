package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// routesEvery is how often routes are compared with the kernel's, which removes them when an interface goes down.
const routesEvery = 2 * time.Second

// coupleRoutes: which addresses this node holds -> their routes in the kernel. The first pass also removes what a former agent has left.
func (n *Node) coupleRoutes(ctx context.Context) {
	var set []vip.Route
	var again <-chan time.Time
	for due := true; ; {
		view, viewed := n.machine.Views().Watch()
		seen, saw := n.guard.State().Watch()
		if seen.Connected && view.Config != nil {
			if want := routesOf(view, seen); due || !slices.Equal(want, set) {
				set, due, again = want, false, nil
				if !n.setRoutes(want) || len(want) > 0 {
					again = time.After(routesEvery)
				}
			}
		}
		select {
		case <-viewed:
		case <-saw:
		case <-again:
			due = true
		case <-ctx.Done():
			if n.draining.Load() && len(set) > 0 { // in an upgrade they stay, like the addresses
				n.setRoutes(nil)
			}
			return
		}
	}
}

// setRoutes reports whether the kernel has exactly these routes now.
func (n *Node) setRoutes(routes []vip.Route) bool {
	why := ""
	if err := vip.SetRoutes(routes); err != nil {
		why = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if why != "" && why != n.routesError.Get() {
		n.log.Error("routes of a vip could not be set", "why", why)
	}
	n.routesError.Set(why)
	return why == ""
}

// routesOf returns the routes that this node needs. After a planned move its established connections still need them, but new connections must not get the
// address that has moved as their source.
func routesOf(view *state.View, seen vip.State) (routes []vip.Route) {
	for _, c := range view.Config.VIPs {
		_, parked := seen.Parked[c.Name]
		for _, r := range c.Routes {
			if r.Interface == "" && (!r.Via.IsValid() || r.Via.IsLinkLocalUnicast()) {
				r.Interface = seen.Interfaces[c.Name].Name
			}
			if needed := answersFor(seen, c.Name) || parked && !r.Source.IsValid(); needed && !slices.Contains(routes, vip.Route(r)) {
				routes = append(routes, vip.Route(r))
			}
		}
	}
	return routes
}
