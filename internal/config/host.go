package config

import (
	"time"

	"github.com/skeinlb/skein/internal/base/limits"
)

// HookEvent is what a hook hears of.
type HookEvent string

const (
	HookHeld     HookEvent = "held"     // this node has taken an address
	HookReleased HookEvent = "released" // and has it no more
	HookFit      HookEvent = "fit"      // this node can take addresses again
	HookUnfit    HookEvent = "unfit"    // and cannot, or should not

	// HookStop is the end of the agent. Only Hook.Stop runs for it, so it is not in HookEvents.
	HookStop HookEvent = "stop"
)

// HookEvents are those that `on` can name.
var HookEvents = []HookEvent{HookHeld, HookReleased, HookFit, HookUnfit}

// Program is a program of one host, and how it is run.
type Program struct {
	Command []string // its whole path, then its arguments; no shell reads them
	User    string   // "": as the agent
	Group   string   // "": the user's primary group
	Timeout time.Duration
}

// Hook runs programs when something happens to this node. It has either On and a Command, or
// programs for the states of its VIPs.
type Hook struct {
	Name string
	Pos  Pos
	On   []HookEvent
	VIPs []string // that held and released are about; none: all
	Program

	// These commands stand in place of On and Command. They share the rest of Program.
	Active, Standby, Fault, Stop []string

	NoRetry bool // A program that has run and failed is not repeated.
}

// FollowsState reports whether the hook has programs for states, instead of one for events.
func (h *Hook) FollowsState() bool {
	return len(h.Active)+len(h.Standby)+len(h.Fault)+len(h.Stop) > 0
}

// Programs returns all that the hook may run.
func (h *Hook) Programs() (all []Program) {
	for _, command := range [][]string{h.Command, h.Active, h.Standby, h.Fault, h.Stop} {
		if len(command) > 0 {
			p := h.Program
			p.Command = command
			all = append(all, p)
		}
	}
	return all
}

// HostCheck is a program, a URL or a port that shows whether this host is fit for addresses.
type HostCheck struct {
	Name string
	Pos  Pos
	Program
	Interval   time.Duration
	Rise, Fall int // how many results in a row count
	Weight     int // of a failure, among unfit hosts; 0: more than all weights

	// Drain is how long connections may last on this host while the check fails, after their VIP
	// has left. It is 0 if the check does not set it.
	Drain time.Duration

	// One of these may stand in place of the Command.
	HTTP string
	TCP  string // an IP address with a port

	VIPs      []string // that it counts for; none: all
	Exclusive bool     // It is meant to pass on one host only.
}

// Bounds of what one host adds.
const (
	MaxPrograms  = limits.Hooks // hooks, and checks
	MaxArguments = limits.CommandWords
	MaxArgument  = limits.WordBytes // bytes
	MaxWatched   = limits.WatchedInterfaces
)
