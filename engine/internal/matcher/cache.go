package matcher

import (
	"encoding/binary"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// The states of a matcher take at most so many bytes. A list of names has about one for each
	// node, and ordinary traffic reaches few of them.
	baseBytes, bytesPerNode, maxBytes = 32 << 10, 1 << 10, 4 << 20

	// maxBytesInAll bounds the states of all matchers.
	maxBytesInAll = 16 << 20

	// A cache that has had no room for so many texts starts afresh. Otherwise one client could fill
	// it for ever with states that no other one needs.
	maxRefusals = 1000
)

var bytesInAll atomic.Int64

// state is a position whose successors are remembered.
type state struct {
	next []atomic.Pointer[state] // by class; nil: not known yet
	position
}

// cache has the states of a matcher. Reading them takes no lock.
type cache struct {
	start *state
	bytes *atomic.Int64 // They count in bytesInAll until the cache has been collected.

	mu sync.Mutex
	// mu guards the following.
	states   map[string]*state
	key      []byte
	refusals int
}

func (m *Matcher) newCache() *cache {
	c := &cache{start: m.newState(position{before: noRune}), bytes: new(atomic.Int64), states: map[string]*state{}}
	runtime.AddCleanup(c, func(bytes *atomic.Int64) { bytesInAll.Add(-bytes.Load()) }, c.bytes)
	return c
}

func (m *Matcher) newState(p position) *state {
	p.active = slices.Clone(p.active)
	return &state{make([]atomic.Pointer[state], len(m.classes.examples)), p}
}

// addStep finds and remembers a successor. It returns nil if the cache is busy or full.
func (m *Matcher) addStep(c *cache, from *state, class int32) *state {
	if !c.mu.TryLock() {
		return nil
	}
	defer c.mu.Unlock()
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	p := m.nfa.step(w, from.position, m.classes.examples[class])
	slices.Sort(p.active)
	c.key = binary.LittleEndian.AppendUint32(append(c.key[:0], byte(p.before)), uint32(p.matched))
	for _, n := range p.active {
		c.key = binary.LittleEndian.AppendUint32(c.key, uint32(n))
	}
	to := c.states[string(c.key)]
	if to == nil {
		const overhead = 128 // of a state and its entry in the map
		if !m.reserve(c, int64(overhead+8*len(from.next)+2*len(c.key))) {
			return nil
		}
		to = m.newState(p)
		c.states[string(c.key)] = to
	}
	from.next[class].Store(to)
	return to
}

func (m *Matcher) reserve(c *cache, bytes int64) bool {
	own := int64(min(baseBytes+bytesPerNode*len(m.nfa.nodes), maxBytes))
	if c.bytes.Load()+bytes <= own && bytesInAll.Load()+bytes <= maxBytesInAll {
		c.bytes.Add(bytes)
		bytesInAll.Add(bytes)
		return true
	}
	c.refusals++
	if c.refusals == maxRefusals {
		m.cache.Store(m.newCache())
	}
	return false
}
