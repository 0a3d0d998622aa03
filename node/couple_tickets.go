package node

import (
	"context"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// ticketLook is how often the leader looks whether a new key is due.
const ticketLook = time.Minute

// coupleTickets makes the next key when it is time, on the leader: at once when the first configuration with TLS comes.
func (n *Node) coupleTickets(ctx context.Context) {
	look := time.NewTicker(ticketLook)
	defer look.Stop()
	for {
		view, changed := n.machine.Views().Watch()
		if n.cluster.Leadership().Get().Self && ticketDue(view, n.machine.LogTime()) {
			if err := n.makeTicketKey(ctx, view); err != nil && ctx.Err() == nil {
				n.log.Warn("cannot generate a session ticket key", "why", err)
			}
		}
		if ticketDue(view, 0) {
			changed = nil // it may be due all the time on a node that cannot make one: not at every change, then
		}
		if !watch.Next(ctx, look.C, changed) {
			return
		}
	}
}

// ticketDue says whether a key is to be made at that log time.
func ticketDue(v *state.View, now uint64) bool {
	if len(v.Scope.Certificates) == 0 && len(v.Scope.Managed) == 0 && len(v.ManagedCertificates) == 0 {
		return false
	}
	return len(v.Tickets) == 0 || now >= v.Tickets[0].Made+uint64(dataplane.TicketLife/time.Millisecond)
}

// nextTicketKey returns the command that puts a new key before those of v.
func (n *Node) nextTicketKey(v *state.View) (state.PutTicketKey, error) {
	sealed, err := n.cluster.SealKey().Seal(cert.TicketPurpose, cert.NewSealKey())
	c := state.PutTicketKey{Key: sealed, Keep: dataplane.TicketKeep}
	if len(v.Tickets) > 0 {
		c.Expect = v.Tickets[0].Number
	}
	return c, err
}

func (n *Node) makeTicketKey(ctx context.Context, v *state.View) error {
	c, err := n.nextTicketKey(v)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return n.Propose(ctx, c)
}
