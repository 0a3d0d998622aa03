package announce

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip"
)

// routesEvery is how often routes are compared with the kernel's, which removes them when an
// interface goes down.
const routesEvery = 2 * time.Second

// localMetric keeps a local route apart from the one that the kernel adds for a held address.
const localMetric = 1024

// Routes is the Announcer that sets the `ip_route`s of held VIPs. Its first call also removes the
// routes that a former agent has left.
type Routes struct {
	Log *slog.Logger

	begun   bool
	set     []vip.Route
	due     time.Time // of the next comparison; zero if none is needed
	problem watch.Value[string]
}

// Announce implements Announcer.
func (r *Routes) Announce(_ context.Context, s State) time.Time {
	want := routesOf(s.VIPs)
	if !r.begun || !slices.Equal(want, r.set) || !r.due.IsZero() && !time.Now().Before(r.due) {
		r.begun, r.set, r.due = true, want, time.Time{}
		if !r.apply(want) || len(want) > 0 {
			r.due = time.Now().Add(routesEvery)
		}
	}
	return r.due
}

// Withdraw implements Announcer.
func (r *Routes) Withdraw() {
	if len(r.set) > 0 {
		r.apply(nil)
	}
}

// Alarms implements Announcer.
func (r *Routes) Alarms() fact.Set {
	var as fact.Set
	if why := r.problem.Get(); why != "" {
		as.Add(fact.RoutesNotSet, "", "fix the VIP's `ip_route` or this host's network; skein retries every few seconds", "cannot add the routes of a VIP: %s", why)
	}
	return as
}

// apply reports whether the kernel has exactly these routes now.
func (r *Routes) apply(routes []vip.Route) bool {
	why := ""
	if err := vip.SetRoutes(routes); err != nil {
		why = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if why != "" && why != r.problem.Get() {
		r.Log.Debug("routes of a vip could not be set", "why", why)
	}
	r.problem.Set(why)
	return why == ""
}

// routesOf returns the routes that this node needs. After a planned move its established
// connections still need them, but new connections must not get the moved address as their source.
func routesOf(vips []VIP) (routes []vip.Route) {
	for _, v := range vips {
		// A provider may send packets to any node for a while, so every node accepts them.
		for _, a := range v.Config.Addresses {
			if v.Config.Provider != nil {
				routes = append(routes, vip.Route{To: a, Interface: "lo", Table: unix.RT_TABLE_LOCAL, Metric: localMetric})
			}
		}
		for _, r := range v.Config.Routes {
			if r.Interface == "" && (!r.Via.IsValid() || r.Via.IsLinkLocalUnicast()) {
				r.Interface = v.Interface
			}
			needed := v.Held || v.Draining && !r.Source.IsValid()
			if needed && !slices.Contains(routes, vip.Route(r)) {
				routes = append(routes, vip.Route(r))
			}
		}
	}
	return routes
}
