// Package stickylog carries the sticky entries that a node's loops learn into the replicated log.
//
// Traffic never waits for it. What the log does not take goes into the node's backlog, where it is
// found and expires as usual, and from there into the log when that works again.
package stickylog

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/sticky"
)

const (
	// Entries go into the log every batchEvery, or sooner when a full batch waits. Batches of 100
	// carry 300 k entries/s through a three-node log on one disk; single ones 7 k/s. With 10 ms
	// instead of 4, entries learned at 60,000/s on a busy machine are visible elsewhere sooner (p99
	// 36 ms, not 63), because there are fewer syncs to wait for.
	batchEvery   = 10 * time.Millisecond
	batchEntries = 500
	maxInFlight  = 2

	// commitWait is how long a batch may take until this node has applied it. An election fits.
	commitWait = 5 * time.Second
	// clockEvery is the step of the backlog's time, and the pause after a failure to submit it.
	clockEvery = time.Second
)

// Log is the replicated log. A *cluster.Cluster is one.
type Log interface {
	Leadership() *watch.Value[cluster.Leadership]
	Propose(ctx context.Context, cmd []byte) (result []byte, index uint64, err error)
	AppliedIndex() uint64
}

// Pump moves the entries of one node. Its fields are immutable.
type Pump struct {
	Tables  *sticky.Tables
	Cluster Log
	Log     *slog.Logger
}

// Run works until ctx ends.
func (p Pump) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { p.keepTime(ctx) })
	all.Go(func() { p.submitBacklog(ctx) })
	inFlight := make(chan struct{}, maxInFlight)
	for watch.Next(ctx, nil, p.Tables.Ready()) {
		for p.Tables.Pending() > 0 {
			if p.Tables.Pending() < batchEntries && !watch.Next(ctx, time.After(batchEvery)) {
				return
			}
			select {
			case inFlight <- struct{}{}:
			case <-ctx.Done():
				return
			}
			batch, entries := p.Tables.Drain(batchEntries)
			if entries == 0 || p.divert(batch) {
				<-inFlight
				continue
			}
			all.Go(func() { p.send(ctx, batch, func() { <-inFlight }) })
		}
	}
}

// Store takes a batch that the agent from before an upgrade has learned.
func (p Pump) Store(ctx context.Context, batch []byte) {
	if !p.divert(batch) {
		p.send(ctx, batch, func() {})
	}
}

// divert puts a batch into the backlog if it cannot go to the log now. No batch overtakes the
// backlog, whose older entry would hide a newer move.
func (p Pump) divert(batch []byte) bool {
	if p.hasLeader() && p.Tables.Backlog().Len() == 0 {
		return false
	}
	p.Tables.Backlog().Add(batch)
	return true
}

func (p Pump) hasLeader() bool { return p.Cluster.Leadership().Get().Leader != "" }

func (p Pump) send(ctx context.Context, batch []byte, answered func()) {
	if err := p.commit(ctx, batch, answered); err != nil {
		p.Tables.Backlog().Add(batch)
		p.Log.Info("sticky entries cannot be replicated yet; keeping them locally", "why", err)
	}
}

// commit returns when this node has applied the batch. It calls answered when the leader has
// answered. A batch may be committed twice, which changes nothing.
func (p Pump) commit(ctx context.Context, batch []byte, answered func()) error {
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	_, index, err := p.Cluster.Propose(ctx, state.Encode(state.StickyLearn{Batch: batch}))
	answered()
	for pause := time.Millisecond; err == nil && p.Cluster.AppliedIndex() < index; pause += pause / 2 {
		if !watch.Next(ctx, time.After(pause)) {
			return ctx.Err()
		}
	}
	return err
}

func (p Pump) submitBacklog(ctx context.Context) {
	backlog := p.Tables.Backlog()
	var poll watch.Timer
	for {
		_, leaderChanged := p.Cluster.Leadership().Watch()
		for p.hasLeader() {
			batch := backlog.Oldest(sticky.MaxBatch)
			if batch == nil || p.commit(ctx, batch, func() {}) != nil {
				break
			}
			backlog.Remove(batch)
		}
		if !watch.Next(ctx, poll.Again(clockEvery), leaderChanged) {
			return
		}
	}
}

func (p Pump) keepTime(ctx context.Context) {
	var poll watch.Timer
	for last := time.Now(); watch.Next(ctx, poll.Again(clockEvery)); {
		elapsed := time.Since(last).Truncate(time.Millisecond)
		last = last.Add(elapsed)
		p.Tables.Backlog().Elapse(elapsed)
	}
}
