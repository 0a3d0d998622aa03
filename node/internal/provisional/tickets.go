package provisional

import (
	"math"
	"time"

	"github.com/skeinlb/skein/state"
)

// tickets are the keys of session tickets that a node has made without a leader. They never enter
// the log: the leader's next key replaces them, which costs each client one full handshake.
type tickets struct {
	logged uint64    // the number of the log's newest key
	since  time.Time // when this node got the newest key, by the log or by itself
	made   uint64
	keys   []state.TicketKey // They stand in place of the log's; nil until one is made.
}

func newestTicket(v *state.View) uint64 {
	if len(v.Tickets) == 0 {
		return 0
	}
	return v.Tickets[0].Number
}

// over returns v with these keys, which it drops if the log has a newer one.
func (t *tickets) over(v *state.View) *state.View {
	if newest := newestTicket(v); newest != t.logged {
		*t = tickets{logged: newest, since: time.Now()}
	}
	if t.keys == nil {
		return v
	}
	next := *v
	next.Tickets = t.keys
	return &next
}

// rotateTicketsIfDue keeps a stolen key from opening the sessions of weeks.
func (o *Overlay) rotateTicketsIfDue() {
	o.mu.Lock()
	due := o.tickets.logged != 0 && time.Since(o.tickets.since) >= o.opts.TicketLife
	o.mu.Unlock()
	if !due {
		return
	}
	v := o.views.Get()
	cmd, err := o.opts.NextTicketKey(v)
	if err == nil {
		v, err = v.Preview(cmd)
	}
	o.publish(func() {
		o.tickets.since = time.Now()
		if err != nil {
			o.opts.Log.Warn("cannot generate a session ticket key", "why", err)
			return
		}
		// The data plane notices a new key by its number, which must be no index of the log.
		o.tickets.made++
		v.Tickets[0].Number = math.MaxUint64 - o.tickets.made
		o.tickets.keys = v.Tickets
	})
}
