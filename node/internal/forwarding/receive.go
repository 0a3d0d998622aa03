package forwarding

import (
	"maps"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/network/director/forward"
)

const (
	// learnTime is how long a new holder accepts connections from the lists of other nodes. After
	// that its own table counts, and theirs may have connections whose end they have missed.
	learnTime = 10 * time.Second
	// listSlack allows for the time that a list and its records are under way.
	listSlack = 10 * time.Second
)

// store is the part of the kernel's tables that receives copies. *forward.Tables is one.
type store interface {
	Lookup(forward.Flow) (forward.Connection, bool)
	Store(forward.Entry) error
	Update(forward.Entry)
	Forget(flow forward.Flow, id uint64) (forward.Entry, bool)
	LeaveToEngine(forward.Flow, forward.Time) error
	Stick(forward.StickyKey, forward.StickyEntry) error
}

// receiver stores what the other nodes send. It implements feed.Receiver.
type receiver struct {
	r     *replicator
	store store

	mu sync.Mutex
	// mu guards the following, and makes the changes of the store follow one another.
	lists  map[string]listStart // by node
	routes *kernelHost          // It finds the way to servers that have left the configuration.
	routed *applied             // routes was made for it.
}

// listStart is the moment at which a node's list has begun.
type listStart struct {
	at    forward.Time
	state *applied
}

func newReceiver(r *replicator, s store) *receiver {
	return &receiver{r: r, store: s, lists: map[string]listStart{}}
}

// Receive implements feed.Receiver.
func (v *receiver) Receive(node string, frame []byte) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	a, now := v.r.current.Get(), forward.Now()
	for len(frame) > 0 {
		kind, r, rest, err := nextRecord(frame, now)
		if err != nil {
			return err
		}
		frame = rest
		switch kind {
		case recordOpened, recordKnown:
			if e := r.entry(); !r.short {
				err = v.copy(a, e, kind == recordOpened)
			}
		case recordClosed:
			if flow, id := r.flow(), r.number(); !r.short {
				v.store.Forget(flow, id)
			}
		case recordSticky:
			if key, e := r.sticky(); !r.short {
				_ = v.store.Stick(key, e) // In a full table, the client is balanced anew.
			}
		case recordProxied:
			if flow, seen := r.flow(), r.time(); !r.short {
				_ = v.store.LeaveToEngine(flow, seen) // In a full table, the flow is balanced anew.
			}
		case recordListBegin:
			v.lists[node] = listStart{now, a}
		case recordListEnd:
			if addr := r.address(); !r.short {
				v.confirm(a, v.lists[node], addr)
			}
		}
		if r.short {
			err = errShort
		}
		if err != nil {
			v.r.opts.Log.Warn("cannot replicate a peer's forwarded connections", "node", node, "why", err)
			return err
		}
	}
	return nil
}

// Ended implements feed.Receiver.
func (v *receiver) Ended(node string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.lists, node)
}

// copy stores a connection of another node. opened is true if it has just begun there.
func (v *receiver) copy(a *applied, e forward.Entry, opened bool) error {
	since, held := a.held[e.Flow.Destination]
	if held && !opened && time.Since(since) > learnTime {
		return nil
	}
	old, known := v.store.Lookup(e.Flow)
	switch {
	case known && (held || old.IsReply || e.State != forward.Open || old.ID != e.ID && old.Born > e.Born):
		return nil // A holder's entry is in use, and a newer connection has replaced an older one.
	case known && old.ID == e.ID:
		old.Seen, old.Confirmed = max(old.Seen, e.Seen), max(old.Confirmed, e.Confirmed)
		old.BytesIn, old.BytesOut = max(old.BytesIn, e.BytesIn), max(old.BytesOut, e.BytesOut)
		old.ClientFIN, old.ServerFIN = old.ClientFIN || e.ClientFIN, old.ServerFIN || e.ServerFIN
		v.store.Update(forward.Entry{Flow: e.Flow, Connection: old})
		return nil
	case known:
		v.store.Forget(e.Flow, old.ID)
	}
	if e.Method == forward.NAT {
		if rival, taken := v.store.Lookup(e.Other); taken && rival.Other != e.Flow && (held || rival.Born > e.Born) {
			return nil // Another connection has its port.
		}
	}
	e.ClientLink, e.ServerLink = uint32(a.listeners[a.listenerOf(e.Flow.To())].link), a.setup.Servers[e.Server].Link
	for network, link := range a.setup.Networks {
		if network.Contains(e.Flow.Source.Addr()) {
			e.ClientLink = link
		}
	}
	if e.ServerLink == 0 {
		e.ServerLink = v.linkTo(a, e.Other.Source)
	}
	if e.ClientLink == 0 {
		e.ClientLink = v.linkTo(a, e.Flow.Source)
	}
	return v.store.Store(e)
}

func (v *receiver) linkTo(a *applied, addr forward.Address) uint32 {
	if v.routed != a {
		v.routes, v.routed = newKernelHost(), a
	}
	return uint32(v.routes.routeTo(addr.Addr()).link)
}

// confirm notes that connections to addr which were not in a complete list have ended.
func (v *receiver) confirm(a *applied, list listStart, addr forward.Address) {
	if list.state == nil || list.state.holds(addr) || a.holds(addr) {
		return
	}
	all := map[forward.Address]forward.Time{}
	maps.Copy(all, v.r.confirmed.Get())
	all[addr] = list.at.Add(-listSlack)
	v.r.confirmed.Set(all)
}
