package forwarding

import (
	"context"
	"errors"
	"maps"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

// Fence ends the connections to servers that balance = "single" bars, also the copies that this
// node has for a failover. The engine has been fenced before.
func (f *Forwarder) Fence() error {
	f.Sync()
	a, t := f.current.Get(), f.tables.Get()
	if a == nil || t == nil {
		return nil
	}
	var ending []forward.Entry
	visit := func(e forward.Entry) bool {
		switch {
		case !a.barred(e):
		case a.holds(e.Flow.Destination):
			ending = append(ending, e)
		default:
			t.Forget(e.Flow, e.ID)
		}
		return true
	}
	// A connection moves from the first table to the second when its handshake completes.
	err := errors.Join(t.EachTransient(visit), t.EachOpen(visit))
	f.end(context.Background(), t, ending)
	f.recount.Set(struct{}{})
	return err
}

// barred reports whether a connection goes to another server than the chosen one of its backend.
func (a *applied) barred(e forward.Entry) bool {
	if s := a.servers[e.Server]; s != nil {
		return s.Barred()
	}
	if a.single[e.Server] { // Its frontend may be gone too.
		return true
	}
	l := a.listeners[a.listenerOf(e.Flow.To())]
	return l.Frontend != nil && l.Backend != nil && l.Backend.Balance == config.Single
}

// singleServers returns the servers of before, changed by what p says of them.
func singleServers(p *plan.Plan, before map[uint64]bool) map[uint64]bool {
	ids := map[uint64]bool{}
	maps.Copy(ids, before)
	for i, f := range p.Frontends {
		if f.Backend == nil || p.Config.Frontends[i].Forwarding == config.ForwardProxy {
			continue
		}
		for _, s := range f.Backend.Servers {
			if f.Backend.Balance == config.Single {
				ids[serverID(s)] = true
			} else {
				delete(ids, serverID(s))
			}
		}
	}
	return ids
}
