package drain

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// wakeAgain is the time until clients are woken a second time, in case a packet was lost.
const wakeAgain = time.Second

// loss names connections of a peer that have been given up.
type loss struct {
	node, vip    string
	otherDaemons bool // Those of skein's frontends are not meant.
}

// losses returns the connections whose clients this node has to wake.
func (d *Drainer) losses(view *state.View, guard vip.State, shares map[string]vipstate.Share) map[loss]bool {
	all := map[loss]bool{}
	for name := range guard.Held {
		share, shared := shares[name]
		for node, p := range guard.Peers {
			switch {
			case shared && slices.Contains(share.Dead, node), !shared && !peerHasConnections(p, name):
				all[loss{node: node, vip: name}] = true
			case slices.Contains(p.Awaited, name) && view.Config != nil && d.endsOtherDaemons(view.Config, name):
				all[loss{node: node, vip: name, otherDaemons: true}] = true
			}
		}
	}
	return all
}

// noteUnanswered records the clients that have sent in vain to a peer whose grace period has just
// ended. The peer's own list lacks its youngest connections, and their next retransmission may be
// seconds away. It has to be called before the rules are changed.
func (d *Drainer) noteUnanswered(view *state.View, guard vip.State) {
	before := d.forwarding.Get()
	for node, p := range guard.Peers {
		var names []string
		for _, name := range p.Abandoned {
			_, held := guard.Held[name]
			if held && !slices.Contains(before.Peers[node].Abandoned, name) {
				names = append(names, name)
			}
		}
		if len(names) == 0 {
			continue
		}
		flows, err := d.rules.Forwarded(addressesOf(view, names))
		if err != nil {
			d.Log.Warn("cannot list the latest connections of the failed node", "node", node, "err", err)
		}
		d.peerFlows.setUnanswered(node, flows)
	}
}

// wakeClients makes clients reconnect when this node holds an address to which a failed peer had
// connections. It follows the state that the rules have, because a client's response gets its reset
// only if it is not forwarded any more.
func (d *Drainer) wakeClients(ctx context.Context) {
	flows, err := vip.OpenFlows()
	if err != nil {
		d.Log.Warn("cannot reset the connections of the failed node", "why", err)
		return
	}
	defer flows.Close()
	var again, directed []vip.Flow // The director answers the clients of the second list.
	var due <-chan time.Time
	var woken map[loss]bool
	for {
		guard, guardChanged := d.forwarding.Watch()
		shares, sharesChanged := d.shares.Watch()
		view := d.Views.Get()
		losses := d.losses(view, guard, shares)
		for l := range losses {
			if woken[l] {
				continue
			}
			lost := d.clientsOf(view, l)
			if len(lost) == 0 {
				continue
			}
			sent, err := flows.Tickle(ctx, lost)
			d.Log.Info("reset the connections of the failed node so that clients reconnect", "vip", l.vip, "of", l.node, "clients", sent, "err", err)
			again, due = append(again, lost...), time.After(wakeAgain)
			if _, shared := shares[l.vip]; shared {
				directed = append(directed, lost...)
				_ = flows.Untrack(ctx, lost) // Tickle has failed in the same way.
			}
		}
		woken = losses
		_, peerGaveUp := d.peerFlows.hasStranded.Watch()
		held := addressesOf(view, slices.Collect(maps.Keys(d.Guard.State().Get().Held)))
		if stranded := d.peerFlows.takeStranded(held); len(stranded) > 0 {
			sent, err := flows.Tickle(ctx, stranded)
			d.Log.Info("reset the connections whose route has left the previous node", "clients", sent, "err", err)
			again, due = append(again, stranded...), time.After(wakeAgain)
		}
		select {
		case <-peerGaveUp:
		case <-guardChanged:
		case <-sharesChanged:
		case <-due:
			_, _ = flows.Tickle(ctx, again)
			_ = flows.Untrack(ctx, directed)
			again, directed, due = nil, nil, nil
		case <-ctx.Done():
			return
		}
	}
}

func (d *Drainer) clientsOf(view *state.View, l loss) []vip.Flow {
	flows := d.peerFlows.list(l.node, vipstate.Addresses(view, l.vip))
	if !l.otherDaemons {
		return flows
	}
	foreign := d.ofOtherDaemons()
	return slices.DeleteFunc(flows, func(f vip.Flow) bool { return !foreign(f) })
}
