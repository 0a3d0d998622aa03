package arrival

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

const (
	followWithin = 4 * time.Second // A lost SYN is repeated after 1 s and 3 s.
	askTimeout   = 2 * time.Second

	// alarmFor is how long the alarm lasts. Only another move can show that the cause is gone.
	alarmFor = 10 * time.Minute
)

// move names a VIP and the node that it has moved to.
type move struct{ vip, to string }

// unfollowed is a move that clients have not followed.
type unfollowed struct {
	at        time.Time
	takenBack bool
	lost      string
}

// departure is a planned move away from here.
type departure struct {
	state.Placement
	frontends []string
	before    outcome.Tally
}

// loss describes the successes that are lost at a node, or returns "".
func (d *departure) loss(node string, arrived bool, after outcome.Tally) string {
	switch {
	case !arrived:
		return "no traffic has reached " + node
	case outcome.Worse(d.before, after, outcome.ErrorRise):
		return fmt.Sprintf("%.0f %% of the requests fail at %s", 100*after.Share(), node)
	case outcome.Deserted(d.before, after):
		return fmt.Sprintf("only %d of about %d clients are served at %s", after.Clients, d.before.Clients, node)
	}
	return ""
}

// after returns what the new holder reports. kept are the clients of connections that have stayed.
func (d *departure) after(s document.Served, kept int) outcome.Tally {
	if !s.Recent.Counted {
		return d.before
	}
	return outcome.Exact(s.Recent.Requests, s.Recent.Failed, s.Recent.Clients+kept)
}

// departures returns the planned moves between two views that have taken steady traffic from here.
func (w *Watcher) departures(before, view *state.View) (all []departure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, m := range w.meters {
		p := view.Placements[name]
		if c := view.Config.VIP(name); c != nil && c.Provider != nil {
			continue // Its clients follow when the provider does, which has an alarm of its own.
		}
		if before.Placements[name].Node == w.Node && p.Node != w.Node && p.Drain > 0 && m.steady() {
			m.judged = time.Now().Add(followWithin + askTimeout)
			m.judging, m.lost = m.judging+1, ""
			all = append(all, departure{p, m.frontends, w.Outcomes.Recent(m.frontends, time.Now().Add(-followWithin))})
		}
	}
	return all
}

// judge takes a move back unless the new holder serves the clients.
func (w *Watcher) judge(ctx context.Context, d departure) {
	p, key, began := d.Placement, move{d.VIP, d.Node}, time.Now()
	decided := sync.OnceFunc(func() { w.update(p.VIP, func(m *meter) { m.judging-- }) })
	defer decided()
	var served document.Served
	var holds bool
	var after outcome.Tally
	over := w.poll(ctx, followWithin, func() bool {
		served, holds = w.ask(ctx, key)
		after = d.after(served, w.Outcomes.Recent(d.frontends, began.Add(2*sampleEvery)).Clients)
		return served.Arrived && outcome.Recovered(d.before, after) || w.Views.Get().Placements[p.VIP].Epoch != p.Epoch
	})
	lost := d.loss(p.Node, served.Arrived || w.inspect(p.VIP, (*meter).lingering), after)
	if served.Arrived && lost == "" {
		w.mu.Lock()
		delete(w.unfollowed, key)
		w.mu.Unlock()
	}
	if over || !holds || ctx.Err() != nil || lost == "" {
		return
	}
	w.update(p.VIP, func(m *meter) { m.lost = lost })
	w.mu.Lock()
	insisted := w.unfollowed[key] != nil && !p.Asked // The leader has a reason against this node.
	w.mu.Unlock()
	finding := &unfollowed{at: time.Now(), lost: lost, takenBack: !insisted && w.MayHold(p.VIP)}
	if finding.takenBack && !w.takeBack(ctx, d, lost) {
		return
	}
	w.mu.Lock()
	w.unfollowed[key] = finding
	w.mu.Unlock()
	decided()

	// The alarm ends when that node serves the clients, by whatever move.
	w.poll(ctx, alarmFor, func() bool {
		now, holds := w.ask(ctx, key)
		serves := holds && outcome.Recovered(d.before, d.after(now, 0))
		cameAtLast := !served.Arrived && now.At.After(served.At)
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.unfollowed[key] == finding && (cameAtLast || serves && now.Arrived) {
			delete(w.unfollowed, key)
		}
		return w.unfollowed[key] != finding
	})
}

