package host

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// settles is how long an address may be on its way to this node, and this node on its way to being fit, before hooks hear how it stands: what has begun comes from nowhere, and
// nobody wants to hear that it is not here yet.
const settles = 5 * time.Second

// VIP is a virtual address of the configuration, as it stands here.
type VIP struct {
	Held      bool
	Alone     bool // It is held without a majority.
	Addresses []netip.Prefix
	Interface string

	// Fault is why this host cannot serve the VIP, or "". Events carry it as their Why.
	Fault string `json:"-"`
}

// Now is how it stands with all that hooks hear of.
type Now struct {
	VIPs map[string]VIP
	Fit  bool
	Why  string // it is not fit

	Present []Event // These bring an added hook into the state; see Standing.Present.
}

// isTrue reports whether an event still describes the state.
func (n *Now) isTrue(e Event) bool {
	v := n.VIPs[e.Name]
	switch {
	case e.Kind == config.HookStop:
		return true
	case e.Name == "":
		return n.Fit == (e.Kind == config.HookFit)
	case e.Kind == config.HookUnfit:
		return v.Fault != ""
	}
	return v.Held == e.findsHeld()
}

// Event is what a hook is told. A fault has two kinds of events: those without a Name are about
// the node, and are for hooks with `on`. Those with a Name are for hooks that follow a state.
type Event struct {
	Kind  config.HookEvent
	Name  string // of the VIP; "": it is about the node
	VIP   VIP
	Why   string // of unfit
	First bool   // it is no change, but how it stands since this agent began
}

// String returns the event as logs and alarms name it.
func (e Event) String() string { return strings.TrimSpace(string(e.Kind) + " " + e.Name) }

// findsHeld reports whether e says that this node serves the VIP: it has taken it, or has kept it
// through a fault.
func (e Event) findsHeld() bool {
	return e.Kind == config.HookHeld || e.Kind == config.HookFit && e.VIP.Held
}

// isFaultOfVIP reports whether e is the beginning or the end of one VIP's fault.
func (e Event) isFaultOfVIP() bool {
	return e.Name != "" && (e.Kind == config.HookUnfit || e.Kind == config.HookFit)
}

// Standing is what hooks were told last. It belongs to one goroutine.
type Standing struct {
	vips    map[string]told
	healthy map[string]told // by VIP: whether it has no fault
	fit     told
}

type told struct {
	said  bool // they were told anything
	is    bool // held, or fit
	vip   VIP
	since time.Time // not said: since when there was something to say
}

// Follow returns a Standing that goes on where another agent has ended. That agent held some of
// the VIPs, had a fault for some, and was fit or not.
func Follow(vips, held, faulty []string, fit bool) *Standing {
	s := &Standing{vips: map[string]told{}, healthy: map[string]told{}, fit: told{said: true, is: fit}}
	for _, name := range vips {
		s.vips[name] = told{said: true, is: slices.Contains(held, name)}
		s.healthy[name] = told{said: true, is: true}
	}
	for _, name := range faulty {
		s.healthy[name] = told{said: true}
	}
	return s
}

// Begin returns a Standing for which now is nothing new.
func Begin(now Now) *Standing {
	var vips, held, faulty []string
	for name, v := range now.VIPs {
		vips = append(vips, name)
		if v.Held {
			held = append(held, name)
		}
		if v.Fault != "" {
			faulty = append(faulty, name)
		}
	}
	return Follow(vips, held, faulty, now.Fit)
}

// Said returns what Follow takes.
func (s *Standing) Said() (vips, held, faulty []string, fit bool) {
	for _, name := range slices.Sorted(maps.Keys(s.vips)) {
		if t := s.vips[name]; t.said {
			if vips = append(vips, name); t.is {
				held = append(held, name)
			}
		}
		if t := s.healthy[name]; t.said && !t.is {
			faulty = append(faulty, name)
		}
	}
	return vips, held, faulty, !s.fit.said || s.fit.is
}

