package single

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// gateStatus is a backend as it was after the last step.
type gateStatus struct {
	backend string
	open    string // It is the name of the server, or empty.
	servers []tally
	alarms  fact.Set
}

// Status is the part of a node's report.
type Status struct {
	Open   map[string]string // It has the server of each open backend.
	Alarms fact.Set
}

// Status returns the state of the backends on this node.
func (s *Switch) Status() Status {
	st := Status{Open: map[string]string{}}
	for _, g := range s.statuses.Get() {
		st.Open[g.backend] = g.open
		st.Alarms = append(st.Alarms, g.alarms...)
	}
	return st
}

// Lacking has the backends that this node cannot serve, for longer than a change of the server
// takes. Another node may do better.
func (s *Switch) Lacking() *watch.Value[[]string] { return &s.lacking }

// Candidate returns the address of a server if it could be chosen now, or else the reason.
func (s *Switch) Candidate(backend, server string) (address string, err error) {
	err = fmt.Errorf("no node has an address for server %s/%s", backend, server)
	for _, g := range s.statuses.Get() {
		for _, t := range g.servers {
			switch {
			case g.backend != backend || t.Name != server:
			case t.healthy():
				return t.Address, nil
			case t.disabled > 0:
				err = fmt.Errorf("server %s/%s is drained or disabled, or has the weight 0", backend, server)
			default:
				err = fmt.Errorf("server %s/%s passes its check on only %d of %d nodes", backend, server, t.up, t.nodes)
			}
		}
	}
	return "", err
}

func (s *Switch) publishStatus(v *state.View, served *config.Config, c cluster) {
	var statuses []gateStatus
	lacking := slices.Clone(s.primaries.lacking)
	for _, name := range v.Scope.Singles {
		g, b := s.gates[name], backendOf(served, name)
		st := gateStatus{backend: name, open: g.Open.Server, servers: c.tallies(name)}
		if b != nil && b.Check != nil {
			own := c.reports[c.self].Backends[name].Servers
			if slices.ContainsFunc(own, func(r serverReport) bool { return usable(r, g.Open) }) {
				g.wellAt = time.Now()
			} else {
				// The checks of the nodes are not in step, so the others may be about to agree.
				lasting := time.Since(g.wellAt) > b.Check.Interval+b.Check.Timeout+2*time.Second
				st.alarms = s.alarms(g, c, lasting)
				if lasting || !s.synced {
					lacking = append(lacking, name)
				}
			}
		}
		statuses = append(statuses, st)
	}
	s.statuses.Set(statuses)
	if !slices.Equal(lacking, s.lacking.Get()) {
		s.lacking.Set(lacking)
	}
}

func usable(r serverReport, c state.Choice) bool {
	return r.Name == c.Server && r.Address == c.Address && (r.Health == up || r.Health == pending)
}

// alarms explains why this node serves no client of a backend.
func (s *Switch) alarms(g *gate, c cluster, lasting bool) (as fact.Set) {
	choice := g.Choice
	own := c.reports[c.self].Backends[g.Backend].Servers
	if !slices.ContainsFunc(own, func(r serverReport) bool { return !r.Replaced && (r.Health == up || r.Health == pending) }) {
		return nil // The alarm of a backend without servers names the cause.
	}
	absent := slices.DeleteFunc(otherMembers(&state.View{Nodes: c.members}, c.self), func(n string) bool { return c.reports[n] != nil })
	bringBack := "start " + strings.Join(absent, ", ") + ", or fix the network; if all unreachable nodes are powered off: `skein cluster takeover`"
	cutOff := len(c.absentKeepers()) > 0 || !c.mostReport(func(*report) bool { return true })
	why, hint := "the leader has not chosen one yet", "`skein server list "+g.Backend+"` shows the health checks of each node"
	switch {
	case g.open() && cutOff:
		why, hint = g.Open.Server+" has failed, and selecting another server requires quorum", bringBack
	case g.open() && !lasting:
		why = g.Open.Server + " has failed on this node"
	case g.open():
		why = fmt.Sprintf("this node cannot use %s at %s, and the nodes agree on no other", g.Open.Server, g.Open.Address)
		hint = "check connectivity from this node to the server, or choose another: `skein server promote " + g.Backend + "/SERVER`"
	case g.problem != nil:
		why, hint = "its connections cannot be closed: "+g.problem.Error(), "restart the agent of this node"
	case !s.store.bars(g.Backend, g.Known):
		why, hint = "this node has not stored the newest choice", "`skein node show "+c.self+"` shows its disk"
	case cutOff:
		why, hint = "this node has no quorum", bringBack
	case !s.synced:
		why = "this node has had no contact with the leader since it started"
	case g.Known != choice.Epoch:
		why, hint = "this node's log lacks the newest choice", "`skein node show "+c.self+"` shows its disk and its log"
	case choice.Retired:
	case choice.Server != "" && !choice.Settled:
		awaited := c.awaited(g.Backend, choice.Epoch)
		why = choice.Server + " is chosen, and the leader has not confirmed that all older connections are closed"
		if len(awaited) > 0 {
			why = choice.Server + " is chosen, but " + strings.Join(awaited, ", ") + " may still have connections to another server"
		}
		if len(awaited) > len(c.removed) {
			hint = "`skein node show " + awaited[0] + "` shows that node; remove it if it is permanently lost: `skein node remove " + awaited[0] + "`"
		}
	case choice.Server != "":
		why = "a majority of the nodes has not confirmed the choice"
	}
	as.Add(fact.NoChosenServer, g.Backend, hint, "backend %q has no server on this node: %s", g.Backend, why)
	return as
}
