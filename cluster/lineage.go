package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skeinlb/skein/state"
)

// A lineage is a history of the log. A takeover begins one with a term and an index far above all
// that the former one can reach. So Raft itself replaces a returning node's log by a snapshot, and a
// term tells its lineage. Two rules are added:
//
//  1. Requests of an older lineage are refused.
//  2. A node that has seen a term of a newer lineage neither votes nor stands until it has that
//     lineage's log. Otherwise the old voters could elect one of their own in a newer term.

const (
	// lineageSpan is the number of terms of a lineage. Its indexes may run beyond that.
	lineageSpan = 1_000_000_000
	// lineageRound has a lineage for each member, so that two takeovers from one log differ.
	lineageRound = 100 * lineageSpan
)

var (
	errOlderLineage = errors.New("the cluster was taken over after the sender's last entry")
	errOvertaken    = errors.New("the cluster was taken over, and this node does not have the new log yet")
)

func lineage(term uint64) uint64 { return term / lineageSpan }

// nextLineage returns the first term and index of a takeover by a node. Of two from the same log,
// the first name wins. At least a third of a round is left to the former lineage.
func nextLineage(last uint64, v *state.View, node string) uint64 {
	place := slices.IndexFunc(v.Nodes, func(n state.Node) bool { return n.Name == node })
	round := (last+lineageRound/3)/lineageRound + 1
	return round*lineageRound + uint64(len(v.Nodes)-1-place)*lineageSpan
}

// checkLineage applies rule 1.
func (c *Cluster) checkLineage(request any) error {
	var term uint64
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		term = r.Term
	case *raft.InstallSnapshotRequest:
		term = r.Term
	case *raft.RequestVoteRequest:
		term = r.Term
	case *raft.RequestPreVoteRequest:
		term = r.Term
	}
	if term != 0 && lineage(term) < lineage(c.raft.CurrentTerm()) {
		return errOlderLineage
	}
	return nil
}

// lineageStart is the first term of the lineage of this node's state.
func (c *Cluster) lineageStart() uint64 {
	if all := c.view().Takeovers; len(all) > 0 {
		return all[len(all)-1].Index
	}
	return 0
}

// lacksLineage reports whether rule 2 holds for a term.
func (c *Cluster) lacksLineage(term uint64) bool { return lineage(term) > lineage(c.lineageStart()) }

func (c *Cluster) overtaken() bool { return c.lacksLineage(c.raft.CurrentTerm()) }

// resumeLineage raises the stored term after a crash between a lineage's snapshot and the next write.
func (c *Cluster) resumeLineage() error {
	if term, _ := c.store.GetUint64(keyTerm); term < c.lineageStart() {
		return c.store.SetUint64(keyTerm, c.lineageStart())
	}
	return nil
}

// carefulSnapshots keeps a leader's snapshot from silently replacing what only this node has.
type carefulSnapshots struct {
	raft.SnapshotStore
	c *Cluster
}

func (s carefulSnapshots) Create(version raft.SnapshotVersion, index, term uint64, voters raft.Configuration, votersIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.c.beforeSnapshot(index, term); err != nil {
		return nil, err
	}
	return s.SnapshotStore.Create(version, index, term, voters, votersIndex, t)
}

func (c *Cluster) beforeSnapshot(index, term uint64) error {
	if c.running() != nil {
		return nil
	}
	_, id := c.raft.LeaderWithID()
	switch leader, applied := string(id), c.fsm.applied.Load(); {
	case leader == c.name:
	case c.lacksLineage(term):
		return c.saveLost(leader)
	case index < applied && len(c.voters()) == 1:
		if p := c.positionOf(context.Background(), leader, rpcTimeout); p != nil && p.Index < applied {
			c.diverged(leader, fmt.Errorf("%w: the log of the leader, %s, ends before entry %d", ErrForked, leader, applied))
			return ErrForked
		}
	}
	return nil
}

// changes is the answer to frameChanges, on the wire.
type changes struct {
	History   []state.Past
	Takeovers []state.Takeover
}

// saveLost has this node's state saved if it has changes that a leader of a newer lineage lacks.
func (c *Cluster) saveLost(leader string) error {
	if !c.view().Founded() || c.opt.SaveLost == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), rpcTimeout)
	defer cancel()
	var theirs changes
	b, err := c.askOnce(ctx, leader, frameChanges, nil)
	if err == nil {
		err = json.Unmarshal(b, &theirs)
	}
	if err != nil {
		return fmt.Errorf("ask %s which changes it has: %w", leader, err)
	}
	if lost := c.view().ChangesLostTo(theirs.History, theirs.Takeovers); len(lost) > 0 {
		return c.opt.SaveLost(leader, lost)
	}
	return nil
}

// fork is a leader whose log differs from what this node has applied.
type fork struct {
	leader string
	err    error
}

// diverged takes this node out of the log, unless settleForks can mend the difference.
func (c *Cluster) diverged(leader string, err error) {
	if len(c.voters()) > 1 {
		c.outdated.Set(err)
		return
	}
	select {
	case c.forks <- fork{leader, err}:
	default:
	}
}

// settleForks mends the log after the only voter was restored from an old copy of its disk. There
// are two histories then, and both nodes run. The one with the later change by an operator takes
// the cluster over, and the other one saves what it loses.
func (c *Cluster) settleForks(ctx context.Context) {
	for {
		select {
		case f := <-c.forks:
			if err := c.settle(ctx, f.leader); err != nil && ctx.Err() == nil {
				c.log.Warn("the logs cannot be joined", "peer", f.leader, "err", err)
				c.outdated.Set(f.err)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (c *Cluster) settle(ctx context.Context, peer string) error {
	other := c.positionOf(ctx, peer, rpcTimeout)
	own, err := c.position()
	switch {
	case err != nil, other == nil, lineage(own.CurrentTerm) != lineage(other.Term):
		return nil // It is settled, or the peer's next message shows the difference again.
	case len(other.Voters) != 1:
		return errors.New("it is not the only voter")
	case other.Changed.After(own.Changed):
		ctx, cancel := context.WithTimeout(ctx, answerWait)
		defer cancel()
		_, err := c.askOnce(ctx, peer, frameYield, nil)
		if errors.Is(err, state.ErrTooEarly) {
			return err
		}
		return nil
	}
	return c.prevail(ctx, peer)
}

// prevail takes the cluster over from a running peer with another history.
func (c *Cluster) prevail(ctx context.Context, peer string) error {
	if !c.takingOver.TryLock() {
		return nil
	}
	defer c.takingOver.Unlock()
	var present []string // No operator has declared a node off.
	for _, n := range c.view().Nodes {
		present = append(present, n.Name)
	}
	why := "its log and that of " + peer + " differed, because a disk was restored from an old copy"
	return c.beginHistory(ctx, present, state.Annotation{By: "node " + c.name, Why: why})
}

// lastChanged returns the time of the latest change in the history of v.
func lastChanged(v *state.View) (last time.Time) {
	for _, p := range v.History {
		if p.At.After(last) {
			last = p.At
		}
	}
	return last
}
