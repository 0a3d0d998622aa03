package forwarding

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

// This file leaves flows to those who serve them: another node, or this host's engine.

const (
	// lateClients is how long a former holder still takes new flows, from clients that have not
	// learned of the move. sendHandshakes passes them to the new holder for as long.
	lateClients = handshakeRounds * handshakePause
	// adoptionTime is how long the holder of a VIP with spread waits for the other engines' UDP flows.
	adoptionTime = 3 * time.Second
	// maxAdopted bounds the UDP flows that stay with the engine when a frontend changes to the kernel.
	maxAdopted = 1 << 18
)

// Engine is the proxy of this host. *engine.Engine is one.
type Engine interface {
	Connections(c engine.ConnectionChoice, most int) ([]engine.Connection, int)
}

// leaveToHolders keeps the kernel from taking new flows of the VIPs that other nodes hold. They go
// to the host. It routes them to the holder, or with spread serves those that the holder has passed
// on because it does not forward them.
func (a *applied) leaveToHolders(c *config.Config, h host, before *applied, now time.Time) {
	a.left = map[string]time.Time{}
	elsewhere := map[forward.Address]bool{}
	for _, v := range c.VIPs {
		if a.places.addressed[v.Name] {
			continue
		}
		if a.left[v.Name] = before.left[v.Name]; before.places.addressed[v.Name] {
			a.left[v.Name] = now
		}
		for _, prefix := range v.Addresses {
			addr := prefix.Addr()
			elsewhere[addr.As16()] = v.Spread || now.Sub(a.left[v.Name]) > lateClients
			if !h.isRouter(addr) {
				continue
			}
			if r := h.routeTo(addr); r.err == nil {
				a.setup.Transit[addr.As16()] = uint32(r.link)
			}
		}
	}
	for at, l := range a.setup.Listeners {
		if elsewhere[at.Address] {
			l.Method = forward.Proxy
			a.setup.Listeners[at] = l
		}
	}
}

// awaitOtherEngines keeps a UDP listener at a VIP with spread a proxy for a moment after it has
// been one. The other nodes have flows of it, of which this kernel has to learn first.
func (a *applied) awaitOtherEngines(p, previous *plan.Plan, before *applied, now time.Time) {
	a.proxyUntil = map[forward.Endpoint]time.Time{}
	for at, l := range a.setup.Listeners {
		until := before.proxyUntil[at]
		if _, known := before.setup.Listeners[at]; !known && wasSpreadProxy(p, previous, at) {
			until = now.Add(adoptionTime)
		}
		if now.Before(until) {
			l.Method = forward.Proxy
			a.setup.Listeners[at], a.proxyUntil[at] = l, until
		}
	}
}

func wasSpreadProxy(p, previous *plan.Plan, at forward.Endpoint) bool {
	if previous == nil || at.Protocol != unix.IPPROTO_UDP {
		return false
	}
	spread := slices.ContainsFunc(p.Config.VIPs, func(v *config.VIP) bool {
		return v.Spread && slices.ContainsFunc(v.Addresses, func(a netip.Prefix) bool { return a.Addr() == at.Address.Addr() })
	})
	return spread && slices.ContainsFunc(previous.Config.Frontends, func(f *config.Frontend) bool {
		return slices.ContainsFunc(previous.Config.Listeners(f), func(l config.Listener) bool { return l.Mode == config.UDP && l.Addr == at.AddrPort() })
	})
}

// adopting returns the UDP listeners that are new to the kernel, and of which the engine has flows.
// It leaves out ranges, because the engine does not list the port of a flow.
func (f *Forwarder) adopting(now, before *compiled) (listeners []forward.Endpoint) {
	if f.opts.Engine == nil {
		return nil
	}
	for at, l := range now.setup.Listeners {
		if _, known := before.setup.Listeners[at]; known || at.Protocol != unix.IPPROTO_UDP || l.Responses > 0 || now.setup.KeptPorts[at] > at.AddrPort().Port() {
			continue
		}
		if _, flows := f.opts.Engine.Connections(engine.ConnectionChoice{Frontend: now.listeners[at].Name}, 0); flows > 0 {
			listeners = append(listeners, at)
		}
	}
	return listeners
}

// adopt tells the kernel and the other nodes of the engine's flows at these listeners.
func (f *Forwarder) adopt(t *forward.Tables, c *compiled, listeners []forward.Endpoint) {
	out, now := frames{send: f.replicas.broadcast}, forward.Now()
	defer out.flush()
	for _, at := range listeners {
		flows, _ := f.opts.Engine.Connections(engine.ConnectionChoice{Frontend: c.listeners[at].Name}, maxAdopted)
		for _, one := range flows {
			client := netip.AddrPortFrom(one.Client.Addr().Unmap(), one.Client.Port())
			if client.Addr().Is4() == at.Address.Addr().Is4() {
				flow := forward.FlowOf(forward.EndpointOf(client, unix.IPPROTO_UDP), at)
				_ = t.LeaveToEngine(flow, now.Add(-one.Idle)) // In a full table the flow is balanced anew.
				out.add(appendProxied(out.next, flow, now.Add(-one.Idle), now))
			}
		}
	}
}
