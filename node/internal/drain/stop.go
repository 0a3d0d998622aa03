package drain

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip"
)

// surveyMost bounds the connections that HasRequests looks at. With more it assumes a request.
const surveyMost = 4096

// surveyedEngine is an engine that describes its listeners and connections.
type surveyedEngine interface {
	Listeners() []engine.Listener
	Connections(c engine.ConnectionChoice, most int) (found []engine.Connection, count int)
}

// StopsIn tells the status that the agent ends, and with it every drain, after at most that time.
func (d *Drainer) StopsIn(drain time.Duration) { d.stopsAt.Set(time.Now().Add(drain)) }

// AskAllToClose makes every HTTP connection end with its next response. New ones are still served.
func (d *Drainer) AskAllToClose() { d.closing.Set(true) }

// leavingAddrs returns the addresses whose clients are asked to close.
func (d *Drainer) leavingAddrs(closing bool, parked []netip.Addr) []netip.Addr {
	if e, ok := d.Engine.(surveyedEngine); ok && closing {
		for _, l := range e.Listeners() {
			parked = append(parked, l.Addr.Addr())
		}
	}
	return parked
}

// HasRequests reports whether a connection of at least that age has a request or a TCP session.
func (d *Drainer) HasRequests(age time.Duration) bool {
	e, ok := d.Engine.(surveyedEngine)
	if !ok {
		return false
	}
	found, count := e.Connections(engine.ConnectionChoice{Older: age}, surveyMost)
	return count > len(found) || slices.ContainsFunc(found, func(c engine.Connection) bool {
		return c.State != "idle" && c.Protocol != "udp"
	})
}

// AwaitParkedRequests returns when the listeners of a stopping node may close. While an address
// drains here, the programs of this host reach it here too, and would be refused. So it waits for the
// open requests, and for their last bytes. If ctx ends first, it has the addresses given up.
func (d *Drainer) AwaitParkedRequests(ctx context.Context) {
	const look = 100 * time.Millisecond
	for {
		guard := d.effectiveState(d.Guard.State().Get(), d.shares.Get())
		if len(guard.Parked) == 0 || !d.HasRequests(0) && !d.hasUnsent(parkedAddrs(d.Views.Get(), guard)) {
			return
		}
		if !watch.Next(ctx, time.After(look)) {
			d.EndDrains()
			return
		}
	}
}

// hasUnsent reports whether the kernel still has data for a client of addrs.
func (d *Drainer) hasUnsent(addrs []netip.Addr) bool {
	if !d.Kernel {
		return false
	}
	sockets, err := vip.OpenFlows() // d.sockets belongs to another goroutine.
	if err != nil {
		return false
	}
	defer sockets.Close()
	unsent, _ := sockets.Unsent(addrs) // A stop does not wait for what it cannot see.
	return unsent
}

// EndDrains resets what a stopping node still has at the addresses that have moved, such as the
// connections of other programs, and logs their number. They would end unnoticed with the agent.
func (d *Drainer) EndDrains() {
	const removalMost = 500 * time.Millisecond
	d.overdue.Store(true)
	d.AskAllToClose() // It wakes drainParked.
	removal, cancel := context.WithTimeout(context.Background(), removalMost)
	defer cancel()
	_, _ = d.Guard.State().Wait(removal, func(s vip.State) bool { return len(s.Parked) == 0 })
}
