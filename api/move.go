package api

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// moveTimeout is how long a move may take until the target answers for the address. Normally that is some milliseconds.
const moveTimeout = 10 * time.Second

// MoveRequest asks for a VIP on another node. An empty Node leaves the choice to the cluster; a zero DrainSeconds is five minutes.
type MoveRequest struct {
	Node         string  `json:"node,omitempty"`          // the new holder; if it is left out, the cluster chooses
	DrainSeconds float64 `json:"drain_seconds,omitempty"` // how long established connections may last; 0: five minutes
	KeepFailback bool    `json:"keep_failback,omitempty"` // failback may undo this move
}

// Moved is the answer: every VIP that moved, since those of a group go together.
type Moved struct {
	AsOf AsOf       `json:"as_of"`
	VIPs []MovedVIP `json:"vips"`
}

// MovedVIP is one address that moved.
type MovedVIP struct {
	Name         string  `json:"name"`
	From         string  `json:"from"`
	To           string  `json:"to"`
	Epoch        string  `json:"epoch"`
	TookMs       int64   `json:"took_ms"` // until To answered for it
	DrainSeconds float64 `json:"drain_seconds"`
}

// NodeRequest changes what an operator wants of a node.
type NodeRequest struct {
	State        string  `json:"state"`                   // "drain" or "enabled"
	DrainSeconds float64 `json:"drain_seconds,omitempty"` // how long established connections may last; 0: five minutes
}

// NodeDocument is one node.
type NodeDocument struct {
	AsOf AsOf       `json:"as_of"`
	Node NodeStatus `json:"node"`
}

// drainOf reads how long what is established may take.
func drainOf(seconds float64) (time.Duration, error) {
	if seconds == 0 {
		return state.DefaultDrain, nil
	}
	d := time.Duration(seconds * float64(time.Second))
	if d < time.Second || d > state.MaxDrain {
		return 0, errorf(CodeBadRequest, "the usual time is "+state.DefaultDrain.String(), "the time to drain has to be between 1s and %v, not %v", state.MaxDrain, d)
	}
	return d, nil
}

func (s *Server) postMove(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("vip")
	var req MoveRequest
	if err := decode(r.Body, &req); err != nil {
		return err
	}
	drain, err := drainOf(req.DrainSeconds)
	if err != nil {
		return err
	}
	v := s.currentPlacement(r.Context(), name)
	if v.Config == nil || v.Config.VIP(name) == nil {
		return s.unknownVIP(name)
	}
	from, placed := v.Placements[name]
	if !placed {
		return errorf(CodeConflict, "`skein vip explain "+name+"`", "vip %q is not placed on a node yet", name)
	}
	st := s.statusForMove(r.Context(), v, name, req.Node)
	to, placer := req.Node, st.placer(v)
	if to == "" {
		if to = placer.Target(name); to == "" {
			return noTarget(placer, name)
		}
	}
	if reached, err := s.reached(r.Context(), func(v *state.View) string { return st.reachedMove(v, name, to) }); err != nil {
		return err
	} else if reached {
		return answer(w, Moved{AsOf: s.asOf(), VIPs: []MovedVIP{}})
	}
	if err := refuseTarget(placer, name, to); err != nil {
		return err
	}
	if st.reportOf(to) == nil { // The move could not be seen to be done.
		return errorf(CodeConflict, "`skein status` says why", "%s cannot take it: its API does not respond", to)
	}
	unit := state.Unit(v, name)
	if err := st.moves(unit); err != nil {
		return err
	}

	if err := s.awaitTarget(r.Context(), from.Node, to, v.Index); err != nil {
		return err
	}

	begin := time.Now()
	moved := Moved{VIPs: []MovedVIP{}}
	for _, each := range unit {
		p, ok := v.Placements[each]
		if !ok || p.Node == to {
			continue
		}
		m := MovedVIP{Name: each, From: p.Node, To: to, DrainSeconds: drain.Seconds()}
		if err := s.place(r.Context(), s.author(r), &m, state.Move{Expect: p.Epoch, Drain: drain, Asked: !req.KeepFailback}); err != nil {
			return err
		}
		moved.VIPs = append(moved.VIPs, m)
	}
	s.opts.Log.Info("vip moved", "vip", name, "from", from.Node, "to", to, "drain", drain, "by", s.author(r))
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
	moved.AsOf = s.asOf()
	return answer(w, moved)
}

// gossipWait is how long a move waits for the leader to learn what its target reports.
// Gossip calls a missing node every 5 s.
const gossipWait = 6 * time.Second

