package single

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// decide returns the commands that the leader proposes.
func (c cluster) decide(v *state.View) (commands []state.Command) {
	used := map[string]bool{} // These addresses are chosen, or about to be.
	var unsettled []string
	undecided := false
	for _, backend := range v.Scope.Singles {
		choice, servers := v.Choices[backend], c.tallies(backend)
		cmd, ok := c.choose(v, backend, servers)
		switch {
		case ok:
			commands, used[cmd.Address] = append(commands, cmd), true
		case choice.Server == "" || choice.Retired:
			undecided = undecided || len(servers) == 0
			used[precedent(v, backend, servers).Address] = true
			continue
		case !choice.Settled:
			unsettled = append(unsettled, backend)
		}
		used[choice.Address] = used[choice.Address] || !choice.Retired
	}

	// The connections of a removed backend stay while another backend uses their server, or may turn
	// out to. Otherwise they end before any choice is settled: it may be for the same database.
	awaitHeir, closing := undecided && len(unsettled) == 0, false
	for _, backend := range orphans(v) {
		choice := v.Choices[backend]
		switch {
		case balancesOtherwise(v.Config, backend):
			commands = append(commands, state.RetireChoice{Backend: backend, Expect: choice.Epoch, Forget: true})
		case !choice.Retired && !used[choice.Address]:
			closing = true
			if !awaitHeir && c.mayChange(backend, choice) {
				commands = append(commands, state.RetireChoice{Backend: backend, Expect: choice.Epoch})
			}
		case !choice.Settled:
			closing = true
			commands = c.settle(commands, backend, choice)
		}
	}
	if !closing {
		for _, backend := range unsettled {
			commands = c.settle(commands, backend, v.Choices[backend])
		}
	}
	return commands
}

