package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/lab"
)

// scenario is one thing that can happen to the host that holds the address.
type scenario struct {
	key, title string
	// What happens, and what ends it.
	do   func(context.Context, *venue, *lab.Host) error
	undo func(context.Context, *venue, *lab.Host) error
	// moves: the address is to be another host's afterwards. Else it may stay where it is.
	moves bool
	// lasts, when set, is how long it goes on at least, and that its end belongs to what is measured.
	lasts time.Duration
	// back, when set, is the scenario under which its end is measured, as an event of its own.
	back string
	// two is for how long two may answer for the address.
	two time.Duration
	// more: beyond what is compared; played by whom it is asked for, and by skein.
	more bool
	// pair: of clusters of two hosts, too. once: it is long, and played once. by names the only contenders that can; nil: all.
	pair, once bool
	by         []string
	// disks: it needs a lab.Storage.
	disks bool
	// sick: it needs a new venue afterwards, because skein stops moving for a fault that follows the VIP.
	sick bool
	// sessions: its clients have WebSockets. It is played only on request, in a new venue each time.
	sessions bool
}

const millisecond = time.Millisecond

// How long what is resumed later goes on.
const hang = 5 * time.Second

// Hosts that reach the gateway, and get no frame from each other, both answer while that lasts.
const split = 2 * hang

var scenarios = withSessions(withSicknesses(withDiskFaults([]scenario{
	{
		key: "killed", title: "agent (proxy) killed", moves: true,
		do:   func(_ context.Context, v *venue, h *lab.Host) error { return v.proxy(h).Signal(unix.SIGKILL) },
		undo: startAfresh,
	},
	{
		key: "all-killed", title: "agent and guard (proxy and keepalived) killed", moves: true,
		do:   killAll,
		undo: start,
	},
	{
		key: "stopped", title: "agent (proxy) stopped, resumed later", moves: true, lasts: hang,
		do:   func(_ context.Context, v *venue, h *lab.Host) error { return v.proxy(h).Signal(unix.SIGSTOP) },
		undo: func(_ context.Context, v *venue, h *lab.Host) error { return v.proxy(h).Signal(unix.SIGCONT) },
	},
	{
		key: "stuck", title: "alive, but one of its loops stuck", moves: true, lasts: hang,
		do: freeze, undo: thaw,
	},
	{
		key: "all-stopped", title: "agent and guard (proxy and keepalived) stopped, resumed later",
		moves: true, lasts: hang, two: 100 * millisecond,
		do:   func(_ context.Context, _ *venue, h *lab.Host) error { return h.Signal(unix.SIGSTOP) },
		undo: func(_ context.Context, _ *venue, h *lab.Host) error { return h.Signal(unix.SIGCONT) },
	},
	{
		key: "pause", title: "node paused for 1.5 s, as for a snapshot", pair: true,
		two: 100 * millisecond, do: briefly(pauseHost, resumeHost), undo: nothing,
	},
	{
		key: "blip", title: "its switch port passes nothing for 1.5 s", pair: true,
		two: 100 * millisecond, do: briefly(cutOff, heal), undo: nothing,
	},
	{
		key: "power-off", title: "node powered off", pair: true, moves: true, back: "return",
		do: func(_ context.Context, _ *venue, h *lab.Host) error { return h.PowerOff() },
		undo: func(ctx context.Context, v *venue, h *lab.Host) error {
			if err := h.PowerOn(); err != nil {
				return err
			}
			return v.start(ctx, h)
		},
	},
	{
		// Played as the end of power-off.
		key: "return", title: "the failed node returns",
	},
	{
		key: "cable", title: "cable cut, switch port down", pair: true, moves: true,
		do: func(_ context.Context, v *venue, h *lab.Host) error { return v.World.Unplug(h) }, undo: heal,
	},
	{
		key: "stop", title: "orderly stop", moves: true,
		do: func(ctx context.Context, v *venue, h *lab.Host) error { return v.stop(ctx, h) },
		undo: func(ctx context.Context, v *venue, h *lab.Host) error {
			select {
			case <-v.proxy(h).Done():
			case <-ctx.Done():
				return fmt.Errorf("wait until %s has stopped: %w", h, context.Cause(ctx))
			}
			return v.start(ctx, h)
		},
	},
	{
		key: "move", title: "switchover", moves: true,
		do:   func(ctx context.Context, v *venue, h *lab.Host) error { return v.move(ctx, h) },
		undo: func(ctx context.Context, v *venue, h *lab.Host) error { return v.unmove(ctx, h) },
	},
	{
		key: "drain", title: "node drained", moves: true, by: []string{"skein"},
		do: func(ctx context.Context, v *venue, h *lab.Host) error {
			return v.contender.(*cluster).skein(ctx, h, "node", "drain", h.Name, "--no-wait")
		},
		undo: func(ctx context.Context, v *venue, h *lab.Host) error {
			return v.contender.(*cluster).skein(ctx, h, "node", "enable", h.Name)
		},
	},
	{
		key: "partition", title: "balancers cut off from one another, clients see all", lasts: hang, two: split,
		do: func(_ context.Context, v *venue, h *lab.Host) error {
			return v.World.Partition([]*lab.Host{h}, othersOf(v, h))
		}, undo: heal,
	},
	{
		key: "cut", title: "holder cut off from all", moves: true, more: true,
		do: cutOff, undo: heal,
	},
	{
		key: "unheard", title: "the others do not hear the holder (one way)", lasts: hang, two: split, more: true,
		do: func(_ context.Context, v *venue, h *lab.Host) error { return oneWay(v, h, true) }, undo: heal,
	},
	{
		key: "deaf", title: "the holder does not hear the others (one way)", lasts: hang, two: split, more: true,
		do: func(_ context.Context, v *venue, h *lab.Host) error { return oneWay(v, h, false) }, undo: heal,
	},
	{
		key: "overload", title: "nothing wrong, but the machine overloaded", once: true, do: overloaded, undo: nothing,
	},
})))

