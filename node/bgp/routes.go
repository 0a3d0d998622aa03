package bgp

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	// After a planned move, the former holder's route is marked once the new one has had markAfter
	// to spread, and is withdrawn markedFor later. Its address stays for 3 s at least.
	markAfter, markedFor = 250 * time.Millisecond, 1500 * time.Millisecond

	// The routes of a spread VIP have spreadMED or a little less, and leftMED while they leave.
	// Those of holders have the MEDs above, up to 2³² - 2: some routers read 2³² - 1 as infinity.
	spreadMED, leftMED = 100, 200
	worstMED           = math.MaxUint32 - 1
)

// holderMED falls with each placement, so routers prefer a new holder to one that cannot withdraw
// its route. A successor raises only the generation.
func holderMED(e vip.Epoch) uint32 {
	return uint32(worstMED - (e.Generation+e.Index)%(worstMED-leftMED))
}

// planner decides which routes a node announces. It remembers those that are leaving.
type planner struct {
	replaced map[replacement]time.Time // when another node was first seen to hold a parked VIP
	spread   map[string]time.Time      // when each VIP was last spread to this node
}

type replacement struct {
	vip   string
	epoch vip.Epoch
}

// routes returns the routes of the node self. It is called after each change, and twice a second.
func (p *planner) routes(now time.Time, self string, c *config.Config, view *state.View, guard vip.State, spread []string, equalMED uint32) (routes []document.BGPRoute) {
	replaced, wasSpread := p.replaced, p.spread
	p.replaced, p.spread = map[replacement]time.Time{}, map[string]time.Time{}
	if !guard.Connected {
		return nil
	}
	for _, v := range c.VIPs {
		if !v.BGP {
			continue
		}
		holding, held := guard.Held[v.Name]
		if placed := view.Placements[v.Name]; !holding.Alone && placed.Node != self && placed.Drain == 0 && vip.Epoch(placed.Epoch).Compare(holding.Epoch) > 0 {
			held = false // The guard is stopped, and its last report is outdated.
		}
		parking, parked := guard.Parked[v.Name]
		switch {
		case slices.Contains(spread, v.Name):
			p.spread[v.Name] = now
			routes = append(routes, document.BGPRoute{VIP: v.Name, MED: equalMED})
		case vipstate.MayBeOutvoted(guard, v.Name):
			routes = append(routes, document.BGPRoute{VIP: v.Name, MED: worstMED})
		case held && holding.Alone && !placedOn(self, v.Name, view, guard): // as after its step
			routes = append(routes, document.BGPRoute{VIP: v.Name, MED: holderMED(holding.Epoch) - 1})
		case held:
			routes = append(routes, document.BGPRoute{VIP: v.Name, MED: holderMED(holding.Epoch)})
		case now.Sub(wasSpread[v.Name]) < markedFor:
			p.spread[v.Name] = wasSpread[v.Name]
			routes = append(routes, document.BGPRoute{VIP: v.Name, MED: leftMED, Leaving: true})
		case parked && parking.Planned:
			key := replacement{v.Name, parking.Epoch}
			since, known := replaced[key]
			if !known {
				since = now
			}
			if known || heldByPeer(guard, v.Name) {
				p.replaced[key] = since
			}
			if age := now.Sub(since); age < markAfter+markedFor {
				routes = append(routes, document.BGPRoute{VIP: v.Name, MED: holderMED(parking.Epoch), Leaving: age >= markAfter})
			}
		}
	}
	return routes
}

// placedOn reports whether the newest placement of a VIP names the node.
func placedOn(node, name string, view *state.View, guard vip.State) bool {
	return cmp.Or(guard.Newest[name].Node, view.Placements[name].Node) == node
}

func heldByPeer(guard vip.State, name string) bool {
	for _, p := range guard.Peers {
		if p.Alive && slices.Contains(p.Held, name) {
			return true
		}
	}
	return false
}