// orphans returns the sorted names of the backends that may have connections under a choice, and
// that the configuration does not have with balance = "single" any more.
func orphans(v *state.View) (names []string) {
	for name, choice := range v.Choices {
		if !v.Scope.HasSingle(name) && !choice.Ended() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// settle appends the command that settles a choice, if all older connections are closed.
func (c cluster) settle(commands []state.Command, backend string, choice state.Choice) []state.Command {
	if len(c.awaited(backend, choice.Epoch)) > 0 {
		return commands
	}
	return append(commands, state.SettleChoice{Backend: backend, Epoch: choice.Epoch})
}

// choose returns the next choice of a backend, if it needs one and can have one.
func (c cluster) choose(v *state.View, backend string, servers []tally) (state.Choose, bool) {
	logged := v.Choices[backend]
	cmd := state.Choose{Backend: backend, Expect: logged.Epoch, At: c.now}
	from := precedent(v, backend, servers)
	inForce := from == logged && !logged.Retired

	// The nodes ignore every epoch below one that they know, also if the log has lost that one. Below
	// state.KeeperLevel it does so with each removal of the backend.
	own := c.reports[c.self].Backends[backend]
	if own.Known.Compare(logged.Epoch) > 0 && (!c.oldLog || logged.Server == "") {
		from, inForce = own.Choice, false
		if !c.oldLog {
			cmd.Above = own.Known
		}
	}

	next, why, ok := nextServer(from, servers)
	if i := indexOf(servers, from); i >= 0 && !servers[i].failed() {
		next, why = servers[i].serverReport, "it was chosen before the configuration changed"
		ok = !inForce || next.Name != from.Server
	}
	promoted, found := c.promotedUnder(backend, logged, servers)
	if isNext := ok && next.Address == promoted.Address; found && inForce && !isNext {
		next, why, ok = promoted, "it was promoted while "+from.Server+" was chosen", true
	}
	cmd.Server, cmd.Address, cmd.Why = next.Name, next.Address, why
	return cmd, ok && (v.Continues(backend, next.Address) || c.mayChange(backend, logged))
}

// promotedUnder returns a healthy server whose promotion a node has seen while choice was in force.
func (c cluster) promotedUnder(backend string, choice state.Choice, servers []tally) (serverReport, bool) {
	for _, t := range servers {
		if !t.healthy() || t.Replaced || t.Address == choice.Address {
			continue
		}
		isPromoted := func(s serverReport) bool { return s.Promoted && s.Address == t.Address }
		for _, r := range c.reports {
			if b := r.Backends[backend]; b.Known == choice.Epoch && slices.ContainsFunc(b.Servers, isPromoted) {
				return t.serverReport, true
			}
		}
	}
	return serverReport{}, false
}

// precedent returns the choice that a backend goes on from. A choice belongs to servers, not to a
// name. So if the backend's own is not among its servers, it is the newest one that is, and that
// another backend has left behind or has among the same servers.
func precedent(v *state.View, backend string, servers []tally) state.Choice {
	own := v.Choices[backend]
	if own.Retired {
		own = state.Choice{}
	} else if indexOf(servers, own) >= 0 {
		return own
	}
	var best state.Choice
	for _, name := range slices.Sorted(maps.Keys(v.Choices)) {
		other := v.Choices[name]
		if indexOf(servers, other) < 0 || !other.Retired && choosesApart(v, name, backend) {
			continue
		}
		if best.Server == "" || supersedes(other, best) {
			best = other
		}
	}
	if best.Server == "" || best.Retired && own.Server != "" && best.Epoch.Compare(own.Epoch) < 0 {
		return own
	}
	return best
}

// supersedes reports whether a is more current than b. The epochs alone do not show that, because a
// retirement follows the choice that has caused it.
func supersedes(a, b state.Choice) bool {
	if a.Retired != b.Retired {
		return b.Retired
	}
	return a.Epoch.Compare(b.Epoch) > 0
}

// choosesApart reports whether backend a still has its chosen server, and lists other servers than
// b, or in another order. Operators give two applications different writers in that way.
func choosesApart(v *state.View, a, b string) bool {
	one, other := backendOf(v.Config, a), backendOf(v.Config, b)
	if one == nil || other == nil {
		return false
	}
	mayBeChosen := func(s *config.Server) bool { return s.Host != "" || addressOf(s) == v.Choices[a].Address }
	same := func(x, y *config.Server) bool { return x.Host == y.Host && addressOf(x) == addressOf(y) }
	return slices.ContainsFunc(one.Servers, mayBeChosen) && !slices.EqualFunc(one.Servers, other.Servers, same)
}

// indexOf returns the position of the chosen server, or -1. It may have another name by now.
func indexOf(servers []tally, c state.Choice) int {
	if i := slices.IndexFunc(servers, func(t tally) bool { return t.Name == c.Server && t.Address == c.Address }); i >= 0 {
		return i
	}
	return slices.IndexFunc(servers, func(t tally) bool { return t.Address == c.Address })
}

// mayChange reports whether a majority has reported on a backend, and the next choice could be
// settled. The voter of a pair could commit one alone, and would only close the backend with it.
func (c cluster) mayChange(backend string, choice state.Choice) bool {
	return len(c.absentKeepers()) == 0 && c.mostReport(func(r *report) bool {
		b, has := r.Backends[backend]
		return has && b.Known.Compare(choice.Epoch) >= 0
	})
}

// nextServer returns the server that should replace the chosen one, if any should.
func nextServer(choice state.Choice, servers []tally) (next serverReport, why string, ok bool) {
	i := indexOf(servers, choice)
	moved := slices.IndexFunc(servers, func(t tally) bool { return t.Name == choice.Server && t.Address != choice.Address })
	switch {
	case choice.Server == "":
		why = "it was the first healthy server"
	case i >= 0 && !servers[i].failed():
		return next, "", false
	case moved >= 0 && servers[moved].up+servers[moved].pending > 0 && (i < 0 || servers[i].up > 0 || !servers[moved].failed()):
		// The same name at a new address is the likeliest to have the data, so it is waited for.
		return servers[moved].serverReport, "its address has changed", servers[moved].healthy()
	case i < 0:
		why = choice.Server + " at " + choice.Address + " was removed"
	case servers[i].disabled > 0:
		why = choice.Server + " was taken out of service"
	default:
		why = choice.Server + " had failed"
	}
	for _, t := range servers {
		if t.Replaced {
			continue
		}
		if t.healthy() {
			return t.serverReport, why, true
		}
		if !t.failed() && t.down == 0 && choice.Server == "" {
			break // The first choice must not depend on which check ends first.
		}
	}
	return next, "", false
}