// statusForMove returns the status by which a move to a node, or to any if that is empty, is
// decided. A node notices its own fault or recovery first, so a move right after either waits for
// the leader.
func (s *Server) statusForMove(ctx context.Context, v *state.View, vip, to string) Status {
	deadline := time.Now().Add(gossipWait)
	for {
		st := s.status(ctx)
		if !st.leaderLags(v, vip, to) || time.Now().After(deadline) {
			return st
		}
		if !watch.Next(ctx, time.After(100*time.Millisecond)) {
			return st
		}
	}
}

// leaderLags reports whether the target's own report would change the leader's answer. If the
// leader has no target, any node's report counts.
func (s *Status) leaderLags(v *state.View, vip, to string) bool {
	leader := s.placer(v)
	to = cmp.Or(to, leader.Target(vip))
	for i, n := range s.Nodes {
		if to != "" && n.Name != to {
			continue
		}
		own := state.Placer{View: v, Standings: maps.Clone(leader.Standings)}
		own.Standings[n.Name] = s.reportedStanding(&s.Nodes[i])
		leaderAccepts := refuseTarget(leader, vip, n.Name) == nil
		nodeAccepts := refuseTarget(own, vip, n.Name) == nil
		if leaderAccepts != nodeAccepts {
			return true
		}
	}
	return false
}

// currentPlacement returns a view that has the VIP's present placement, or this node's view if the
// leader does not respond in time. A node that has just started may not know of a failover yet.
// current does not help there, because a failover is no entry of the history.
func (s *Server) currentPlacement(ctx context.Context, name string) *state.View {
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	if p, placed := s.opts.Views.Get().Placements[name]; placed {
		// The log refuses this move in either case, and names the placement that stands.
		stay := state.Move{VIP: name, Node: p.Node, Expect: p.Epoch, Drain: state.DefaultDrain}
		if res, err := s.commit(ctx, stay); errors.Is(err, state.ErrStaleEpoch) {
			s.opts.Views.Wait(ctx, func(v *state.View) bool {
				now, placed := v.Placements[name]
				return !placed || now.Epoch.Compare(res.Epoch) >= 0
			})
		}
	}
	return s.opts.Views.Get()
}

// reachedMove says that a VIP and its group are on a node already, and stay there; otherwise "".
func (s *Status) reachedMove(v *state.View, name, to string) string {
	unit := state.Unit(v, name)
	for _, vip := range s.VIPs {
		if slices.Contains(unit, vip.Name) && (v.Placements[vip.Name].Node != to || vip.Holder != to || vip.Returns != nil || vip.VRRP.Standby()) {
			return ""
		}
	}
	return when(len(unit) > 0, "vip %q is on %s", name, to)
}

// place completes cmd with the VIP and the target of m, and proposes it.
func (s *Server) place(ctx context.Context, by string, m *MovedVIP, cmd state.Move) error {
	cmd.VIP, cmd.Node = m.Name, m.To
	if s.opts.Views.Get().Remembers() {
		cmd.By, cmd.At = by, time.Now()
	}
	res, err := s.propose(ctx, cmd)
	if errors.Is(err, state.ErrStaleEpoch) && s.placed(ctx, m, res.Epoch) {
		err = nil // the leader has had it follow another of its group
	}
	m.Epoch = res.Epoch.String()
	return err
}

// placed reports whether the placement of that epoch, which this node may be about to hear of, is where a VIP is to move.
func (s *Server) placed(ctx context.Context, m *MovedVIP, epoch state.Epoch) bool {
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	v, _ := s.opts.Views.Wait(ctx, func(v *state.View) bool { return v.Placements[m.Name].Epoch.Compare(epoch) >= 0 })
	p := v.Placements[m.Name]
	return p.Epoch == epoch && p.Node == m.To
}

// moves refuses VIPs that are not this cluster's to move: of a VRRP group whose active router is none of its nodes.
func (s *Status) moves(unit []string) error {
	for i := range s.VIPs {
		v := &s.VIPs[i]
		switch g := v.VRRP; {
		case !g.Standby() || !slices.Contains(unit, v.Name):
		case g.Active != "":
			return errorf(CodeConflict, "stop that router, or lower its priority; to make another node the backup: `skein node drain "+v.Holder+"`",
				"vip %q cannot be moved: %s, a router of VRRP group %d outside this cluster, has the address, and %s is its backup", v.Name, g.Active, g.RouterID, v.Holder)
		case g.Why != "":
			return errorf(CodeConflict, "correct that, or `skein node drain "+v.Holder+"`", "vip %q cannot be moved: %s does not take part in VRRP group %d: %s", v.Name, v.Holder, g.RouterID, g.Why)
		default:
			return errorf(CodeConflict, "try again in some seconds; `skein vip explain "+v.Name+"` shows the progress",
				"vip %q cannot be moved yet: %s is still finding out whether another router of VRRP group %d is active", v.Name, v.Holder, g.RouterID)
		}
	}
	return nil
}

