package provider

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/vip"
)

// client moves one address. One goroutine at a time uses it.
type client interface {
	// Owner returns whether this host has the address, and otherwise a description of the one that
	// has it.
	Owner(ctx context.Context) (mine bool, owner string, err error)
	// Take returns when the provider has moved the address here, or has accepted the call.
	Take(ctx context.Context) error
	// Test returns an error if Take would fail for lack of rights. It moves nothing.
	Test(ctx context.Context) error
}

// Options are the inputs of a Mover.
type Options struct {
	Node   *config.Node
	Log    *slog.Logger
	Config *watch.Value[*config.Config] // It has its secrets filled in.
	Guard  *watch.Value[vip.State]
}

// Mover keeps the provider's addresses on this node while it holds them. Any goroutine may call its
// methods.
type Mover struct {
	opts    Options
	scripts *host.Scripts
	states  watch.Value[map[target]addressState] // A map is not changed once it is set.
	reloads watch.Value[int]
}

// target is an address with all that its loop depends on.
type target struct {
	vip      string
	address  netip.Addr
	provider config.Provider
	count    int // So many addresses share the provider's quota.
}

// New returns a Mover that does nothing yet.
func New(o Options) *Mover { return &Mover{opts: o, scripts: host.NewScripts(o.Node.Scripts)} }

// Reload replaces the scripts, and forgets the failures, whose cause the operator may have mended.
func (m *Mover) Reload(scripts []*config.Script) {
	m.scripts.Set(scripts)
	m.reloads.Update(func(n int) int { return n + 1 })
}

// Run keeps one loop for each address, until ctx ends.
func (m *Mover) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	running := map[target]func(){}
	for seen := 0; ; {
		c, changed := m.opts.Config.Watch()
		reloads, reloaded := m.reloads.Watch()
		wanted := targetsOf(c)
		for t, stop := range running {
			s := m.states.Get()[t]
			forget := reloads != seen && (s.problem != "" || s.unusable)
			if forget || !slices.Contains(wanted, t) {
				stop()
				delete(running, t)
			}
		}
		for _, t := range wanted {
			if running[t] != nil {
				continue
			}
			one, cancel := context.WithCancel(ctx)
			done := make(chan struct{})
			running[t] = func() { cancel(); <-done; m.publish(t, nil) }
			l := &loop{
				target: t, client: m.clientFor(t), guard: m.opts.Guard, log: m.opts.Log.With("vip", t.vip, "address", t.address),
				publish: func(s addressState) { m.publish(t, &s) },
			}
			wg.Go(func() { defer close(done); l.run(one) })
		}
		seen = reloads
		if !watch.Next(ctx, nil, changed, reloaded) {
			return nil
		}
	}
}

// Check returns an error if this node is a balancer, and cannot run the script of a provider in c.
func (m *Mover) Check(c *config.Config) error {
	for _, t := range targetsOf(c) {
		if t.provider.Kind != "script" || m.opts.Node.Role == config.Witness {
			continue
		}
		if err := m.scripts.Ready(t.provider.Script); err != nil {
			return fmt.Errorf("vip %q: %w", t.vip, err)
		}
	}
	return nil
}

func targetsOf(c *config.Config) (all []target) {
	if c == nil {
		return nil
	}
	for _, v := range c.VIPs {
		if v.Provider == nil {
			continue
		}
		for _, a := range v.Addresses {
			all = append(all, target{vip: v.Name, address: a.Addr(), provider: *v.Provider})
		}
	}
	for i := range all {
		all[i].count = len(all)
	}
	return all
}

func (m *Mover) clientFor(t target) client {
	if t.provider.Kind == "hetzner" {
		return newHetzner(t)
	}
	return script{t, m.opts.Node.Name, m.scripts}
}

// publish sets the state of an address, or removes it if s is nil.
func (m *Mover) publish(t target, s *addressState) {
	m.states.Update(func(old map[target]addressState) map[target]addressState {
		next := make(map[target]addressState, len(old)+1)
		maps.Copy(next, old)
		if s == nil {
			delete(next, t)
		} else {
			next[t] = *s
		}
		return next
	})
}

// Receives reports whether the provider may still send packets for a VIP to this node.
func (m *Mover) Receives(name string) bool {
	for t, s := range m.states.Get() {
		if t.vip == name && s.mine {
			return true
		}
	}
	return false
}

// AwaitMoved returns when the provider has moved the addresses that this node has given away.
func (m *Mover) AwaitMoved(ctx context.Context) {
	_, _ = m.states.Wait(ctx, func(all map[target]addressState) bool {
		for _, s := range all {
			if s.mine {
				return false
			}
		}
		return true
	})
}

// Unusable returns the sorted VIPs that the provider does not let this node take, and a channel
// that is closed after a change.
func (m *Mover) Unusable() (names []string, changed <-chan struct{}) {
	all, changed := m.states.Watch()
	for t, s := range all {
		if s.unusable && !s.mine {
			names = append(names, t.vip)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), changed
}

// Status is the part of a node's report.
type Status struct {
	VIPs   []document.ProviderReport // These are the held ones.
	Alarms fact.Set

	// ScriptError is why the last call could not run its script. Unlike Check it waits for no disk.
	ScriptError string
}

// Status returns the state of the addresses of c, for the guard's state.
func (m *Mover) Status(guard vip.State) (st Status) {
	states := m.states.Get()
	for _, t := range targetsOf(m.opts.Config.Get()) {
		s := states[t]
		if s.noScript && s.problem != "" {
			st.ScriptError = s.problem
		}
		holding, held := guard.Held[t.vip]
		if s.unusable && s.problem != "" && (!held || s.confirms(holding.Epoch)) {
			st.Alarms.Add(fact.ProviderUnusable, t.vip+" "+t.address.String(), t.hint(), "this node could not take %v: %s", t.address, s.problem)
		}
		if !held {
			continue
		}
		r := document.ProviderReport{VIP: t.vip, Address: t.address.String(), Confirmed: s.confirms(holding.Epoch)}
		r.RetakenAt, r.RetakenFrom = s.retaken.at, s.retaken.from
		if !r.Confirmed {
			r.Why = s.describe()
			st.Alarms.Add(fact.ProviderNotConfirmed, t.vip+" "+r.Address, t.hint(), "the provider has not confirmed that %v is on this node: %s", t.address, r.Why)
		}
		st.VIPs = append(st.VIPs, r)
	}
	return st
}

func (t target) hint() string {
	if t.provider.Kind == "script" {
		return "correct script " + t.provider.Script + " of node.hcl, or its credentials; skein retries, and `skein reload` forgets a failed take"
	}
	return "check the floating IP in Hetzner's console, and that the token may read and write; skein retries"
}

// slowAfter returns the time that a call which only reads may take.
func (t target) slowAfter() time.Duration {
	if t.provider.Kind == "script" {
		return max(15*time.Second, t.provider.Timeout/8)
	}
	return callTimeout * 4 / 5
}

// distrustFor returns for how long a node counts as unusable after it has failed to take the
// address. The test of a script does not show that it may take, so that lasts as long as the agent.
func (t target) distrustFor() time.Duration {
	if t.provider.Kind == "script" {
		return math.MaxInt64 / 2
	}
	return watchFor
}

// every returns the time between two readings of a holder in quiet times. At Hetzner, all holders
// together use 240 of the 3,600 calls of an hour.
func (t target) every() time.Duration {
	if t.provider.Kind == "script" {
		return t.provider.Interval
	}
	return time.Duration(t.count) * 15 * time.Second
}
