package budget

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/skeinlb/skein/internal/base/memory"
)

// leastLimit is the lowest limit that the collector gets.
const leastLimit = 32 << 20

// This returns the running process. With a budget of 0, that follows from the limits of its
// cgroups, its resource limit and the host's memory.
func This(budget int64) Process {
	p := &process{fixed: budget, own: debug.SetMemoryLimit(-1)}
	for _, name := range []string{
		"/memory/classes/total:bytes", "/memory/classes/heap/released:bytes", "/memory/classes/heap/free:bytes",
		"/memory/classes/heap/objects:bytes", "/gc/heap/live:bytes",
	} {
		p.samples = append(p.samples, metrics.Sample{Name: name})
	}
	return p
}

type process struct {
	fixed   int64
	own     int64 // It is the limit of GOMEMLIMIT.
	samples []metrics.Sample

	allowed memory.Limit
	read    time.Time // allowed was read
	sockets int64     // of the limited cgroup
	limit   int64
}

func (p *process) Budget() int64 {
	if p.fixed > 0 {
		return p.fixed
	}
	if time.Since(p.read) > 5*time.Second {
		p.read = time.Now()
		p.allowed = memory.ReadLimit()
	}
	return p.allowed.Budget()
}

// Use counts the buffers of sockets too, where a cgroup of version 2 does.
func (p *process) Use() (used, live int64) {
	metrics.Read(p.samples)
	value := func(i int) int64 { return int64(p.samples[i].Value.Uint64()) }
	p.sockets = p.allowed.Sockets()
	used = value(0) - value(1) - value(2) + p.sockets
	return used, used - max(0, value(3)-value(4))
}

func (p *process) Limit(bytes int64) {
	bytes = min(p.own, max(bytes-p.sockets, leastLimit))
	if d := bytes - p.limit; d > bytes/64 || -d > bytes/64 { // Setting it stops the world.
		p.limit = bytes
		debug.SetMemoryLimit(bytes)
	}
}

func (p *process) Collect() { runtime.GC() }