// noTarget says of each node that could have taken a VIP why it cannot.
func noTarget(p state.Placer, name string) error {
	var whys []string
	for _, n := range p.View.Nodes {
		if n.Role != state.Balancer || n.Name == p.View.Placements[name].Node {
			continue
		}
		if err := refuseTarget(p, name, n.Name); err != nil {
			whys = append(whys, err.Error())
		}
	}
	if len(whys) == 0 {
		return errorf(CodeConflict, "`skein node list` shows all", "no other node can take vip %q", name)
	}
	return errorf(CodeConflict, "`skein node list` shows all", "no other node can take vip %q: %s", name, strings.Join(whys, "; "))
}

// awaitTarget waits until the target of a move has applied the log up to index, and until the
// holder sees it fit. A node that has just started needs a second for both, and its successor would
// take the VIP meanwhile.
func (s *Server) awaitTarget(ctx context.Context, holder, target string, index uint64) error {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	report := func(node string) (r NodeReport) {
		if node == s.opts.Self {
			return s.opts.Report()
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = s.ask(ctx, node, "/v1/node", &r) // A node that does not answer has an empty report.
		return r
	}
	unfit := func(p PeerReport) bool { return p.Name == target && p.Alive && !p.Fit }
	for report(target).Raft.AppliedIndex < index || slices.ContainsFunc(report(holder).Peers, unfit) {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return errorf(CodeConflict, "`skein status` says why", "%s cannot take it: it is not ready after %v", target, patience)
		}
	}
	return nil
}

// holds waits until a node answers for a VIP.
func (s *Server) holds(ctx context.Context, node string, m *MovedVIP) error {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		var r NodeReport
		if node == s.opts.Self {
			r = s.opts.Report()
		} else if err := s.ask(ctx, node, "/v1/node", &r); err != nil && ctx.Err() == nil {
			return errorf(CodeConflict, "`skein vip explain "+m.Name+"`", "the move of %s to %s is committed, but %s does not respond: %v", m.Name, node, node, err)
		}
		if slices.ContainsFunc(r.VIPs, func(h HeldVIP) bool { return h.Name == m.Name && h.Epoch == m.Epoch && !h.VRRP.Standby() }) {
			return nil
		}
		if p := s.opts.Views.Get().Placements[m.Name]; p.Epoch.String() != m.Epoch && p.Node != node {
			return errorf(CodeConflict, "`skein vip show "+m.Name+"`", "vip %q has been placed on %s in the meantime", m.Name, p.Node)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return errorf(CodeConflict, "`skein vip explain "+m.Name+"`", "the move of %s to %s is committed, but %s does not hold it after %v",
				m.Name, node, node, moveTimeout)
		}
	}
}

// postNode drains a node or puts it back. The leader moves the addresses.
func (s *Server) postNode(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	var req NodeRequest
	if err := decode(r.Body, &req); err != nil {
		return err
	}
	drain, err := drainOf(req.DrainSeconds)
	if err != nil {
		return err
	}
	v := s.opts.Views.Get()
	n, ok := v.Node(name)
	switch {
	case !ok:
		var names []string
		for _, n := range v.Nodes {
			names = append(names, n.Name)
		}
		return errorf(CodeNotFound, suggest(name, names, "`skein node list` shows all"), "there is no node %q", name)
	case req.State != "drain" && req.State != "enabled":
		return errorf(CodeBadRequest, "use drain or enabled", "unknown node state %q", req.State)
	case req.State == "drain" && n.Role != state.Balancer:
		return errorf(CodeConflict, "it can be stopped at any time, as long as a majority of the voters runs", "%s is a witness and has no traffic to drain", name)
	}
	if _, err := s.propose(r.Context(), state.SetNode{Name: name, Drained: req.State == "drain", Drain: drain, By: s.author(r), At: time.Now()}); err != nil {
		return err
	}
	s.opts.Log.Info("node set", "node", name, "state", req.State, "drain", drain, "by", s.author(r))
	st := s.status(r.Context())
	for _, n := range st.Nodes {
		if n.Name == name {
			return answer(w, NodeDocument{AsOf: st.AsOf, Node: n})
		}
	}
	return errorf(CodeNotFound, "", "node %q has been removed in the meantime", name)
}
