package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/state"
)

// Hosts that have removed each other refuse each other's certificates. If both list each other again,
// they compare their histories over alpnRoster, where the secret is the proof:
//
//	both     introduction, then StateSummary; the visitor first
//	visitor  if it yields, the certificates and secrets that the other adopts, and true
//	other    its StateSummary again, once it has committed what it adopts
//
// The visitor then starts over. Both hold takingOver for these last two steps, and the visitor keeps
// it. So two visits that cross cannot make both hosts start over.

// introduction is on the wire.
type introduction struct {
	Name, Fingerprint string
	Log               membership.LogSummary
}

var errNotEstranged = errors.New("the two hosts have not removed each other")

// estranged returns the hosts with which this node would compare its history in that way.
func (r *reunion) estranged(roster Roster) []netip.Addr {
	_, retired := r.c.view().JoinSecret(roster.secretID())
	if retired || !r.c.leadership.Get().Barrier {
		return nil
	}
	return r.c.listing.with(roster).Estranged()
}

// compareEstranged exchanges the summaries, if each node has removed the other.
func (r *reunion) compareEstranged(conn *tls.Conn, dialed bool) (*handshake, error) {
	h := &handshake{r: r, conn: conn, dialed: dialed, own: r.c.ownSide()}
	own := introduction{r.c.name, r.c.identity.Load().fingerprint, h.own.LogSummary}
	var other introduction
	if dialed {
		if err := sendJSON(conn, own); err != nil {
			return nil, err
		}
	}
	if err := receiveJSON(conn, &other); err != nil {
		return nil, err
	}
	if !r.c.refused(other.Fingerprint) {
		return nil, errNotEstranged
	}
	if !dialed {
		if err := sendJSON(conn, own); err != nil {
			return nil, err
		}
	}
	h.other = &membership.Side{Name: other.Name, LogSummary: other.Log}
	return h, h.exchangeStates()
}

// visitEstranged returns a startOver if the history of that host continues.
func (r *reunion) visitEstranged(ctx context.Context, roster Roster, host netip.Addr) error {
	c := r.c
	conn, greeted, err := roster.greet(ctx, c.opt.Network, c.opt.Advertise, host)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if greeted.Cluster != c.ID() {
		return nil
	}
	if _, err := conn.Write(appendFrame(nil, frame{kind: frameReunite})); err != nil {
		return err
	}
	h, err := r.compareEstranged(conn, true)
	if err != nil || !membership.YieldsTo(h.own, h.other) || !c.takingOver.TryLock() {
		return err
	}
	c.replacingLog.Store(true)
	if err := r.yield(h); err != nil {
		c.replacingLog.Store(false)
		c.takingOver.Unlock()
		return err
	}
	return &startOver{fmt.Sprintf("it and %s have removed each other, and both are in members again", h.other.Name)}
}

// yield waits for the winner's adoption, and saves the other changes. No more are acknowledged.
func (r *reunion) yield(h *handshake) error {
	if r.c.view().LastChange() != h.view.LastChange() {
		return errCompareAgain
	}
	if err := h.exchangeParcel(false); err != nil {
		return err
	}
	if err := swapJSON(h.conn, true, &h.other.StateSummary); err != nil {
		return err
	}
	return r.save(h.other.Name, h.view, membership.Lost(h.own, h.other))
}

// receiveEstranged is the other side of visitEstranged.
func (r *reunion) receiveEstranged(conn *tls.Conn, roster Roster, host netip.Addr) error {
	c := r.c
	if !slices.Contains(r.estranged(roster), host) {
		return errNotEstranged
	}
	h, err := r.compareEstranged(conn, false)
	if err != nil || !membership.YieldsTo(h.other, h.own) {
		return err
	}
	if err := h.exchangeParcel(true); err != nil {
		return err
	}
	var yields bool
	if err := receiveJSON(conn, &yields); err != nil || !c.takingOver.TryLock() {
		return err
	}
	defer c.takingOver.Unlock()
	adoption := membership.Adoption{Winner: h.own, Loser: h.other, Parcel: h.parcel}
	commands, err := c.adoptionCommands(adoption, c.view())
	if err != nil {
		return err
	}
	for _, cmd := range commands {
		if _, err := c.apply(c.links.ctx, state.Encode(cmd)); err != nil {
			return err
		}
	}
	return sendJSON(conn, c.summarizeState(c.view()))
}
