package members

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// moveTimeout is how long a move may take until the target answers for the address. Normally that is some milliseconds.
const moveTimeout = 10 * time.Second

// drainOf reads how long what is established may take.
func drainOf(seconds float64) (time.Duration, error) {
	if seconds == 0 {
		return state.DefaultDrain, nil
	}
	d := time.Duration(seconds * float64(time.Second))
	if d < time.Second || d > state.MaxDrain {
		return 0, document.Errorf(document.CodeBadRequest, "the default is "+state.DefaultDrain.String(), "the drain timeout must be between 1s and %v, not %v", state.MaxDrain, d)
	}
	return d, nil
}

func (s *Handlers) PostMove(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("vip")
	var req document.MoveRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	drain, err := drainOf(req.DrainSeconds)
	if err != nil {
		return err
	}
	v := s.proposer.CurrentPlacement(r.Context(), name)
	if v.Config == nil || v.Config.VIP(name) == nil {
		return s.unknownVIP(name)
	}
	from, placed := v.Placements[name]
	if !placed {
		return document.Errorf(document.CodeConflict, "`skein vip explain "+name+"`", "vip %q is not assigned to a node yet", name)
	}
	st := s.statusForMove(r.Context(), v, name, req.Node)
	move := change.Move{Status: &st, View: v, VIP: name, To: req.Node}
	to, err := move.Target()
	if err != nil {
		return err
	}
	move.To = to
	switch claimed, err := s.claimDisputed(r.Context(), move); {
	case err != nil:
		return err
	case claimed != nil && to == from.Node:
		return handler.Answer(w, document.Moved{AsOf: s.peers.AsOf(), VIPs: claimed})
	case claimed != nil:
		v = s.opts.Views.Get()
	}
	there := func(v *state.View) string { return propose.When(move.Reached(v), "vip %q is on %s", name, to) }
	if reached, err := s.proposer.Reached(r.Context(), there); err != nil {
		return err
	} else if reached {
		return handler.Answer(w, document.Moved{AsOf: s.peers.AsOf(), VIPs: []document.MovedVIP{}})
	}
	if err := move.Check(); err != nil {
		return err
	}
	if err := s.awaitTarget(r.Context(), from.Node, to, v.Index); err != nil {
		return err
	}

	begin := time.Now()
	moved := document.Moved{VIPs: []document.MovedVIP{}}
	// The named VIP goes first, so that the history has it even if the leader moves the others.
	others := slices.DeleteFunc(slices.Clone(state.Unit(v, name)), func(other string) bool { return other == name })
	for _, each := range slices.Insert(others, 0, name) {
		p, ok := v.Placements[each]
		if !ok || p.Node == to {
			continue
		}
		m := document.MovedVIP{Name: each, From: p.Node, To: to, DrainSeconds: drain.Seconds()}
		if err := s.place(r.Context(), handler.Author(r), &m, state.Move{Expect: p.Epoch, Drain: drain, Asked: !req.KeepFailback}); err != nil {
			return err
		}
		moved.VIPs = append(moved.VIPs, m)
	}
	slices.SortFunc(moved.VIPs, func(a, b document.MovedVIP) int { return strings.Compare(a.Name, b.Name) })
	s.opts.Log.Debug("vip moved", "vip", name, "from", from.Node, "to", to, "drain", drain, "by", handler.Author(r))
	ctx, cancel := context.WithTimeout(r.Context(), moveTimeout)
	defer cancel()
	for i := range moved.VIPs {
		if err := s.holds(ctx, to, &moved.VIPs[i]); err != nil {
			return err
		}
		moved.VIPs[i].TookMs = time.Since(begin).Milliseconds()
	}
	if err := s.providerMoved(r.Context(), moved.VIPs, begin); err != nil {
		return err
	}
	if err := s.followed(r.Context(), &st, moved.VIPs); err != nil {
		return err
	}
	moved.AsOf = s.peers.AsOf()
	return handler.Answer(w, moved)
}

// gossipWait is how long a move waits for the leader to learn what its target reports.
// Gossip calls a missing node every 5 s.
const gossipWait = 6 * time.Second

// statusForMove returns the status by which a move to a node, or to any if that is empty, is
// decided. A node notices its own fault or recovery first, so a move right after either waits for
// the leader.
func (s *Handlers) statusForMove(ctx context.Context, v *state.View, vip, to string) document.Status {
	deadline := time.Now().Add(gossipWait)
	for {
		st := s.peers.StatusOf(ctx, document.Selection{})
		move := change.Move{Status: &st, View: v, VIP: vip, To: to}
		if !move.LeaderLags() || time.Now().After(deadline) {
			return st
		}
		if !watch.Next(ctx, time.After(100*time.Millisecond)) {
			return st
		}
	}
}

