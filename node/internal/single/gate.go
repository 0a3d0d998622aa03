package single

import (
	"cmp"
	"context"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// gate is the state of one backend on this node. A successor inherits the exported fields.
type gate struct {
	Backend string
	Known   state.Epoch  // This is the newest choice that this node has heard of.
	Choice  state.Choice // This is that choice, unless a node has reported only its epoch.
	Open    state.Choice // New clients go to this server. Without one the gate is closed.
	Fenced  bool         // No connection is open but those of Open.
	Until   time.Time    // The lease ends then.

	learned time.Time // Known has had its value since then.
	wellAt  time.Time // The gate was open to a healthy server then, or was made.
	stored  bool      // The last process had it in its file.
	overdue bool      // The engine may have fenced it by itself.
	problem error     // The last fence has failed with it.
}

func (g *gate) open() bool { return g.Open.Server != "" }

func newGate(backend string) *gate {
	return &gate{Backend: backend, learned: time.Now(), wellAt: time.Now()}
}

// learn takes a choice from the log, the file or another node. All of them have only committed
// ones.
func (g *gate) learn(epoch state.Epoch, c state.Choice) {
	if epoch.Compare(g.Known) > 0 {
		g.Known, g.Choice = epoch, state.Choice{}
	}
	if c.Epoch == g.Known && !g.Choice.Settled {
		g.Choice = c
	}
}

// whyClose returns why an open gate has to close, or "". It may skip choices if the newest has its
// server again: none of them can have been settled while the gate was open.
func (g *gate) whyClose(leased bool) string {
	switch {
	case g.Choice.Retired:
		return "the backend was removed"
	case g.Open.Address != g.Choice.Address:
		return "another server is chosen"
	case !leased || g.overdue:
		return "no quorum"
	}
	return ""
}

// operate closes g if it is outdated or has no lease, and opens it if the choice is settled.
func (s *Switch) operate(ctx context.Context, g *gate, c cluster) {
	if until := c.leaseUntil(g.Backend); until.After(g.Until) {
		g.Until = until
	}
	if balancesOtherwise(s.opts.Plane.Served().Get(), g.Backend) {
		// Such a plan opens connections to any server, also after a fence.
		if g.open() {
			s.opts.Plane.Choose(g.Backend, "", "")
		}
		g.Open, g.Fenced, g.overdue = state.Choice{}, false, false
		return
	}
	leased := func() bool { return c.needsNoLease() || time.Now().Before(g.Until) }
	if why := g.whyClose(leased()); g.open() && why != "" {
		s.opts.Log.Warn("backend closed", "backend", g.Backend, "server", g.Open.Server, "why", why)
		g.Open, g.Fenced, g.overdue = state.Choice{}, false, false
	}
	if !g.Fenced {
		g.problem = s.fence(ctx, g.Backend)
		g.Fenced = g.problem == nil
	}
	renamed := g.open() && g.Open.Epoch != g.Known
	ready := !g.open() && g.Fenced && g.Choice.InUse()
	if renamed || ready && leased() && s.isCurrent(g, c) {
		g.Open = g.Choice
		s.setDeadline(c.needsNoLease())
		s.opts.Plane.Choose(g.Backend, g.Open.Server, g.Open.Address)
		s.opts.Log.Info("backend open", "backend", g.Backend, "server", g.Open.Server, "epoch", g.Known.String())
	}
}

// isCurrent reports whether no other server can have been settled after the choice of g while this
// node was off. It has heard the leader, or it is a keeper, whose file has every such choice.
//
// Only an operator's takeover passes over a keeper or a sole voter. So these first give the other
// nodes time to report one.
func (s *Switch) isCurrent(g *gate, c cluster) bool {
	if !c.needsNoLease() {
		return s.synced
	}
	listened := len(c.reports) == len(c.members)-1 || time.Since(s.listening) >= lease
	return (s.synced || c.keeps && g.stored) && listened && !c.hearsOfNewer()
}

// setDeadline has the engine fence by itself shortly after the first lease ends. A step does that
// earlier, unless the process is stopped: its event loops may then continue first.
func (s *Switch) setDeadline(needsNoLease bool) {
	var at time.Time
	for _, g := range s.gates {
		if end := g.Until.Add(margin / 2); g.open() && !needsNoLease && (at.IsZero() || end.Before(at)) {
			at = end
		}
	}
	before := s.deadline
	if at.Equal(before) {
		return
	}
	s.deadline = at
	s.opts.Plane.FenceAt(at)
	if !before.IsZero() && !time.Now().Before(before) {
		for _, g := range s.gates {
			g.overdue = g.open()
		}
	}
}

// fence closes all connections of a backend on this host.
func (s *Switch) fence(ctx context.Context, backend string) error {
	err := s.opts.Plane.Fence(backend)
	if s.opts.FenceFormers != nil {
		err = cmp.Or(err, s.opts.FenceFormers(ctx, backend))
	}
	return err
}

func balancesOtherwise(c *config.Config, backend string) bool {
	b := backendOf(c, backend)
	return b != nil && b.Balance != config.Single
}

func backendOf(c *config.Config, name string) *config.Backend {
	if c == nil {
		return nil
	}
	return c.Backend(name)
}
