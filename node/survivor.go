package node

import (
	"context"
	"errors"
	"path/filepath"
	"sync"

	"github.com/skeinlb/skein/admin/backup"
	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/node/internal/lost"
	"github.com/skeinlb/skein/node/internal/provisional"
	"github.com/skeinlb/skein/state"
)

// survivor is what a node needs to go on without the others, and to return after they have done so.
type survivor struct {
	n       *Node
	overlay *provisional.Overlay
	lost    *lost.Archive
}

func (s *survivor) open(n *Node) {
	views := n.machine.Views()
	s.n, s.lost = n, &lost.Archive{Dir: filepath.Join(n.conf.DataDir, "lost-changes"), Views: views}
	s.overlay = provisional.New(provisional.Options{
		Log: n.log, File: filepath.Join(ClusterDir(n.conf), "provisional.json"), Views: views,
		Leadership: n.cluster.Leadership(), Propose: n.Propose, TakeBack: n.undoCommand, Harm: s.harm,
		NextTicketKey: n.nextTicketKey, TicketLife: dataplane.TicketLife, Seal: sealer{n.cluster},
	})
}

// run has the data plane and ACME follow the log with the provisional changes. These include
// the host's files.
func (s *survivor) run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	s.overlay.Start()
	s.n.local.files.Restore()
	all.Go(func() { s.n.local.files.Run(ctx) })
	all.Go(func() { s.overlay.Run(ctx) })
	all.Go(func() { s.lost.Run(ctx) })
	all.Go(func() { s.n.coupleOrders(ctx) })
	all.Go(func() { s.n.upgrade.CloseIdleOnChange(ctx, s.overlay.Views()) })
	s.n.plane.Follow(ctx, s.overlay.Views(), sealer{s.n.cluster})
}

// harm returns the errors that the watched revision of v has caused, or "".
func (s *survivor) harm(ctx context.Context, v *state.View) string {
	if server := s.n.server.Load(); server != nil {
		if w := server.Watch(ctx); w.Revision == v.Revision.Number && w.Verdict == document.WatchBad {
			return w.Summary
		}
	}
	return ""
}

// holders returns the node that holds each VIP, as far as the guard knows.
func (s *survivor) holders() map[string]string {
	holders, guard := map[string]string{}, s.n.guard.State().Get()
	for node, p := range guard.Peers {
		for _, name := range p.Held {
			if p.Alive {
				holders[name] = node
			}
		}
	}
	for name := range guard.Held {
		holders[name] = s.n.conf.Name
	}
	return holders
}

// runs reports whether the guard hears that a node's agent could still make changes. Its signed
// messages on the segment also report its disk, which heartbeats do not.
func (s *survivor) runs(node string) bool {
	guard := s.n.guard.State().Get()
	if peer := guard.Peers[node]; guard.Connected && peer.OnSegment {
		return peer.CanWrite
	}
	return guard.Connected && s.n.failover.Heard(node)
}

func (s *survivor) saveLost(leader string, v *state.View, changes []state.Past) error {
	n := s.n
	n.log.Error("a cluster takeover discarded changes made on this node; a copy was saved", "by", leader, "changes", len(changes), "in", s.lost.Dir)
	return s.lost.Save(leader, v, changes, func(dir string) error {
		b, err := api.BackupOf(v, n.conf.Name, n.opts.Version, sealer{n.cluster}.Open)
		if err == nil {
			_, err = backup.Keep(dir, b)
		}
		return err
	})
}

// takeOverPair comes before an operator's change, which reports the lack of a leader if this fails.
func (s *survivor) takeOverPair(ctx context.Context) {
	if err := s.n.cluster.TakeOverPair(ctx); err != nil {
		s.n.log.Info("no automatic takeover", "why", err)
	}
}

func (s *survivor) takeOver(ctx context.Context) (absent []string, err error) {
	absent, err = s.n.cluster.TakeOver(ctx, annotationOf(ctx))
	hint := ""
	switch {
	case errors.Is(err, cluster.ErrNotLost):
		hint = "`skein status` shows what keeps the running nodes from accepting changes, if anything does"
	case errors.Is(err, cluster.ErrNotNewest):
		hint = "run it on the live node with the most recent state"
	case errors.Is(err, state.ErrTooEarly):
		hint = "the upgrade to 0.5.0 is not finished. Start the other nodes, or stop the agent here and run `skein cluster recover`"
	default:
		return absent, apiError(err)
	}
	return nil, &document.Error{Code: document.CodeConflict, Message: "no takeover: " + err.Error(), Hint: hint}
}
