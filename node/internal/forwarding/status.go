package forwarding

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

// Status returns the alarms.
func (f *Forwarder) Status() (as fact.Set) {
	a := f.current.Get()
	if a == nil {
		return nil
	}
	for _, front := range a.frontends {
		if front.problem != nil {
			as.Add(fact.ForwardingUnavailable, front.Name, `correct the cause, or write forwarding = "proxy"`,
				"frontend %s is served as a proxy instead of by %s, so its connections end in a failover: %v", front.Name, front.Forwarding, front.problem)
		}
	}
	a.eachFault(func(front *frontend, server *plan.Server, fault fault) {
		subject := server.Backend + "/" + server.Name
		hint := "start the service on the server, and open its port to the frontend's address"
		if fault.cause == missesClients {
			hint = "give the server a route to the clients, and let the routers pass its packets"
		} else if fault.cause != unreachable && front.Forwarding == config.ForwardDirect {
			hint = "`skein server prepare " + subject + "` prints what the server needs"
		}
		as.Add(fact.ForwardingUnanswered, subject, hint, "connections that frontend %s forwards to server %s are not established: it %s", front.Name, subject, fault.why)
	})
	for id, client := range f.stuck.Get() {
		front := a.frontends[id]
		if front == nil || time.Since(client.seen) >= stuckFor {
			continue
		}
		cause, hint := "it connected before, and now retransmits its SYN", "check the route from this host to the clients, and source address filters on it"
		if client.unrouted {
			cause, hint = "this host has no route to it by the interface at which its packets arrive", "give this host such a route"
		}
		as.Add(fact.ClientsUnanswered, front.Name, hint, "replies from frontend %s do not reach its clients, such as %v: %s", front.Name, client.addr, cause)
	}
	for key, s := range f.census.Get().servers {
		front, server := a.frontends[key.Frontend], a.servers[key.Server]
		if front == nil || server == nil {
			continue
		}
		subject := server.Backend + "/" + server.Name
		if time.Since(s.overflowed) < alarmFor {
			as.Add(fact.ForwardingFull, subject, "add servers or addresses, or shorten the frontend's timeout; the alarm clears a minute after the last such connection",
				"the kernel ran out of ports or table entries for %d connections of frontend %s to server %s: they will not survive a failover", s.counters.Overflows, front.Name, subject)
		}
	}
	if lacking := f.replicas.lacking.Get(); len(lacking) > 0 && len(a.frontends) > 0 {
		as.Add(fact.ForwardingNotCopied, "", "see the alarms of those nodes, and check that they reach this node's cluster port",
			"forwarded connections are not replicated to %s and will not survive a failover to it", strings.Join(lacking, ", "))
	}
	slices.SortFunc(as, func(x, y fact.Fact) int { return cmp.Or(cmp.Compare(x.Code, y.Code), cmp.Compare(x.What, y.What)) })
	return as
}

func (a *applied) eachFault(f func(*frontend, *plan.Server, fault)) {
	for key, fault := range a.faults {
		if front, server := a.frontends[key.Frontend], a.servers[key.Server]; front != nil && server != nil {
			f(front, server, fault)
		}
	}
}

// EachDown calls down for the servers that fail the connections of a frontend, unless the proxy
// serves them.
func (f *Forwarder) EachDown(down func(backend, server, why string, since time.Time)) {
	if a := f.current.Get(); a != nil {
		a.eachFault(func(front *frontend, server *plan.Server, fault fault) {
			if front.problem == nil {
				down(server.Backend, server.Name, "frontend "+front.Name+": it "+fault.why, fault.since)
			}
		})
	}
}

// Known returns how many connections the last sweep has found, with the copies from other nodes.
func (f *Forwarder) Known() int { return f.census.Get().known }

