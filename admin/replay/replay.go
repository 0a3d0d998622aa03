// Package replay decides requests under two revisions, and reports what differs. They are from the
// sample of a node's traffic, or derived from the rules of both revisions.
//
// It sends nothing, and the decisions are those of package admission.
//
// It is not meant for other programs.
package replay

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
	"github.com/skeinlb/skein/state"
)

// Revision is a configuration with its runtime changes.
type Revision struct {
	Config *config.Config
	decision.Runtime

	Certificates map[string]Certificate // These are the imported ones, as far as they are known.
}

// RevisionOf returns the revision of a view.
func RevisionOf(v *state.View) Revision {
	return Revision{Config: v.Config, Runtime: decision.RuntimeOf(v)}
}

// Change is a step from one revision to another, compiled.
type Change struct {
	before, after *side
	places        map[place]*move
	assumed       assumptions
	audience      audience

	// TrialBegan is set if the change consists of several revisions. It is when the first of them
	// was made. What those before the last have served is no baseline, since it has their faults.
	TrialBegan time.Time
}

// place is where the sample says that a request has arrived.
type place struct {
	frontend string
	port     uint16
}

// move is what listens at a place in both revisions.
type move struct {
	before, after *listener // after is nil if nothing would listen there.
	unsure        bool      // The addresses of the place would go to different frontends.
}

// listener returns where the clients of m connect.
func (m *move) listener() *listener { return cmp.Or(m.before, m.after) }

// NewChange compiles both revisions. served is the configuration that the node serves, with the
// networks that the sources of its lists have. It may be nil.
func NewChange(before, after Revision, served *config.Config) (*Change, error) {
	c := &Change{places: map[place]*move{}}
	var err error
	if c.before, err = newSide(before, before.Config, served, &c.assumed); err != nil {
		return nil, err
	}
	c.before.old = true
	c.after, err = newSide(after, before.Config, served, &c.assumed)
	return c, err
}

// moveOf returns what listens at the place of e. It returns nil if an older revision has served e.
func (c *Change) moveOf(e *sample.Entry) *move {
	at := place{e.Frontend, e.Port}
	m, known := c.places[at]
	if known {
		return m
	}
	own := slices.ContainsFunc(c.before.at(e.Port), func(l *listener) bool { return l.front.Name == e.Frontend })
	for _, old := range c.before.at(e.Port) {
		// In a watch, the new revision may have served e under another name.
		if next, _ := c.after.listenerFor(old.Listener, e.Port); old.front.Name != e.Frontend && (own || next == nil || next.front.Name != e.Frontend) {
			continue
		}
		next, unsure := c.after.listenerFor(old.Listener, e.Port)
		if m == nil {
			m = &move{before: old, after: next}
		}
		m.unsure = m.unsure || unsure || (next == nil) != (m.after == nil) || next != nil && next.front != m.after.front
		if old != m.before {
			first := *m.before
			first.only = netip.Addr{}
			m.before = &first
		}
	}
	c.places[at] = m
	return m
}

// outcomes returns what both revisions make of e. ok is false if an older revision has served it.
func (c *Change) outcomes(e *sample.Entry) (was, is outcome, ok bool) {
	m := c.moveOf(e)
	if m == nil {
		return was, is, false
	}
	w, _ := c.settle(c.worlds(m, e))
	return w.was, w.is, true
}

// Effect returns what the change would do to the traffic of the sample.
func (c *Change) Effect(samples []*sample.Snapshot, now time.Time) *document.Effect {
	type key struct {
		verdict
		connections bool
		unless      string
	}
	c.survey(samples, now)
	changed := changedParts{c: c, known: map[[3]string]bool{}}
	own, index := &document.Effect{}, map[key]int{}
	for _, s := range samples {
		for e := range s.Since(now.Add(-sample.Window)) {
			m := c.moveOf(e)
			if m == nil {
				continue
			}
			w, unless := c.settle(possible(c.worlds(m, e), e))
			k := key{c.compare(&w.was, &w.is, e), !e.Request, unless}
			if e.Current && !c.keptOut(k.kind, &w.was) && endsError(&w.was, &w.is, &changed) {
				own.Errors += int64(e.Weight)
			}
			own.Sampled++
			own.Seconds = max(own.Seconds, now.Sub(time.Unix(0, e.At)).Seconds())
			if e.Request {
				own.Requests += int64(e.Weight)
			} else {
				own.Connections += int64(e.Weight)
			}
			if k.kind == "" {
				continue
			}
			if _, known := index[k]; !known {
				index[k] = len(own.Groups)
				own.Groups = append(own.Groups, document.EffectGroup{Kind: k.kind, Connections: k.connections, What: k.what, Cause: k.cause, Name: k.name, Unless: unless})
			}
			g := &own.Groups[index[k]]
			g.Count += int64(e.Weight)
			if len(g.Examples) < 3 && !slices.Contains(g.Examples, c.before.example(e)) {
				g.Examples = append(g.Examples, c.before.example(e))
			}
		}
	}
	all := &document.Effect{}
	all.Merge(own)
	return all
}

// keptOut reports whether an access rule that the change lifts has only done its job. That is no
// error, or one stranger's request would let a rollback open the site.
func (c *Change) keptOut(kind document.EffectKind, was *outcome) bool {
	lifted := kind == document.EffectOpened || kind == document.EffectLoginLost || kind == document.EffectAdmitted
	return lifted && was.entry.Status < 500 && !c.audience.lockedOut[routeClient{was.route, was.client}]
}

// endsError reports whether a request has failed, and the change concerns the reason.
func endsError(was, is *outcome, changed *changedParts) bool {
	status := was.entry.Status
	switch {
	case was.refused:
		return !is.refused && !isProbe(was.path) || was.status >= 500 && is.status != was.status
	case status < 400, status < 500 && (is.refused || isProbe(was.path)):
		return false
	}
	return was.backend != is.backend || slices.ContainsFunc(is.backends, changed.backend) || changed.rules(was, is)
}
