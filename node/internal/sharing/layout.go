package sharing

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// layout is which nodes run, and which of them get the clients of each VIP.
type layout struct {
	peers []string            // These are the other balancers that are not known to be gone.
	unfit map[string]bool     // by node
	vips  map[string][]string // It has the nodes that hold a VIP, are about to, or still serve it.
}

func layoutOf(self string, view *state.View, guard vip.State) layout {
	l := layout{unfit: map[string]bool{}, vips: map[string][]string{}}
	add := func(node string, vips ...string) {
		for _, name := range vips {
			if !slices.Contains(l.vips[name], node) {
				l.vips[name] = append(l.vips[name], node)
			}
		}
	}
	for _, p := range view.SortedPlacements() {
		add(p.Node, p.VIP)
	}
	add(self, slices.Collect(maps.Keys(guard.Held))...)
	for name, p := range guard.Parked {
		if p.Planned {
			add(self, name)
		}
	}
	for _, name := range vipstate.OtherBalancers(view, self) {
		if peer := guard.Peers[name]; !vipstate.Gone(peer) {
			l.peers, l.unfit[name] = append(l.peers, name), !peer.Fit
			add(name, peer.Held...)
			add(name, peer.Parked...)
		}
	}
	return l
}

// serving returns the nodes at which clients of each backend arrive. All nodes serve a frontend at
// addresses of their own, and a VIP with spread.
func (l layout) serving(c *config.Config, all []string) map[string]map[string]bool {
	backends, virtual := map[string]*config.Backend{}, map[string]*config.VIP{}
	for _, b := range c.Backends {
		backends[b.Name] = b
	}
	for _, v := range c.VIPs {
		for _, a := range v.Addresses {
			virtual[a.Addr().String()] = v
		}
	}
	serving := map[string]map[string]bool{}
	for _, f := range c.Frontends {
		nodes := map[string]bool{}
		for _, listener := range c.Listeners(f) {
			at := all
			if v := virtual[listener.Addr.Addr().String()]; v != nil && !v.Spread {
				at = l.vips[v.Name]
			}
			for _, node := range at {
				nodes[node] = true
			}
		}
		for _, name := range f.Backends() {
			for _, b := range []*config.Backend{backends[name], otherwise(backends, name)} {
				if b == nil {
					continue
				}
				if serving[b.Name] == nil {
					serving[b.Name] = map[string]bool{}
				}
				maps.Copy(serving[b.Name], nodes)
			}
		}
	}
	return serving
}

func otherwise(backends map[string]*config.Backend, name string) *config.Backend {
	if b := backends[name]; b != nil {
		return backends[b.Otherwise()]
	}
	return nil
}