// AddStats adds what the kernel has forwarded to the engine's counters.
func (f *Forwarder) AddStats(st *engine.Stats) {
	a, t := f.current.Get(), f.tables.Get()
	if a == nil || len(a.frontends) == 0 {
		return
	}
	var counters map[forward.CounterKey]forward.Counters
	if t != nil {
		counters, _ = t.Counters() // The sweep logs the error.
	}
	census := f.census.Get()
	frontends, backends := map[uint64]*engine.FrontendStats{}, map[string]*engine.BackendStats{}
	for i := range st.Frontends {
		id := idOf(st.Frontends[i].Name)
		if front := a.frontends[id]; front != nil {
			frontends[id] = &st.Frontends[i]
			frontends[id].Forwarding, frontends[id].InKernel = front.Forwarding, front.problem == nil
			add(&frontends[id].Totals, census.retired[id], 0)
		}
	}
	for i := range st.Backends {
		backends[st.Backends[i].Name] = &st.Backends[i]
	}
	for key, n := range counters {
		open, server := census.open(key, n), a.servers[key.Server]
		if _, retiring := census.servers[key]; frontends[key.Frontend] != nil && (server != nil || retiring) {
			add(&frontends[key.Frontend].Totals, n, open)
		}
		if server == nil || backends[server.Backend] == nil {
			continue
		}
		b := backends[server.Backend]
		add(&b.Totals, n, open)
		b.Active += open
		if i := server.Index; i < len(b.Servers) && b.Servers[i].Name == server.Name {
			add(&b.Servers[i].Totals, n, open)
			b.Servers[i].Active += open
			b.Servers[i].Open += open
		}
	}
}

func add(t *plan.Totals, n forward.Counters, open int64) {
	t.Connections += n.Opened
	t.Ended += n.Opened - uint64(open) // It wraps if connections came from another node; Open is right.
	t.Requests += n.Opened
	t.BytesIn += n.BytesIn
	t.BytesOut += n.BytesOut
	t.Failures[plan.ConnectRefused] += n.Refused
}

// Connections lists up to most of the chosen connections, the newest first, or ends them all. It
// also returns their number. Only the holder of an address lists its connections.
func (f *Forwarder) Connections(c engine.ConnectionChoice, most int, end bool) (found []engine.Connection, count int) {
	a, t := f.current.Get(), f.tables.Get()
	if a == nil || t == nil {
		return nil, 0
	}
	trim := func() {
		slices.SortFunc(found, func(x, y engine.Connection) int { return cmp.Compare(x.Age, y.Age) })
		found = found[:min(len(found), most)]
	}
	var ending []forward.Entry
	now := forward.Now()
	_ = t.EachOpen(func(e forward.Entry) bool { // The sweep logs the error.
		if !a.holds(e.Flow.Destination) {
			return true
		}
		one := a.describe(e, now)
		if !chosen(c, one) {
			return true
		}
		if count++; end {
			ending = append(ending, e)
		} else if found = append(found, one); len(found) > 2*most {
			trim()
		}
		return true
	})
	if end {
		defer f.recount.Set(struct{}{})
		return nil, f.end(context.Background(), t, ending)
	}
	trim()
	return found, count
}

func (a *applied) describe(e forward.Entry, now forward.Time) engine.Connection {
	c := engine.Connection{
		ID:     e.ID>>16 | 1<<48, // It is as short as the engine's, and above them.
		Client: e.Flow.From().AddrPort(), Protocol: "tcp", State: "forwarded",
		Age: max(0, now.Sub(e.Born)), Idle: max(0, now.Sub(e.Seen)), In: e.BytesIn, Out: e.BytesOut,
	}
	if e.Flow.Protocol == unix.IPPROTO_UDP {
		c.Protocol = "udp"
	}
	if l := a.listeners[a.listenerOf(e.Flow.To())]; l.Frontend != nil {
		if c.Frontend = l.Name; l.Backend != nil {
			c.Backend = l.Backend.Name
		}
	}
	if s := a.servers[e.Server]; s != nil {
		c.Backend, c.Server = s.Backend, s.Name
	} else { // The server has left the configuration.
		c.Server = fmt.Sprint(e.Other.From().AddrPort())
	}
	return c
}

func chosen(c engine.ConnectionChoice, one engine.Connection) bool {
	fits := func(want, have string) bool { return want == "" || want == have }
	return (len(c.IDs) == 0 || slices.Contains(c.IDs, one.ID)) && (!c.Client.IsValid() || c.Client.Contains(one.Client.Addr())) &&
		fits(c.Frontend, one.Frontend) && fits(c.Backend, one.Backend) && fits(c.Server, one.Server) && one.Age >= c.Older
}
