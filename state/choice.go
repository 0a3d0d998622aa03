package state

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
)

const (
	// choiceLevel is the level that brought balance = "single".
	choiceLevel = 6
	// KeeperLevel is the level from which a choice outlives its backend, and the leases of balance =
	// "single" count voters and keepers.
	KeeperLevel = 7
	// maxRetired bounds the retired choices that are remembered for a rollback.
	maxRetired = 256
)

// Choice is the one server to which all nodes send the clients of a backend with balance =
// "single".
type Choice struct {
	Server  string
	Address string // The same name at another address is another server.
	Epoch   Epoch

	// Settled reports that no node has a connection from before this choice. Until then no node
	// opens one.
	Settled bool `json:",omitempty"`

	// Retired reports that the backend was removed. No node uses the server, and it is the first
	// candidate if the backend returns.
	Retired bool `json:",omitempty"`

	By  string    `json:",omitempty"` // It is empty if the leader has chosen.
	Why string    `json:",omitempty"`
	At  time.Time // It is by the proposer's clock, for people only.
}

// Choose replaces the choice of a backend, if that is still Expect.
type Choose struct {
	Backend, Server, Address string
	Expect                   Epoch

	// Above is an epoch that a node has and the log has lost. The new epoch is higher.
	Above Epoch `json:",omitzero"`

	By  string `json:",omitempty"`
	Why string `json:",omitempty"`
	At  time.Time
}

// SettleChoice lets the nodes use the choice of a backend, if that is still Epoch.
type SettleChoice struct {
	Backend string
	Epoch   Epoch
}

// RetireChoice makes the nodes close the connections of a backend that the configuration does not
// have with balance = "single" any more, if its choice is still Expect.
type RetireChoice struct {
	Backend string
	Expect  Epoch

	// Forget deletes the choice and closes nothing, for a backend with another balancing method.
	Forget bool `json:",omitempty"`
}

func (RetireChoice) isCommand() {}
func (Choose) isCommand()       {}
func (SettleChoice) isCommand() {}

// Choice returns the choice that c makes at an epoch.
func (c Choose) Choice(at Epoch) Choice {
	return Choice{Server: c.Server, Address: c.Address, Epoch: at, By: c.By, Why: c.Why, At: c.At.UTC()}
}

// SinglesOf returns the sorted names of the backends with balance = "single".
func SinglesOf(c *config.Config) (names []string) {
	for _, b := range c.Backends {
		if b.Balance == config.Single {
			names = append(names, b.Name)
		}
	}
	slices.Sort(names)
	return names
}

// HasSingle reports whether the configuration has that backend with balance = "single".
func (s *Scope) HasSingle(backend string) bool {
	_, ok := slices.BinarySearch(s.Singles, backend)
	return ok
}

// InUse reports whether nodes may send clients to the server of c.
func (c Choice) InUse() bool { return c.Settled && !c.Retired }

// Ended reports whether no node has a connection under c or an older choice of its backend.
func (c Choice) Ended() bool { return c.Settled && c.Retired }

// Continues reports whether choosing an address for a backend only gives a new name to a server
// that is in use. Such a choice is settled from the start, because no connection has to end.
func (v *View) Continues(backend, address string) bool {
	if v.Level() < KeeperLevel {
		return false
	}
	if own, made := v.Choices[backend]; made && !own.Ended() {
		return own.InUse() && own.Address == address
	}
	for name, c := range v.Choices {
		if !v.Scope.HasSingle(name) && c.InUse() && c.Address == address {
			return true
		}
	}
	return false
}

// WithChoice returns v after a command that changes a choice, for a process without a log.
func (v *View) WithChoice(cmd Command) (*View, Result) {
	next := *v
	next.Index++
	switch cmd.(type) {
	case Choose, SettleChoice, RetireChoice:
		return &next, declarationOf(cmd).step(transition{before: v, after: &next}, cmd)
	}
	return &next, refuse(Invalid, "the command changes no choice")
}

func (v *View) choose(c Choose) Result {
	if !v.Scope.HasSingle(c.Backend) {
		return refuse(Invalid, `the configuration has no backend %q with balance = "single"`, c.Backend)
	}
	if r := v.expectChoice(c.Backend, c.Expect); r.Code != OK {
		return r
	}
	if c.Server == "" || c.Address == "" {
		return refuse(Invalid, "a choice needs a server and its address")
	}
	choice := c.Choice(v.nextEpoch(c.Expect))
	if c.Above.Compare(choice.Epoch) >= 0 {
		choice.Epoch.Generation = c.Above.Generation + 1
	}
	choice.Settled = c.Above == Epoch{} && v.Continues(c.Backend, c.Address)
	v.Choices = with(v.Choices, c.Backend, choice)
	return Result{Epoch: choice.Epoch}
}

func (v *View) settleChoice(c SettleChoice) Result {
	if r := v.expectChoice(c.Backend, c.Epoch); r.Code != OK {
		return r
	}
	choice, made := v.Choices[c.Backend]
	if !made {
		return refuse(Invalid, "no server of backend %q is chosen", c.Backend)
	}
	choice.Settled = true
	v.Choices = with(v.Choices, c.Backend, choice)
	return Result{}
}

func (v *View) retireChoice(c RetireChoice) Result {
	if r := v.expectChoice(c.Backend, c.Expect); r.Code != OK {
		return r
	}
	choice, made := v.Choices[c.Backend]
	if !made || v.Scope.HasSingle(c.Backend) {
		return refuse(Invalid, "backend %q has no choice to retire", c.Backend)
	}
	choice.Epoch, choice.Retired, choice.Settled = v.nextEpoch(choice.Epoch), true, false
	v.Choices = with(v.Choices, c.Backend, choice)
	if c.Forget {
		delete(v.Choices, c.Backend)
	}
	return Result{}
}

func (v *View) expectChoice(backend string, e Epoch) Result {
	if now := v.Choices[backend]; now.Epoch != e {
		r := refuse(StaleEpoch, "server %q of backend %q was chosen in the meantime", now.Server, backend)
		r.Epoch = now.Epoch
		return r
	}
	return Result{}
}

// forgetChoices removes the oldest choices that have ended. Below KeeperLevel it removes all whose
// backend is gone, or has another balancing method.
func (v *View) forgetChoices() {
	gone := missing(v.Choices, strings.Compare, v.Scope.HasSingle)
	if v.Level() >= KeeperLevel {
		gone = slices.DeleteFunc(gone, func(name string) bool { return !v.Choices[name].Ended() })
		slices.SortStableFunc(gone, func(a, b string) int { return v.Choices[a].Epoch.Compare(v.Choices[b].Epoch) })
		gone = gone[:max(0, len(gone)-maxRetired)]
	}
	for _, backend := range gone {
		v.Choices = maps.Clone(v.Choices)
		delete(v.Choices, backend)
	}
}

// renewChoices carries the choices into a generation that an operator has begun, with the word
// that the absent nodes are off. No choice waits for those any more, and whatever they have chosen
// in the former generation is older than what this log has.
func (v *View) renewChoices(present ...string) {
	if v.Level() < KeeperLevel {
		return
	}
	for name := range v.Keepers {
		if !slices.Contains(present, name) {
			v.dropKeeper(name)
		}
	}
	v.Choices = maps.Clone(v.Choices)
	for name, c := range v.Choices {
		c.Epoch = v.nextEpoch(c.Epoch)
		c.Epoch.Generation = max(c.Epoch.Generation, v.Choices[name].Epoch.Generation+1)
		v.Choices[name] = c
	}
}
