package announce

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/state"
)

const (
	// closeWait is how long an agent that ends waits for hooks that still have to run.
	closeWait = 10 * time.Second
	// stopWait replaces it if a hook has a program for the stop, which may follow one for the standby.
	// With the time for clients, it stays below the 90 s that systemd grants.
	stopWait = 45 * time.Second
	// failureAlarmFor is how long the alarm about a failed hook lasts, unless it runs again.
	failureAlarmFor = 24 * time.Hour
)

// HookState is what the hooks were last run for. An upgrade passes it on.
type HookState struct {
	Held, Other []string // names of VIPs
	Fit         bool
	Failed      []host.Failure
	Repeats     map[string][]host.Pending
	Faulty      []string // names of VIPs
	Commands    host.Commands
}

// Hooks is the Announcer that runs the `hook`s of node.hcl.
type Hooks struct {
	views    *watch.Value[*state.View]
	runner   *host.Hooks
	standing *host.Standing // nil if the first state is to count as already announced
	begun    bool           // The hooks have a state to pass on.
	hasStop  atomic.Bool
}

// NewHooks returns the hooks of node, which have not run for anything yet.
func NewHooks(node *config.Node, views *watch.Value[*state.View], log *slog.Logger) *Hooks {
	runner := host.NewHooks(host.RunHook, host.Ready, node.Hooks, node.Name, node.DataDir, log)
	h := &Hooks{views: views, runner: runner, standing: &host.Standing{}}
	h.hasStop.Store(hasStop(node.Hooks))
	return h
}

// Resume continues from the state of the former process. If that had none, the hooks do not run
// for what the node already holds.
func (h *Hooks) Resume(s *HookState) {
	if h.standing = nil; s != nil {
		h.standing = host.Follow(slices.Concat(s.Held, s.Other), s.Held, s.Faulty, s.Fit)
		h.begun = true
		h.runner.Resume(s.Failed, s.Repeats, s.Commands)
	}
}

// Start starts the goroutines that run the programs.
func (h *Hooks) Start() { h.runner.Start() }

// Set replaces the hooks after a change of node.hcl.
func (h *Hooks) Set(hooks []*config.Hook) {
	h.hasStop.Store(hasStop(hooks))
	h.runner.Set(hooks)
}

func hasStop(hooks []*config.Hook) bool {
	return slices.ContainsFunc(hooks, func(h *config.Hook) bool { return h.Stop != nil })
}

// Close waits a bounded time for the programs that still have to run.
func (h *Hooks) Close() {
	if h.hasStop.Load() {
		h.runner.Close(stopWait)
	} else {
		h.runner.Close(closeWait)
	}
}

// Announce implements Announcer.
func (h *Hooks) Announce(_ context.Context, s State) time.Time {
	now := host.Now{VIPs: map[string]host.VIP{}, Fit: s.Fit, Why: s.Unfit}
	for _, v := range s.VIPs {
		now.VIPs[v.Config.Name] = host.VIP{Held: v.Held, Alone: v.Alone, Addresses: v.Config.Addresses, Interface: v.Interface, Fault: v.Fault}
	}
	if h.standing == nil {
		h.standing = host.Begin(now)
	}
	h.begun = true
	events, again := h.standing.Next(time.Now(), now)
	now.Present = h.standing.Present(now)
	h.runner.Tell(now, events)
	return again
}

// Withdraw implements Announcer. Hooks run only for a release that has happened.
func (h *Hooks) Withdraw() {}

// HandOver returns what the next process resumes from, or nil. This process then starts no further
// program. The Group has ended.
func (h *Hooks) HandOver() *HookState {
	if !h.begun {
		return nil
	}
	vips, held, faulty, fit := h.standing.Said()
	other := slices.DeleteFunc(vips, func(name string) bool { return slices.Contains(held, name) })
	failed, pending := h.runner.HandOver()
	return &HookState{Held: held, Other: other, Faulty: faulty, Fit: fit, Failed: failed, Repeats: pending, Commands: h.runner.Commands()}
}

// Alarms implements Announcer.
func (h *Hooks) Alarms() fact.Set {
	var as fact.Set
	for _, f := range h.runner.Failures() {
		hint := "see its output in `journalctl -u skein`; it is not retried, and `skein reload` there clears this alarm"
		if f.Retried {
			hint = "see its output in `journalctl -u skein`; it is retried until it succeeds or the state changes"
		}
		switch {
		case f.Event == "":
			as.Add(fact.HookCannotRun, f.Hook, "fix it before the next failover; skein rechecks it every few seconds", "hook %s could not run: %s", f.Hook, f.Why)
		case time.Since(f.At) < failureAlarmFor:
			as.Add(fact.HookFailed, f.Hook, hint, "hook %s failed at %s, on %s: %s", f.Hook, f.At.Format(time.TimeOnly), f.Event, f.Why)
		}
		if f.HeldVIP != "" {
			as.Add(fact.HeldHookFailing, f.Hook, "see its output in `journalctl -u skein`, or move the VIP: `skein vip move "+f.HeldVIP+" NODE`",
				"hook %s keeps failing on the active node of vip %q: %s", f.Hook, f.HeldVIP, f.Why)
		}
	}
	c := h.views.Get().Config
	if c == nil {
		return as
	}
	for _, hook := range h.runner.Configured() {
		var unknown []string
		for _, name := range hook.VIPs {
			if c.VIP(name) == nil {
				unknown = append(unknown, fmt.Sprintf("%q", name))
			}
		}
		if len(unknown) > 0 {
			as.Add(fact.HookUnknownVIP, hook.Name, "`skein vip list` shows the names; correct node.hcl, then `skein reload` there",
				"hook %s is for a vip that is not in the configuration: %s", hook.Name, strings.Join(unknown, ", "))
		}
	}
	return as
}