// place completes cmd with the VIP and the target of m, and proposes it.
func (s *Handlers) place(ctx context.Context, by string, m *document.MovedVIP, cmd state.Move) error {
	cmd.VIP, cmd.Node = m.Name, m.To
	if s.opts.Views.Get().Remembers() {
		cmd.By, cmd.At = by, time.Now()
	}
	res, err := s.proposer.Propose(ctx, cmd)
	if errors.Is(err, state.ErrStaleEpoch) && s.placed(ctx, m, res.Epoch) {
		err = nil // the leader has had it follow another of its group
	}
	m.Epoch = res.Epoch.String()
	return err
}

// placed reports whether the placement of that epoch, which this node may be about to hear of, is where a VIP is to move.
func (s *Handlers) placed(ctx context.Context, m *document.MovedVIP, epoch state.Epoch) bool {
	ctx, cancel := context.WithTimeout(ctx, propose.ViewTimeout)
	defer cancel()
	v, _ := s.opts.Views.Wait(ctx, func(v *state.View) bool { return v.Placements[m.Name].Epoch.Compare(epoch) >= 0 })
	p := v.Placements[m.Name]
	return p.Epoch == epoch && p.Node == m.To
}

// awaitTarget waits until the target of a move has applied the log up to index, and until the
// holder sees it fit. A node that has just started needs a second for both, and its successor would
// take the VIP meanwhile.
func (s *Handlers) awaitTarget(ctx context.Context, holder, target string, index uint64) error {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	report := func(node string) (r document.NodeReport) {
		if node == s.opts.Self {
			return s.peers.Own(document.Selection{})
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = s.peers.Ask(ctx, node, reportWithoutBackends(), &r) // A node that does not answer has an empty report.
		return r
	}
	unfit := func(p document.PeerReport) bool { return p.Name == target && p.Alive && !p.Fit }
	for report(target).Raft.AppliedIndex < index || slices.ContainsFunc(report(holder).Peers, unfit) {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return document.Errorf(document.CodeConflict, "`skein status` says why", "%s cannot take it: it is not ready after %v", target, patience)
		}
	}
	return nil
}

// reportWithoutBackends is the path of a node's report for a move, which polls it every few
// milliseconds.
func reportWithoutBackends() string { return "/v1/node" + document.Selection{}.Query() }

// askAfterMove fetches the report of a node. If the VIP was this host's source address, its
// connections to that node have gone silent with the move, so it does not wait long on one.
func (s *Handlers) askAfterMove(ctx context.Context, node string, r *document.NodeReport) error {
	for _, patience := range []time.Duration{time.Second, 2 * time.Second} {
		limited, cancel := context.WithTimeout(ctx, patience)
		err := s.peers.Ask(limited, node, reportWithoutBackends(), r)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		s.peers.CloseIdle()
	}
	return s.peers.Ask(ctx, node, reportWithoutBackends(), r)
}

// holds waits until a node answers for a VIP.
func (s *Handlers) holds(ctx context.Context, node string, m *document.MovedVIP) error {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for answered := false; ; answered = true {
		var r document.NodeReport
		if node == s.opts.Self {
			r = s.peers.Own(document.Selection{})
		} else if err := s.askAfterMove(ctx, node, &r); err != nil && (ctx.Err() == nil || !answered) {
			return document.Errorf(document.CodeConflict, "`skein vip explain "+m.Name+"`", "the move of %s to %s is committed, but %s does not respond: %v", m.Name, node, node, err)
		}
		if slices.ContainsFunc(r.VIPs, func(h document.HeldVIP) bool { return h.Name == m.Name && h.Epoch == m.Epoch && !h.VRRP.Standby() }) {
			return nil
		}
		if p := s.opts.Views.Get().Placements[m.Name]; p.Epoch.String() != m.Epoch && p.Node != node {
			return document.Errorf(document.CodeConflict, "`skein vip show "+m.Name+"`", "vip %q has been assigned to %s in the meantime", m.Name, p.Node)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return document.Errorf(document.CodeConflict, "`skein vip explain "+m.Name+"`", "the move of %s to %s is committed, but %s does not hold it after %v",
				m.Name, node, node, moveTimeout)
		}
	}
}
