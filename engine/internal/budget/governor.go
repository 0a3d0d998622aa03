package budget

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

// Process is what a Governor measures and limits.
type Process interface {
	// Budget returns the bytes that the process may use now.
	Budget() int64
	// Use returns the bytes in use, and how many of them are known not to be garbage.
	Use() (used, live int64)
	// Limit has garbage collected before the process uses more than so many bytes.
	Limit(bytes int64)
	// Collect collects garbage now.
	Collect()
}

// Engine is what holds memory for clients.
type Engine interface {
	// Holders lists all connections.
	Holders() []Holder
	// Shed closes connections.
	Shed([]Holder)
	// Trim frees what is kept for later connections.
	Trim()
	// Clients returns the number of connections.
	Clients() int64
	// Bound limits the cache and the TLS handshakes to these bytes. It returns what the cache uses.
	Bound(cache, handshakes int64) (cached int64)
	// BoundCompressed limits the store of compressed bodies, and returns what it uses.
	BoundCompressed(bytes int64) int64
}

// Status describes the budget and its use.
type Status struct {
	Budget, Used int64
	Level        Level
	Refused      uint64
	Short        time.Time // At this time the level was Full or higher for the last time.
}

// Governor sets the State by the measurements of a process.
type Governor struct {
	State   *State
	Process Process
	Engine  Engine
	Log     *slog.Logger

	// Overloaded, when set, is told when clients begin and cease to keep the level above Normal.
	Overloaded func(bool)

	// Owned by Run.
	cached  int64
	counted time.Time // of the last census
	peak    int64     // clients since the last Trim
	pressed time.Time // The level was above Normal, and no Trim has followed.
	crowded bool      // Overloaded was told so.
	refused uint64    // So many refusals are in the log.
	logged  time.Time // The last of those lines was written.

	mu     sync.Mutex
	status Status
}

// The times between two measurements, and between two censuses.
const (
	whileIdle  = time.Second
	whileTight = 20 * time.Millisecond
	shortest   = 2 * time.Millisecond
	censusAge  = 100 * time.Millisecond
	trimAfter  = 3 * time.Second
)

// logEvery is the least time between two lines about refusals.
const logEvery = time.Minute

// Run measures until ctx ends.
func (g *Governor) Run(ctx context.Context) {
	var poll watch.Timer
	for {
		next := poll.Again(whileIdle)
		if g.step(time.Now()) > Normal {
			next = time.After(whileTight)
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		case <-g.State.grown:
			time.Sleep(shortest)
		}
	}
}

// Status returns the result of the last measurement.
func (g *Governor) Status() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.status
	s.Refused = g.State.Refused.Load()
	return s
}

// step measures once, and does what the level demands.
func (g *Governor) step(now time.Time) Level {
	whole := g.Process.Budget()
	used, live := g.Process.Use()

	// The cache gives way to all else, so the levels are of the rest of the budget.
	// The compressed bodies give way to the cache too, and are gone before the level rises.
	spare := whole - whole/8 - 2*max(used, whole/16)
	g.cached = g.Engine.Bound(max(whole/16, spare), whole/8)
	g.cached += g.Engine.BoundCompressed(max(spare-g.cached, 0))
	budget := max(whole-g.cached, whole/2)
	g.Process.Limit(min(max(live+budget/8, budget*2/5), budget*9/10))

	was := g.State.Level()
	level := levelOf(used, budget, was)
	g.State.level.Store(uint32(level))
	g.State.grantable.Store(grantable(used, budget))
	g.State.measured.Store(true)
	if level >= Over || level >= Tight && (level > was || now.Sub(g.counted) >= censusAge) {
		g.counted = now
		g.relieve(level, used, budget)
	}
	if level == Normal {
		g.crowd(false)
	}
	g.trim(level, now)
	if refused := g.State.Refused.Load(); refused > g.refused && now.Sub(g.logged) >= logEvery {
		g.Log.Warn("memory was short, so the heaviest clients were refused", "refused", refused-g.refused, "budget_mib", whole>>20)
		g.refused, g.logged = refused, now
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.status.Budget, g.status.Used, g.status.Level = whole, used+g.cached, level
	if level >= Full {
		g.status.Short = now
	}
	return level
}

// relieve finds the heavy clients, and from Over on closes their largest connections.
func (g *Governor) relieve(level Level, used, budget int64) {
	c := censusOf(g.Engine.Holders())
	g.crowd(c.total >= budget/32)
	if !g.crowded { // Something else takes the memory, and no client can help that.
		g.State.heavy.Store(nil)
		return
	}
	g.State.heavy.Store(new(c.heavy()))
	if level < Over {
		return
	}
	// The level may be that of garbage. No client pays for it, unless the need is urgent.
	if level < Exhausted {
		g.Engine.Trim()
		g.Process.Collect()
		if used, _ = g.Process.Use(); levelOf(used, budget, Full) < Over {
			return
		}
	}
	chosen := c.heaviest(used - budget/100*percent[Full])
	g.State.Refused.Add(uint64(len(chosen)))
	g.Engine.Shed(chosen)
	g.Engine.Trim()
	g.Process.Collect()
}

// crowd notes whether it is clients that make memory short.
func (g *Governor) crowd(is bool) {
	if is != g.crowded && g.Overloaded != nil {
		g.Overloaded(is)
	}
	g.crowded = is
}

// trim gives memory back after a crowd has left.
func (g *Governor) trim(level Level, now time.Time) {
	const crowd = 1000
	clients := g.Engine.Clients()
	g.peak = max(g.peak, clients)
	if level > Normal {
		g.pressed = now
	}
	if g.peak >= crowd && clients < g.peak/4 || level == Normal && !g.pressed.IsZero() && now.Sub(g.pressed) >= trimAfter ||
		level > Normal && clients < g.peak/2 {
		g.peak, g.pressed = clients, time.Time{}
		g.Engine.Trim()
		g.Process.Collect()
	}
}
