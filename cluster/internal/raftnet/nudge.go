package raftnet

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skeinlb/skein/internal/watch"
)

// Nudger tells followers of a commit at once. On a quiet log, Raft would wait for CommitTimeout
// (cluster/DESIGN.md).
//
// A nudge is an AppendEntries without entries that follows the committed entry. A follower that has
// this entry has all before it, and commits them. Any other refuses the nudge.
type Nudger struct {
	transport *Transport
	self      raft.ServerID

	newest atomic.Pointer[commit]
	wake   chan struct{} // capacity 1

	// Owned by Run.
	peers map[raft.ServerID]*follower
	wg    sync.WaitGroup
}

type commit struct{ index, term uint64 }

// follower is one follower. Its goroutine runs, and owns told and rest, while due is above 0.
type follower struct {
	due  atomic.Int64 // It counts requests, so one that comes as a nudge ends is not lost.
	told *commit
	rest time.Time // after a failure: none before
}

const (
	nudgeAgain = 2 * time.Millisecond // first pause while the entry is in transit; it doubles
	nudgeTries = 8
	nudgeRest  = 100 * time.Millisecond // pause for an unreachable follower
)

// NewNudger returns the Nudger of the node self.
func NewNudger(t *Transport, self raft.ServerID) *Nudger {
	return &Nudger{transport: t, self: self, wake: make(chan struct{}, 1), peers: map[raft.ServerID]*follower{}}
}

// Committed records a committed entry. It never blocks. Several goroutines call it, so an
// older entry can come after a newer one, which then stays.
func (n *Nudger) Committed(index, term uint64) {
	for old := n.newest.Load(); old == nil || old.index < index; old = n.newest.Load() {
		n.newest.CompareAndSwap(old, &commit{index, term})
	}
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// Run sends nudges while this node leads. It returns when ctx and the last nudge have ended.
func (n *Nudger) Run(ctx context.Context) {
	r := n.transport.raft.Load()
	n.transport.nudger.Store(n)
	defer n.wg.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.wake:
		}
		if r.State() != raft.Leader {
			clear(n.peers)
			continue
		}
		f := r.GetConfiguration()
		for id := range n.peers {
			if !slices.ContainsFunc(f.Configuration().Servers, func(s raft.Server) bool { return s.ID == id }) {
				delete(n.peers, id)
				n.wg.Go(func() { n.flush(ctx, id) })
			}
		}
		for _, s := range f.Configuration().Servers {
			if s.ID == n.self {
				continue
			}
			p := n.peers[s.ID]
			if p == nil {
				p = &follower{}
				n.peers[s.ID] = p
			}
			if p.due.Add(1) == 1 {
				n.wg.Go(func() {
					for due := p.due.Load(); due > 0; due = p.due.Add(-due) {
						n.nudge(ctx, s, p)
					}
				})
			}
		}
	}
}

// nudge tells one follower the newest commit, until there is no newer one.
func (n *Nudger) nudge(ctx context.Context, to raft.Server, p *follower) {
	if time.Now().Before(p.rest) {
		return
	}
	r := n.transport.raft.Load()
	for tries := 0; tries < nudgeTries && ctx.Err() == nil; {
		now := n.newest.Load()
		term := r.CurrentTerm()
		if now == p.told || now.term != term || r.State() != raft.Leader {
			return // Entries of this term also commit those of older ones.
		}
		if r.LastIndex() > now.index {
			return // Newer entries carry the commit index.
		}
		req := raft.AppendEntriesRequest{
			RPCHeader: n.header(),
			Term:      term, PrevLogEntry: now.index, PrevLogTerm: now.term, LeaderCommitIndex: now.index,
		}
		var resp raft.AppendEntriesResponse
		err := hedged(n.transport, to.ID, heartbeatHedgeDelay, func(resp *raft.AppendEntriesResponse) error {
			return n.transport.NetworkTransport.AppendEntries(to.ID, to.Address, &req, resp)
		}, &resp)
		if err != nil {
			p.rest = time.Now().Add(nudgeRest)
			return
		}
		if resp.Success {
			p.told, tries = now, 0
			continue
		}
		tries++
		select {
		case <-time.After(nudgeAgain << (tries - 1)):
		case <-ctx.Done():
		}
	}
	n.transport.commitUnknown.Store(true)
}

// catchUp follows each answered heartbeat. It nudges for an entry that no command has reported,
// such as the first one of a term, and repeats the last nudge if a follower may have missed it.
func (n *Nudger) catchUp() {
	t, newest := n.transport, n.newest.Load()
	if index := t.raft.Load().CommitIndex(); newest == nil || newest.index < index {
		var entry raft.Log
		if t.config.Entries.GetLog(index, &entry) == nil {
			n.Committed(index, entry.Term)
		}
	} else if t.commitUnknown.Swap(false) {
		n.newest.CompareAndSwap(newest, new(*newest)) // No follower was told of the copy.
		n.Committed(newest.index, newest.term)
	}
}

func (n *Nudger) header() raft.RPCHeader {
	addr := n.transport.EncodePeer(n.self, n.transport.LocalAddr())
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.self), Addr: addr}
}

// maxFlush bounds the entries for a removed follower. One that lacks more learns of its removal
// when its next connection is refused.
const maxFlush = 256

// flush sends the last committed entries to a follower that Raft has dropped, so that it applies its
// own removal. Raft omits its final message if another one is in transit.
func (n *Nudger) flush(ctx context.Context, id raft.ServerID) {
	t, newest := n.transport, *n.newest.Load()
	from := newest.index
	for try := 0; try < nudgeTries && t.leads(newest.term) && newest.index-from <= maxFlush; try++ {
		entries := make([]*raft.Log, newest.index-from+1)
		for i := range entries {
			entries[i] = new(raft.Log)
			if t.config.Entries.GetLog(from+uint64(i), entries[i]) != nil {
				return
			}
		}
		request := raft.AppendEntriesRequest{
			RPCHeader: n.header(), Term: newest.term, LeaderCommitIndex: newest.index,
			PrevLogEntry: from, PrevLogTerm: entries[0].Term, Entries: entries[1:],
		}
		var response raft.AppendEntriesResponse
		switch err := t.NetworkTransport.AppendEntries(id, "", &request, &response); {
		case err != nil: // It gets no new connection, and the pooled ones may be busy.
			watch.Next(ctx, time.After(nudgeAgain<<try))
		case response.Success:
			return
		default:
			from = min(from, response.LastLog)
		}
	}
}