// overloaded burns the processors for as long as was asked, twice as many threads as there are.
func overloaded(ctx context.Context, v *venue, _ *lab.Host) error {
	var burners []*lab.Process
	defer func() {
		for _, p := range burners {
			p.Kill()
		}
	}()
	for range 2 * runtime.NumCPU() {
		p, err := v.Client.Start(lab.Command("/bin/sh", "-c", "while :; do :; done"))
		if err != nil {
			return err
		}
		burners = append(burners, p)
	}
	return sleep(ctx, v.overload)
}

// action is something that happens to a host.
type action = func(context.Context, *venue, *lab.Host) error

// briefly has a fault last for less than keepalived's default detection time and skein's grace.
func briefly(begin, end action) action {
	return func(ctx context.Context, v *venue, h *lab.Host) error {
		return errors.Join(begin(ctx, v, h), sleep(ctx, 1500*millisecond), end(ctx, v, h))
	}
}

func pauseHost(_ context.Context, _ *venue, h *lab.Host) error  { return h.Pause() }
func resumeHost(_ context.Context, _ *venue, h *lab.Host) error { return h.Resume() }
func cutOff(_ context.Context, v *venue, h *lab.Host) error     { return v.World.Cut(h) }

func nothing(context.Context, *venue, *lab.Host) error { return nil }

// scenarioOf returns the scenario of that key, or nil.
func scenarioOf(key string) *scenario {
	if i := slices.IndexFunc(scenarios, func(s scenario) bool { return s.key == key }); i >= 0 {
		return &scenarios[i]
	}
	return nil
}

// killAll has everything die in one instant: what dies first cannot warn the others, nor can those say goodbye.
func killAll(_ context.Context, _ *venue, h *lab.Host) error {
	return errors.Join(h.Signal(unix.SIGSTOP), h.Kill())
}

func start(ctx context.Context, v *venue, h *lab.Host) error { return v.start(ctx, h) }

// startAfresh is start with a new guard. One that remembers crashes would keep its node unfit for
// up to 30 s.
func startAfresh(ctx context.Context, v *venue, h *lab.Host) error {
	if _, isSkein := v.contender.(*cluster); isSkein {
		if err := h.Kill(); err != nil {
			return err
		}
	}
	return v.start(ctx, h)
}

func heal(_ context.Context, v *venue, _ *lab.Host) error { return v.World.Heal() }

// othersOf are all who have a say in the address, but h.
func othersOf(v *venue, h *lab.Host) []*lab.Host {
	return slices.DeleteFunc(slices.Clone(v.voters()), func(o *lab.Host) bool { return o == h })
}

// oneWay cuts what h says to the others, or what they say to h.
func oneWay(v *venue, h *lab.Host, says bool) error {
	for _, o := range othersOf(v, h) {
		from, to := h, o
		if !says {
			from, to = to, from
		}
		if err := v.World.CutOneWay(from, to); err != nil {
			return err
		}
	}
	return nil
}

func freeze(_ context.Context, v *venue, h *lab.Host) (err error) {
	v.thaw, err = v.freezeLoop(h)
	return err
}

func thaw(_ context.Context, v *venue, _ *lab.Host) error {
	thaw := v.thaw
	v.thaw = nil
	return thaw()
}
