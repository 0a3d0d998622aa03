package engine

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/proxy"
)

// After an upgrade, the former engine serves its connections until they end. It has no health
// checks and gets no configurations, so the running engine decides for it (judge.go). This file
// carries those decisions out, with the same code as for the engine's own.
//
// The exported types travel as JSON between processes of different versions, so the names of their
// fields must stay.

// ServerRef identifies a server of a former engine.
type ServerRef struct{ Backend, Name, Address string }

// Origin is a client's address at a listener.
type Origin = proxy.Origin

// Census counts what a former engine still serves.
type Census struct {
	Clients   int64
	Frontends []FrontendLoad
	Servers   []ServerLoad
}

// FrontendLoad is the number of a frontend's connections.
type FrontendLoad struct {
	Name     string
	Listener netip.AddrPort // One of its addresses, by which it is found after a rename.
	UDP      bool
	Open     int64
}

// ServerLoad is what is under way on the server with that index in Former.Servers.
type ServerLoad struct {
	Index        int
	Active, Open int64
}

// Former is an engine that has retired. Any goroutine may call its methods.
type Former struct {
	*Engine
	servers func() []*plan.Server // A retired engine gets no further ones.
}

// Former returns the methods for the time after Retire.
func (e *Engine) Former() *Former { return &Former{e, sync.OnceValue(e.allServers)} }

// allServers returns the servers of the plan, and those that have left it with connections.
func (e *Engine) allServers() (all []*plan.Server) {
	seen := map[*plan.Live]bool{}
	add := func(servers []*plan.Server) {
		for _, s := range servers {
			if !seen[s.Live] {
				seen[s.Live], all = true, append(all, s)
			}
		}
	}
	for _, b := range e.plan.Load().Backends {
		add(b.Servers)
	}
	for _, used := range collect(e, (*proxy.Worker).Servers) {
		add(used)
	}
	return all
}

// collect returns the result of f on each loop that still runs.
func collect[T any](e *Engine, f func(*proxy.Worker) T) []T {
	all := make([]T, len(e.workers))
	_ = e.each(func(w *proxy.Worker) error { all[w.ID()] = f(w); return nil })
	return all
}

func refOf(s *plan.Server) ServerRef {
	ref := ServerRef{Backend: s.Backend, Name: s.Name, Address: s.Socket}
	if s.Addr.IsValid() {
		ref.Address = s.Addr.String()
	}
	return ref
}

// Servers lists the servers, always in the same order.
func (f *Former) Servers() []ServerRef {
	refs := make([]ServerRef, len(f.servers()))
	for i, s := range f.servers() {
		refs[i] = refOf(s)
	}
	return refs
}

// Census waits for every loop, so it does not return while one of them hangs.
func (f *Former) Census() (c Census) {
	for _, n := range collect(f.Engine, (*proxy.Worker).Connections) {
		c.Clients += n
	}
	for _, front := range f.plan.Load().Frontends {
		if open, _ := front.Stats.Now(len(f.workers)); open > 0 && len(front.Listeners) > 0 {
			at := addrOf(front.Listeners[0])
			c.Frontends = append(c.Frontends, FrontendLoad{front.Name, at.AddrPort, at.udp, open})
		}
	}
	settled := f.background.Err() != nil // It has no UDP flows then, which open no connection.
	for i, s := range f.servers() {
		open := s.Open.Load()
		if open == 0 && settled {
			continue
		}
		if active := s.UnderWay(); open > 0 || active > 0 {
			c.Servers = append(c.Servers, ServerLoad{i, active, open})
		}
	}
	return c
}

// Follow applies the running engine's verdicts on the servers.
func (f *Former) Follow(verdicts []ServerVerdict) {
	var c serverChanges
	var served []*plan.Backend // These have servers for the last requests of idle connections.
	for _, v := range verdicts {
		if v.Index < 0 || v.Index >= len(f.servers()) {
			continue
		}
		s := f.servers()[v.Index]
		if b := f.plan.Load().Backend(s.Backend); b != nil && b.Usable() > 0 {
			served = append(served, b)
		}
		s.Remote.Store(&plan.Remote{KeepOnDown: v.KeepOnDown, HealthyPeer: v.HealthyPeer})
		h := ServerHealth{
			Backend: s.Backend, Server: s.Name, Usable: v.Usable, Less: v.Less, Unreachable: v.Unreachable,
			LastResort: v.LastResort, Replaced: v.Replaced, Suspect: v.Suspect,
		}
		if v.Removed { // It gets no more checks, so the last result stands; see exchange.IsDown.
			h.Unreachable = s.Unreachable.Load() || s.Suspicion.Suspect()
			h.Usable, h.Replaced = s.Usable.Load() && !h.Unreachable, s.Replaced.Load()
		}
		h.MaxConnections = int(s.AgentLimit.Load())
		f.setHealth(s, h, onDown{close: v.CloseOnDown, keep: v.KeepOnDown}, &c)
		f.setAdmin(s, ServerAdmin{s.Backend, s.Name, v.Admin, v.Weight}, &c)
	}
	f.follow(c)
	// The running engine may have servers that this one lacks, so idle clients have to go there.
	if slices.ContainsFunc(served, func(b *plan.Backend) bool { return b.Usable() == 0 }) {
		f.CloseIdle()
	}
}

// Origins lists each client's address once for each listener.
func (f *Former) Origins() []Origin {
	return slices.Concat(collect(f.Engine, (*proxy.Worker).Origins)...)
}

// Evict resets the connections of clients that the running engine denies.
func (f *Former) Evict(evictions []Eviction) {
	denied := make(proxy.Denials, len(evictions))
	for _, ev := range evictions {
		denied[ev.Origin] = ev.Drop
	}
	f.tell(func(w *proxy.Worker) { w.EvictOrigins(denied) })
}

// CloseIdle closes idle HTTP connections, and has the others end with their exchanges.
func (f *Former) CloseIdle() { f.tell((*proxy.Worker).Drain) }

// abortWithin is how long Settle waits until the clients of HTTP/3 have been notified.
const abortWithin = time.Second

// Settle gives up all that long sessions do not need: idle connections, the ports of HTTP/3 and
// UDP, the cache, and the work that keeps certificates and keys up to date.
func (f *Former) Settle() {
	f.CloseIdle()
	f.mu.Lock()
	ending := slices.Clone(f.ending)
	f.mu.Unlock()
	for _, o := range ending {
		o.Abort()
	}
	for end := time.Now().Add(abortWithin); f.endingHTTP3() > 0 && time.Now().Before(end); {
		time.Sleep(abortWithin / 100)
	}
	f.closeHTTP3()
	f.EndConnections(ConnectionChoice{OnlyUDP: true})
	if c := f.shared.Cache.Swap(nil); c != nil {
		c.Close()
	}
	f.shared.Once.Clear()
	f.endBackground()
}
