package proxy

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

// Origin is a client's address at a listener.
type Origin struct {
	Listener netip.AddrPort
	UDP      bool
	Client   netip.Addr
}

// Denials says how the connections of denied clients end.
type Denials map[Origin]config.Drop

// Evict resets the connections of clients that may not connect any more. bans are those of the plan
// in force, because the frontend of a listener that is gone has the lists of an earlier one.
func (w *Worker) Evict(bans *plan.List) {
	w.endDenied(func(o Origin, f *plan.Frontend) (config.Drop, bool) {
		return f.Drop, f.Denies(o.Client) || bans.Contains(o.Client)
	})
}

// EvictOrigins is Evict by another process's decision.
func (w *Worker) EvictOrigins(denied Denials) {
	w.endDenied(func(o Origin, _ *plan.Frontend) (config.Drop, bool) {
		drop, found := denied[o]
		return drop, found
	})
}

// Origins lists those that Evict would look at, each once.
func (w *Worker) Origins() []Origin {
	all := map[Origin]bool{}
	w.endDenied(func(o Origin, _ *plan.Frontend) (config.Drop, bool) {
		all[o] = true
		return config.Answered, false
	})
	return slices.Collect(maps.Keys(all))
}

// endDenied ends each connection and flow that denies reports. It passes the listener's frontend,
// or the last one if the listener is gone.
func (w *Worker) endDenied(denies func(Origin, *plan.Frontend) (config.Drop, bool)) {
	for c := w.clients; c != nil; {
		next := c.next
		if c.state != clientProxied { // Its address is still that of the proxy.
			o := Origin{Listener: c.listener.Addr, Client: c.peer.Addr()}
			if drop, denied := denies(o, c.listener.frontendOr(c.front)); denied {
				c.refuseAs(drop, plan.Denied)
			}
		}
		c = next
	}
	for _, d := range w.datagrams {
		front := d.listener.frontendOr(d.front)
		for _, f := range d.flows {
			if _, denied := denies(Origin{d.listener.Addr, true, f.Client.Addr()}, front); denied {
				f.end(plan.Denied)
			}
		}
	}
}

func (l *Listener) frontendOr(last *plan.Frontend) *plan.Frontend {
	if f := l.Frontend(); f != nil {
		return f
	}
	return last
}
