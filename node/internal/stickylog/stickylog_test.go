package stickylog

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state/sticky"
)

var shop = sticky.Spec{ID: sticky.ID("shop"), Name: "shop", TTL: 10 * time.Minute, Size: 100_000}

// pair is a log that applies batches to two nodes. The first runs a Pump.
type pair struct {
	t           *testing.T
	own, peer   *sticky.Tables
	leadership  watch.Value[cluster.Leadership]
	hangs, lags atomic.Bool // The disk of the leader hangs, or that of this node.
	applying    sync.Mutex
}

func startPair(t *testing.T) *pair {
	p := &pair{t: t, own: sticky.New(), peer: sticky.New()}
	for _, tables := range []*sticky.Tables{p.own, p.peer} {
		p.must(tables.Configure([]sticky.Spec{shop}))
	}
	p.repair()
	go Pump{Tables: p.own, Cluster: p, Log: slog.New(slog.DiscardHandler)}.Run(t.Context())
	return p
}

func (p *pair) must(err error) {
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *pair) repair() {
	p.hangs.Store(false)
	p.lags.Store(false)
	p.own.Advance(p.own.LogTime() + 1)
	p.leadership.Set(cluster.Leadership{Leader: "lb1"})
}

func (p *pair) Leadership() *watch.Value[cluster.Leadership] { return &p.leadership }
func (p *pair) AppliedIndex() uint64                         { return 0 }

func (p *pair) Propose(ctx context.Context, cmd []byte) ([]byte, uint64, error) {
	if p.hangs.Load() {
		<-ctx.Done()
		return nil, 0, ctx.Err()
	}
	if p.lags.Load() {
		return nil, 1, nil
	}
	p.applying.Lock()
	defer p.applying.Unlock()
	_, _ = p.peer.Apply(cmd[1:], 0)
	_, err := p.own.Apply(cmd[1:], p.own.LogTime())
	return nil, 0, err
}

func key(visitor int) (k sticky.Key) {
	binary.BigEndian.PutUint64(k[:], uint64(visitor))
	return k
}

// learn sends the visitors from first up to end to a server, a thousand a second.
func (p *pair) learn(first, end int, server uint64) {
	for visitor := first; visitor < end; visitor++ {
		p.own.Learn(shop.ID, key(visitor), server, shop.TTL)
		if visitor%1000 == 0 {
			time.Sleep(time.Second)
		}
	}
	time.Sleep(2 * commitWait)
}

func (p *pair) want(tables *sticky.Tables, first, end int, server uint64) {
	p.t.Helper()
	for visitor := first; visitor < end; visitor++ {
		if got, _ := tables.Lookup(shop.ID, key(visitor)); got != server {
			p.t.Fatalf("visitor %d has server %d, want %d", visitor, got, server)
		}
	}
}

// More visitors come than the rings hold. Entries are learned, moved, refreshed and expire, and the
// other node gets the living ones when the log works again.
func TestEntriesLiveWithoutCommits(t *testing.T) {
	for name, fail := range map[string]func(*pair){
		"no leader":               func(p *pair) { p.leadership.Set(cluster.Leadership{}) },
		"the leader's disk hangs": func(p *pair) { p.hangs.Store(true) },
		"this node's disk hangs":  func(p *pair) { p.lags.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := startPair(t)
				p.learn(0, 30, 1)
				p.want(p.peer, 0, 30, 1)
				fail(p)
				p.learn(20, 80_000, 2)
				p.want(p.own, 20, 80_000, 2)
				for range 4 {
					time.Sleep(shop.TTL / 3)
					p.want(p.own, 10, 20, 1)
					p.want(p.own, 20, 40, 2)
				}
				p.want(p.own, 0, 10, 0)
				p.want(p.own, 40, 80_000, 0)

				p.repair()
				time.Sleep(2 * commitWait)
				p.want(p.peer, 20, 40, 2)
				p.want(p.peer, 40, 80_000, 0)
				if pending := p.own.Stats()[0].Pending; pending != 0 {
					t.Errorf("%d entries are still pending", pending)
				}
			})
		})
	}
}

// The backlog has the table's size, is in no snapshot, and outlasts the snapshot of a takeover.
func TestBacklogIsBoundedAndApartFromTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPair(t)
		p.leadership.Set(cluster.Leadership{})
		p.learn(0, shop.Size+5000, 1)
		var snapshot bytes.Buffer
		frozen := p.own.Freeze()
		p.must(frozen.Write(&snapshot))
		frozen.Release()
		loaded, err := p.own.Load(&snapshot)
		p.must(err)
		p.own.Adopt(loaded, 0)
		if s := p.own.Stats()[0]; s.Entries != 0 || s.Pending != shop.Size {
			t.Errorf("%d committed and %d pending, want 0 and %d", s.Entries, s.Pending, shop.Size)
		}
		p.want(p.own, 0, 4000, 0)
		p.want(p.own, 6000, shop.Size+5000, 1)
	})
}
