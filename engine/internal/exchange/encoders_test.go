package exchange

import (
	"testing"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/loop"
)

func TestTheEncodersOfAPeakAreFreedAndThenNoTimerRuns(t *testing.T) {
	l, err := loop.New(loop.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Run()
	defer l.Stop()
	g := &Group{Loop: l}
	g.Init(nil)
	var lent []*coding.Encoder
	for range 12 {
		lent = append(lent, g.encoders.Get(coding.Gzip))
	}
	for _, e := range lent {
		g.putEncoder(e)
	}
	expiries := 0
	for ; g.shrinkTimer.Set() && expiries < 5; expiries++ {
		l.StopTimer(&g.shrinkTimer)
		g.shrinkTimer.Owner.Expired()
	}
	if expiries != 2 || g.encoders.HasSurplus() {
		t.Errorf("the timer has expired %d times, and a surplus is left: %v", expiries, g.encoders.HasSurplus())
	}
}

func TestOnlyABodyThatHasWaitedForAPeerGivesUpItsPlace(t *testing.T) {
	l, err := loop.New(loop.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Run()
	defer l.Stop()
	for _, c := range []struct {
		name                  string
		idle                  int64
		held, queued, givesUp bool
	}{
		{name: "waits for a peer", idle: 1, givesUp: true},
		{name: "has begun in this iteration"},
		{name: "holds a piece", idle: 1, held: true},
		{name: "waits for its turn", idle: 1, queued: true},
	} {
		g := &Group{Loop: l}
		g.Bounds.Encoders = 1
		x := &Exchange{g: g}
		first, second := &compressor{x: x, coding: coding.Gzip}, &compressor{x: x}
		first.admit()
		first.used, first.held, first.queued = first.used-c.idle, c.held, c.queued
		if admitted := second.admit(); admitted != c.givesUp || first.admitted == c.givesUp {
			t.Errorf("a body that %s has its place: %v; the next one has it: %v",
				c.name, first.admitted, admitted)
		}
	}
}