// takeBack undoes a move, and reports whether the clients have returned. If they have not, their
// traffic has ended by itself, and the move is made again.
func (w *Watcher) takeBack(ctx context.Context, d departure, why string) bool {
	p, began := d.Placement, time.Now()
	// The VIP is pinned here, or failback would repeat the move.
	back := state.Move{VIP: p.VIP, Node: w.Node, Expect: p.Epoch, Drain: p.Drain, Asked: true}
	if !w.propose(ctx, back, why) {
		return false // Another VIP of its group was first, or the VIP has moved on.
	}
	returned := w.poll(ctx, followWithin, func() bool {
		arrived, after := w.inspect(p.VIP, func(m *meter) bool { return m.served.After(began) }), w.Outcomes.Recent(d.frontends, began)
		return d.loss(w.Node, arrived, after) == "" && (!after.Fails() || d.before.Fails())
	})
	if now := w.Views.Get().Placements[p.VIP]; !returned && now.Node == w.Node && ctx.Err() == nil {
		redo := state.Move{VIP: p.VIP, Node: p.Node, Expect: now.Epoch, Drain: p.Drain, Asked: p.Asked}
		w.propose(ctx, redo, "the clients are not served at "+w.Node+" either")
	}
	return returned
}

// ask returns what the target of a move has served, and whether it holds the VIP and counts
// clients.
func (w *Watcher) ask(ctx context.Context, m move) (served document.Served, holds bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r := w.Report(ctx, m.to)
	if r == nil {
		return served, false
	}
	return r.ServedAt(m.vip), slices.ContainsFunc(r.VIPs, func(h document.HeldVIP) bool { return h.Name == m.vip && !h.VRRP.Standby() })
}

// poll calls done once a second, and reports whether it has returned true within the time.
func (w *Watcher) poll(ctx context.Context, within time.Duration, done func() bool) bool {
	for end := time.Now().Add(within); time.Now().Before(end); {
		if !watch.Next(ctx, time.After(sampleEvery)) {
			return false
		}
		if done() {
			return true
		}
	}
	return false
}

// inspect returns f of the meter of a VIP, or false if the VIP is gone.
func (w *Watcher) inspect(vip string, f func(*meter) bool) bool {
	w.sample(w.Views.Get(), w.Guard.Get(), true)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.meters[vip] != nil && f(w.meters[vip])
}

// update changes the meter of a VIP, unless the VIP is gone.
func (w *Watcher) update(vip string, f func(*meter)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.meters[vip]; m != nil {
		f(m)
	}
}

// propose reports whether a move was made. The leader moves the rest of a group.
func (w *Watcher) propose(ctx context.Context, m state.Move, why string) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	m.By, m.At = "node "+w.Node, time.Now()
	err := w.Propose(ctx, w.Views.Get().Annotate(m, state.Annotation{Why: why}))
	w.Log.Warn("traffic did not follow a switchover", "vip", m.VIP, "to", m.Node, "why", why, "err", err)
	return err == nil
}

// alarms returns an alarm for each recent finding, and forgets the others. w.mu is held.
func (w *Watcher) alarms(view *state.View, now time.Time) (as fact.Set) {
	maps.DeleteFunc(w.unfollowed, func(key move, u *unfollowed) bool {
		_, member := view.Node(key.to)
		return !member || w.meters[key.vip] == nil || now.Sub(u.at) > alarmFor
	})
	order := func(a, b move) int { return cmp.Or(cmp.Compare(a.vip, b.vip), cmp.Compare(a.to, b.to)) }
	for _, key := range slices.SortedFunc(maps.Keys(w.unfollowed), order) {
		hint := "check the firewall of " + key.to + ", and whether switches and routers accept its announcements. " +
			"`skein vip rehearse " + key.vip + "` tries again"
		if w.unfollowed[key].takenBack {
			as.Add(fact.MoveTakenBack, key.vip+" "+key.to, hint, "traffic did not follow vip %s to %s, so it was moved back to %s: %s", key.vip, key.to, w.Node, w.unfollowed[key].lost)
		} else if view.Placements[key.vip].Node == key.to {
			as.Add(fact.MoveNotFollowed, key.vip+" "+key.to, hint, "%s since vip %s moved there, and %s cannot take it back", w.unfollowed[key].lost, key.vip, w.Node)
		}
	}
	return as
}
