package node

import (
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/host"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// hookPatience is how long an agent that ends waits for hooks which are still to hear that an address is gone.
const hookPatience = 10 * time.Second

// toldHooks is what hooks were told last, for a process that follows this one.
type toldHooks struct {
	Held  []string `json:"held,omitempty"`
	Other []string `json:"other,omitempty"` // VIPs that are not held
	Fit   bool     `json:"fit"`
}

// coupleHooks: which addresses this node holds, and whether it is fit -> the programs in node.hcl that want to know. What a successor holds since before it
// began is told to nobody.
func (n *Node) coupleHooks(ctx context.Context) {
	if n.inherited != nil {
		if t := n.inherited.take.Hooks; t != nil {
			n.told = host.Follow(slices.Concat(t.Held, t.Other), t.Held, t.Fit)
		}
	}
	fit, why := false, ""
	look := func() (again time.Time) {
		view, seen := n.machine.Views().Get(), n.guard.State().Get()
		if !seen.Connected || view.Config == nil {
			return again // not known, as while a guard is replaced
		}
		if !n.draining.Load() { // who stops is not unfit
			fit, why = n.fitForHooks(seen)
		}
		now := host.Now{VIPs: vipsForHooks(view, seen), Fit: fit, Why: why}
		if n.told == nil && n.inherited != nil { // the one before knew no hooks
			n.told = host.Begin(now)
		} else if n.told == nil {
			n.told = &host.Standing{}
		}
		events, again := n.told.Next(time.Now(), now)
		n.hooks.Tell(events)
		return again
	}
	for {
		_, viewed := n.machine.Views().Watch()
		_, saw := n.guard.State().Watch()
		_, judged := n.checks.Watch()
		var due <-chan time.Time
		if again := look(); !again.IsZero() {
			due = time.After(time.Until(again))
		}
		select {
		case <-viewed:
		case <-saw:
		case <-judged:
		case <-due:
		case <-ctx.Done():
			if n.draining.Load() {
				look() // what was let go of last
			}
			return
		}
	}
}

// fitForHooks is whether this node can take addresses, and why not.
func (n *Node) fitForHooks(seen vip.State) (ok bool, why string) {
	if !seen.Fit {
		return false, seen.Unfit
	}
	if bad := n.hostUnfit(); len(bad) > 0 {
		return false, bad[0]
	}
	return true, ""
}

// answersFor reports whether the VIP is on this node's link. One of a VRRP group is held by the group's active router.
func answersFor(seen vip.State, name string) bool {
	_, held := seen.Held[name]
	r, in := seen.Routers[name]
	return held && (!in || r.State == "active")
}

// vipsForHooks are all VIPs.
func vipsForHooks(view *state.View, seen vip.State) map[string]host.VIP {
	all := map[string]host.VIP{}
	for _, c := range view.Config.VIPs {
		all[c.Name] = host.VIP{Held: answersFor(seen, c.Name), Addresses: c.Addresses, Interface: seen.Interfaces[c.Name].Name}
	}
	return all
}

// toldHooks returns what a successor goes on from. The coupler has ended.
func (n *Node) toldHooks() *toldHooks {
	if n.told == nil {
		return nil
	}
	vips, held, fit := n.told.Said()
	return &toldHooks{Held: held, Other: slices.DeleteFunc(vips, func(name string) bool { return slices.Contains(held, name) }), Fit: fit}
}