// Next returns what has changed, and when there may be more to say although nothing changes; zero: never.
func (s *Standing) Next(at time.Time, now Now) (events []Event, again time.Time) {
	if s.vips == nil {
		s.vips, s.healthy = map[string]told{}, map[string]told{}
	}
	wait := func(t time.Time) {
		if !t.IsZero() && (again.IsZero() || t.Before(again)) {
			again = t
		}
	}
	// What is given up comes first: a program may well move something from one to the other.
	for _, held := range []bool{false, true} {
		for _, name := range slices.Sorted(maps.Keys(now.VIPs)) {
			v := now.VIPs[name]
			if v.Held != held {
				continue
			}
			t, say, first, later := s.vips[name].next(at, held)
			t.vip = v
			s.vips[name] = t
			wait(later)
			if say {
				events = append(events, Event{Kind: kind(held, config.HookHeld, config.HookReleased), Name: name, VIP: v, First: first && !held})
			}
			fault, later := s.nextFault(at, name, v, say)
			events = append(events, fault...)
			wait(later)
		}
		for _, name := range slices.Sorted(maps.Keys(s.vips)) {
			if _, known := now.VIPs[name]; known || held {
				continue
			}
			if t := s.vips[name]; t.said && t.is {
				events = append(events, Event{Kind: config.HookReleased, Name: name, VIP: t.vip})
			}
			delete(s.vips, name)
			delete(s.healthy, name)
		}
	}
	t, say, first, later := s.fit.next(at, now.Fit)
	s.fit = t
	wait(later)
	if say && !(first && now.Fit) { // a node that starts well is no news
		events = append(events, Event{Kind: kind(now.Fit, config.HookFit, config.HookUnfit), Why: now.Why, First: first})
	}
	return events, again
}

// Present returns the events that report what hooks were last told of each VIP, after Next has got
// now. A VIP that is still settling has none, because its first event is yet to come.
func (s *Standing) Present(now Now) (events []Event) {
	for _, held := range []bool{false, true} { // The order is that of Next.
		for _, name := range slices.Sorted(maps.Keys(now.VIPs)) {
			v := now.VIPs[name]
			if v.Held != held {
				continue
			}
			if s.vips[name].said {
				events = append(events, Event{Kind: kind(held, config.HookHeld, config.HookReleased), Name: name, VIP: v, First: true})
			}
			if t := s.healthy[name]; t.said && !t.is {
				events = append(events, Event{Kind: config.HookUnfit, Name: name, VIP: v, Why: v.Fault, First: true})
			}
		}
	}
	return events
}

// nextFault returns the event about a VIP's fault, if there is one. moved is whether the VIP has
// just had an event of its own.
//
// The last event names the state. So a host that releases the VIP during a fault reports the fault
// again, and the end of a fault needs no event beside a move.
func (s *Standing) nextFault(at time.Time, name string, v VIP, moved bool) (events []Event, later time.Time) {
	t, changed, first, later := s.healthy[name].next(at, v.Fault == "")
	s.healthy[name] = t
	faulty, released := t.said && !t.is, moved && !v.Held
	switch {
	case faulty && (changed || released):
		events = []Event{{Kind: config.HookUnfit, Name: name, VIP: v, Why: v.Fault, First: first}}
	case changed && !first && !moved:
		events = []Event{{Kind: config.HookFit, Name: name, VIP: v}}
	}
	return events, later
}

// next takes in how it is. What was never told is told at once if it is so, and if it isn't when it had time to settle.
func (t told) next(at time.Time, is bool) (next told, say, first bool, later time.Time) {
	switch {
	case t.said && t.is == is:
		return t, false, false, time.Time{}
	case t.said, is:
		return told{said: true, is: is}, true, !t.said, time.Time{}
	case t.since.IsZero():
		t.since = at
	}
	if due := t.since.Add(settles); at.Before(due) {
		return t, false, false, due
	}
	return told{said: true}, true, true, time.Time{}
}

func kind(is bool, yes, no config.HookEvent) config.HookEvent {
	if is {
		return yes
	}
	return no
}

// env is what a program is told of an event.
func (e Event) env(node string) []string {
	var addresses []string
	for _, a := range e.VIP.Addresses {
		addresses = append(addresses, a.String())
	}
	env := []string{"SKEIN_EVENT=" + string(e.Kind), "SKEIN_NODE=" + node, "SKEIN_VIP=" + e.Name,
		"SKEIN_ADDRESSES=" + strings.Join(addresses, " "), "SKEIN_INTERFACE=" + e.VIP.Interface,
		"SKEIN_WHY=" + strings.ReplaceAll(Plain(e.Why), "\n", " "), "SKEIN_FIRST=no"}
	if e.First {
		env[len(env)-1] = "SKEIN_FIRST=yes"
	}
	if e.VIP.Alone {
		env = append(env, "SKEIN_WITHOUT_MAJORITY=yes")
	}
	return env
}
