package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net"
	"time"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/internal/watch"
)

// Versions up to 0.5.0 compare nothing on Raft's connections. This file gets their side of the
// comparison from the questions that they answer, and answers theirs.

// releasedWait is how long a connection of Raft waits for that. A leader answers frameEntry only
// after a round of heartbeats, which may need this very connection.
const releasedWait = 100 * time.Millisecond

// compareWithReleased compares the histories with such a node. If that fails or takes long, Raft
// goes on, as it does in those versions. No lineage replaces this log without a comparison.
func (r *reunion) compareWithReleased(node string) membership.Verdict {
	verdicts := make(chan membership.Verdict, 1)
	go func() {
		ctx, cancel := context.WithTimeout(r.c.links.ctx, rpcTimeout)
		defer cancel()
		own, other, err := r.askReleased(ctx, node)
		if err != nil {
			r.noteRefusal(node, err)
			verdicts <- membership.VerdictAgree
			return
		}
		v := r.conclude(own, other, membership.Parcel{})
		verdicts <- v
		mayTakeOver := other.Leads() || len(other.Voters) == 1
		if v == membership.VerdictYield && mayTakeOver && r.yielding.CompareAndSwap(false, true) {
			defer r.yielding.Store(false)
			_, _ = r.c.askOnce(ctx, node, frameYield, nil) // The next connection repeats it.
			watch.Next(ctx, time.After(rejoinPause))       // Older comparisons end meanwhile.
		}
	}()
	select {
	case v := <-verdicts:
		return v
	case <-time.After(releasedWait):
		return membership.VerdictAgree
	}
}

func (r *reunion) askReleased(ctx context.Context, node string) (own, other *membership.Side, err error) {
	c := r.c
	conn, err := c.dial(ctx, node, ALPNForward)
	if err != nil {
		return nil, nil, err
	}
	defer conn.Close()
	own = c.ownSide()
	var p membership.Position
	if err := askJSON(ctx, conn, frameLog, nil, &p); err != nil {
		return nil, nil, err
	}
	var entry entryAnswer
	if err := askJSON(ctx, conn, frameEntry, binary.BigEndian.AppendUint64(nil, own.Mark.Index), &entry); err != nil {
		return nil, nil, err
	}
	other = releasedSide(node, own, p, entry)
	own.PeerMark = c.statusOf(other.Mark)
	if !membership.Diverged(own, other) || !membership.Joinable(own, other) {
		return own, other, nil
	}
	view, err := r.wholeView()
	if err != nil {
		return nil, nil, err
	}
	own.StateSummary = c.summarizeState(view)
	// It reports neither, so its rotations and removals count like other changes.
	other.Rotation, other.Removed = own.Rotation, own.Removed
	return own, other, askJSON(ctx, conn, frameChanges, nil, &other.StateSummary)
}

// releasedSide translates a node's position, and its entry at the mark of own.
func releasedSide(name string, own *membership.Side, p membership.Position, entry entryAnswer) *membership.Side {
	s := &membership.Side{Name: name, LogSummary: membership.LogSummary{
		Lineage: membership.Lineage(p.Term), Mark: membership.LogMark{Index: p.Applied}, Voters: p.Voters,
		Members: max(own.Members, len(p.Voters)),
		Blank:   p.Blank, Withdrawn: p.Withdrawn, CanTakeOver: own.CanTakeOver,
	}}
	s.Generation = p.Generation
	if s.Voters == nil {
		s.Voters = own.Voters // Version 0.4.0 does not report them.
	}
	if entry.Leads {
		s.Leader = name
	}
	switch {
	case entry.Entry == nil, own.Mark.Tag == nil, *entry.Entry == *own.Mark.Tag:
		s.PeerMark = membership.MarkPresent
	case entry.Leads, own.Mark.Index <= p.Applied:
		s.PeerMark = membership.MarkConflicts
	default:
		s.PeerMark = membership.MarkAhead
	}
	return s
}

func askJSON[T any](ctx context.Context, conn net.Conn, kind byte, body []byte, answer *T) error {
	b, err := exchange(ctx, conn, kind, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, answer)
}

// entryAnswer is the answer to frameEntry, on the wire.
type entryAnswer struct {
	Leads bool            // A majority has just confirmed it.
	Entry *membership.Tag // It is nil if a snapshot has the entry, and empty if the log ends before it.
}

// entry answers frameEntry.
func (c *Cluster) entry(body []byte) ([]byte, error) {
	if err := c.running(); err != nil || len(body) != 8 {
		return nil, errors.Join(err, errFrame)
	}
	index := binary.BigEndian.Uint64(body)
	a := entryAnswer{Entry: &membership.Tag{}}
	if _, last, _ := c.store.Extent(); index <= last || last == 0 {
		a.Entry = c.tagAt(index)
	}
	a.Leads = c.verifyLeader() // This comes second, so the entry was there while this node led.
	return json.Marshal(a)
}
