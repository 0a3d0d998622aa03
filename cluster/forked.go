package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file is about hosts whose disks were put back from copies of different moments. Raft takes what a majority has for all that was agreed on; a
// majority of old disks knows of nothing newer, and would have the one that does forget it.

// ErrForked says that the cluster goes on without entries that this node knows to have been agreed on.
var ErrForked = errors.New("the other nodes continue with older data than this node has")

// surveyWait is how long a node that starts waits for the answers of the others.
const surveyWait = 300 * time.Millisecond

// forked leaves the log when a leader's entries would replace what this node has applied, and so knows to have been agreed on. That cannot be, unless
// a majority has lost it.
func (c *Cluster) forked(args *raft.AppendEntriesRequest) bool {
	applied := c.fsm.applied.Load()
	for _, e := range args.Entries {
		if e.Index > applied || args.Term < c.raft.CurrentTerm() { // one that leads no more may well lack it
			return false
		}
		var own raft.Log
		if c.store.GetLog(e.Index, &own) == nil && entryTag(&own) != entryTag(e) {
			leader := string(args.ID)
			c.diverged(leader, fmt.Errorf("%w: the leader, %s, has a different entry %d, and this node has applied entries up to %d", ErrForked, leader, e.Index, applied))
			return true
		}
	}
	return false
}

// tag tells entries at one index apart. Terms alone do not: disks that were put back elect in terms that there have been.
type tag struct {
	Term uint64
	At   int64 // when its leader made it, in ns
	Sum  uint32
}

func entryTag(l *raft.Log) tag {
	t := tag{Term: l.Term, Sum: crc32.Update(crc32.Checksum([]byte{byte(l.Type)}, crcTable), crcTable, l.Data)}
	if !l.AppendedAt.IsZero() {
		t.At = l.AppendedAt.UnixNano()
	}
	return t
}

// landmark is the newest entry that a node had applied when it started: whoever leads must have the same.
type landmark struct {
	index uint64 // 0: none, or it is in a snapshot
	tag   tag
}

func (c *Cluster) takeMark() landmark {
	index := c.fsm.applied.Load()
	var l raft.Log
	if index == 0 || c.store.GetLog(index, &l) != nil {
		return landmark{}
	}
	return landmark{index, entryTag(&l)}
}

// compare asks each new leader for the entry of the mark. A leader has it, or has long made a snapshot of it.
func (c *Cluster) compare(ctx context.Context, mark landmark) {
	for ctx.Err() == nil {
		l, next := c.leadership.Watch()
		if l.Leader == "" && len(c.voters()) == 1 { // The only voter may return with an older disk.
			mark = c.takeMark()
		}
		if mark.index > 0 && l.Leader != "" && !l.Self && c.outdated.Get() == nil && !c.same(ctx, l.Leader, mark) {
			select { // it could not be asked
			case <-time.After(time.Second):
				continue
			case <-next:
				continue
			case <-ctx.Done():
				return
			}
		}
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}

// survey compares the mark with what a leader has, before this node takes part: its terms may be of a time that the others do not remember, and
// would depose whoever leads them.
func (c *Cluster) survey(ctx context.Context, mark landmark) {
	if mark.index == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	var all sync.WaitGroup
	for _, s := range c.voters() {
		if name := string(s.ID); name != c.name {
			all.Go(func() { c.same(ctx, name, mark) })
		}
	}
	all.Wait()
}

// same compares the mark with what the leader has there, and reports whether that is done.
func (c *Cluster) same(ctx context.Context, leader string, mark landmark) bool {
	ctx, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	b, err := c.askOnce(ctx, leader, frameEntry, binary.BigEndian.AppendUint64(nil, mark.index))
	if errors.Is(err, ErrUnknownQuestion) {
		return true // it is of an older version
	}
	var a entryAnswer
	if err != nil || json.Unmarshal(b, &a) != nil || !a.Leads {
		return false // one that leads no more may well lack it
	}
	if a.Entry != nil && *a.Entry != mark.tag {
		c.diverged(leader, fmt.Errorf("%w: the leader, %s, has a different entry %d", ErrForked, leader, mark.index))
	}
	return true
}

// entryAnswer is the answer to frameEntry, on the wire.
type entryAnswer struct {
	Leads bool // a majority has just said so
	Entry *tag // nil: a snapshot has it; empty: its log has not come that far
}

// entry answers what this node has at an index.
func (c *Cluster) entry(body []byte) ([]byte, error) {
	if err := c.running(); err != nil || len(body) != 8 {
		return nil, errors.Join(err, errFrame)
	}
	index := binary.BigEndian.Uint64(body)
	first, last, _ := c.store.extent()
	var a entryAnswer
	var l raft.Log
	switch {
	case index < first || last == 0:
	case index > last:
		a.Entry = &tag{}
	default:
		if err := c.store.GetLog(index, &l); err != nil {
			return nil, err
		}
		t := entryTag(&l)
		a.Entry = &t
	}
	// Raft never answers a question that still waits behind a write when it is shut down.
	prompt := c.disk.stalled(time.Now()) < roundLook
	if now := c.leadership.Get(); now.Self && now.Barrier && prompt && c.asked.begin() { // after the entry was read: it was there while this node led
		verified := make(chan error, 1)
		go func() { defer c.asked.end(); verified <- c.raft.VerifyLeader().Error() }()
		select {
		case err := <-verified:
			a.Leads = err == nil
		case <-c.ended:
		}
	}
	return json.Marshal(a)
}
