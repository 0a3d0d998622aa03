package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/vip"
)

// lateGuard keeps what would be sent to a guard. Its callers are held up, as goroutines of a busy host are.
type lateGuard struct {
	stillGuard
	fitLate, setupLate time.Duration

	fit  atomic.Bool
	vips atomic.Int64
}

func (g *lateGuard) SetFit(ok bool, _ string) { time.Sleep(g.fitLate); g.fit.Store(ok) }
func (g *lateGuard) Close()                   {}

func (g *lateGuard) Update(s vip.Setup) error {
	time.Sleep(g.setupLate)
	g.vips.Store(int64(len(s.VIPs)))
	return nil
}

// running opens a node and runs it until stop is called.
func running(t *testing.T, o Options) (n *Node, stop func()) {
	t.Helper()
	o.Log = slog.New(slog.DiscardHandler)
	n, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx, 0) }()
	return n, func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// A successor that went to the guard as soon as its configuration ran could still have "no configuration is in force yet" to tell: the guard
// then released the addresses in the middle of an upgrade.
func TestASuccessorGoesToTheGuardWithTheNewestThatItKnows(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	first, _, stop := holding(t)
	_, err := first.plane.Running().Wait(ctx, func(r api.Running) bool { return r.Revision == 1 })
	applied := first.cluster.AppliedIndex()
	if stop(); err != nil {
		t.Fatal(err)
	}

	for _, g := range []*lateGuard{{fitLate: 200 * time.Millisecond}, {setupLate: 200 * time.Millisecond}} {
		ours, theirs, err := pair()
		if err != nil {
			t.Fatal(err)
		}
		conn, err := connOf(theirs)
		if err != nil {
			t.Fatal(err)
		}
		n, stop := running(t, Options{Config: first.conf, Guard: g, Inherited: &Inheritance{conn: conn, take: take{Loops: 1, Applied: applied}}})
		select {
		case <-n.follow:
			if !g.fit.Load() || g.vips.Load() != 1 {
				t.Errorf("the guard would hear: fit %v, %d vips; want fit, 1", g.fit.Load(), g.vips.Load())
			}
		case <-ctx.Done():
			t.Error("it never goes to the guard")
		}
		g.state.Set(vip.State{Connected: true})
		ours.Close()
		stop()
	}
}
