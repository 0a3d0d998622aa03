package budget

import (
	"testing"
	"time"
)

func TestWindowsGrowOnlyWithinTheBudget(t *testing.T) {
	w := &world{base: 10 << 20}
	g := govern(w)
	g.step(time.Now())
	accounts, total := make([]Account, 50), 0
	for i := range accounts {
		a := &accounts[i]
		a.State = g.State
		a.Take(a.Room())
		a.Take(a.Room())
		total += a.Held()
	}
	if first := accounts[0].Held(); first != 25<<20/2 || total > 25<<20 {
		t.Errorf("the first connection has %d bytes, and all have %d; want an eighth and a quarter of 100 MiB", first, total)
	}
	for i := range accounts {
		accounts[i].Return(1 << 30)
	}
	for _, c := range []struct{ used, room int64 }{{10 << 20, 25 << 20 / 2}, {50 << 20, 9 << 20}, {56 << 20, 0}} {
		w.base = c.used
		g.step(time.Now())
		if got := accounts[0].Room(); int64(got) != c.room {
			t.Errorf("with %d MiB in use: room for %d bytes, want %d", c.used>>20, got, c.room)
		}
	}
}
