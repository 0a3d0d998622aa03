package forwarding

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

// applied is what the kernel was last given. It is immutable.
type applied struct {
	*compiled
	places     places
	held       map[forward.Address]time.Time  // This host answers for these addresses, since then.
	left       map[string]time.Time           // Clients have stopped sending these VIPs to this host then.
	proxyUntil map[forward.Endpoint]time.Time // See awaitOtherEngines.
	attached   bool
	changed    int // It counts the changes of the plan and of the held addresses.
}

// needed reports whether the program runs or should run.
func (a *applied) needed() bool { return a != nil && (a.attached || len(a.frontends) > 0) }

func (a *applied) holds(addr forward.Address) bool { _, ok := a.held[addr]; return ok }

// places is the part of the guard's state that matters here.
type places struct {
	held       map[string]bool
	addressed  map[string]bool   // Clients send to this node for these VIPs, or are about to, or just did.
	interfaces map[string]string // by VIP
}

func (c *Cluster) places() places {
	p, guard := places{map[string]bool{}, map[string]bool{}, map[string]string{}}, c.Guard.Get()
	for name := range guard.Held {
		p.held[name], p.addressed[name] = true, true
	}
	for name := range guard.Parked {
		p.addressed[name] = true
	}
	for name, placement := range c.Views.Get().Placements {
		if placement.Node == c.Node {
			p.addressed[name] = true
		}
	}
	for name, link := range guard.Interfaces {
		p.interfaces[name] = link.Name
	}
	return p
}

func inKernel(f *config.Frontend) bool { return f.Forwarding != config.ForwardProxy }

// apply writes the newest plan to the kernel. The caller holds f.mu.
func (f *Forwarder) apply() {
	p, changed := f.opts.Plans.Watch()
	if p == nil || f.released {
		return
	}
	replanned := f.unchanged != changed
	previous := f.plan
	f.plan, f.unchanged = p, changed
	before := cmp.Or(f.current.Get(), &applied{compiled: &compiled{}})
	wanted := slices.ContainsFunc(p.Config.Frontends, inKernel)
	if !wanted && f.clean && !before.needed() {
		return
	}
	if wanted && f.tables.Get() == nil && (f.loadError == nil || time.Since(f.loadedAt) > reloadEvery) {
		f.load()
	}
	now := &applied{}
	host := newKernelHost()
	if c := f.opts.Cluster; c != nil {
		now.places = c.places()
		host.addCluster(c.Views.Get(), now.places)
	}
	now.compiled = compile(p, host, f.faults.Get(), before.compiled)
	now.setup.Networks, now.setup.MTUs = host.networks(), host.mtus()
	now.leaveToHolders(p.Config, host, before, time.Now())
	now.awaitOtherEngines(p, previous, before, time.Now())
	err := f.loadError
	if t := f.tables.Get(); t != nil {
		err = f.install(t, now.compiled, before.compiled, host)
		now.attached = len(f.links) > 0
	} else {
		f.detach() // The program of a killed process would go on with its old address lists.
	}
	f.clean = true
	if err != nil {
		now.failAll(err)
	}
	now.held = heldAddresses(p, now.places, host, before.held)
	if now.changed = before.changed; replanned || !maps.Equal(now.held, before.held) {
		now.changed++
	}
	f.logChanges(before.compiled, now.compiled)
	f.current.Set(now)
}

// install writes the tables and attaches the program. A UDP listener that was the engine's starts
// as a proxy, so that the kernel knows all flows of the engine before it takes new ones.
func (f *Forwarder) install(t *forward.Tables, now, before *compiled, host *kernelHost) error {
	if listeners := f.adopting(now, before); len(listeners) > 0 {
		first := now.setup
		first.Listeners = maps.Clone(first.Listeners)
		for _, at := range listeners {
			first.Listeners[at] = forward.Listener{}
		}
		if err := cmp.Or(t.Apply(first), f.attach(t, now, host)); err != nil {
			return err
		}
		f.adopt(t, now, listeners)
	}
	return cmp.Or(t.Apply(now.setup), f.attach(t, now, host))
}

// load loads the program. The caller holds f.mu, or is the only user of f.
func (f *Forwarder) load() {
	var t *forward.Tables
	err := os.MkdirAll(f.opts.Dir, 0o700)
	if err == nil {
		t, err = forward.Load(f.opts.Dir)
	}
	if f.loadError, f.loadedAt = err, time.Now(); err == nil {
		f.tables.Set(t)
	}
}

// attach adds the interfaces of c. The former ones stay, because connections may still use them.
func (f *Forwarder) attach(t *forward.Tables, c *compiled, host *kernelHost) error {
	maps.Copy(f.links, c.links)
	maps.DeleteFunc(f.links, func(index int, _ bool) bool { return host.gone(index) })
	return t.Attach(slices.Collect(maps.Keys(f.links)))
}

// detach removes the program from all interfaces. The caller holds f.mu.
func (f *Forwarder) detach() {
	clear(f.links)
	if err := forward.Remove(f.opts.Dir); err != nil {
		f.opts.Log.Error("cannot detach the eBPF forwarding program", "why", err)
	}
}

// heldAddresses returns the addresses of the held VIPs, and those of the host that a frontend
// binds.
func heldAddresses(p *plan.Plan, at places, host *kernelHost, before map[forward.Address]time.Time) map[forward.Address]time.Time {
	held, virtual := map[forward.Address]time.Time{}, map[forward.Address]bool{}
	hold := func(a forward.Address) { held[a] = cmp.Or(before[a], time.Now()) }
	for _, v := range p.Config.VIPs {
		for _, a := range v.Addresses {
			if virtual[a.Addr().As16()] = true; at.held[v.Name] {
				hold(a.Addr().As16())
			}
		}
	}
	for a := range host.addresses {
		if !virtual[a.As16()] {
			hold(a.As16())
		}
	}
	return held
}

func (f *Forwarder) logChanges(before, now *compiled) {
	for id, front := range now.frontends {
		switch old := before.frontends[id]; {
		case old != nil && old.Forwarding == front.Forwarding && fmt.Sprint(old.problem) == fmt.Sprint(front.problem):
		case front.problem != nil:
			f.opts.Log.Error("kernel forwarding is unavailable; falling back to proxy mode", "frontend", front.Name, "why", front.problem)
		default:
			f.opts.Log.Info("the kernel forwards this frontend", "frontend", front.Name, "forwarding", front.Forwarding.String())
		}
	}
}
