// Package incident turns all that is wrong with a cluster into few messages for people.
//
// It detects nothing: its input is the status. It has no clock and does no I/O.
// The one rule: problems that share a root, or begin together, get one message at their beginning
// and one at their end. But a failing site that no open message has named is news.
//
// It is not meant for other programs.
package incident

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/outcome"
)

// Problem is one thing that is wrong now.
type Problem struct {
	Key   string // It stays the same while the problem lasts.
	Roots []outcome.Root
	// Follows are the roots of worse problems. Their incidents cover this one, but not the reverse.
	Follows []outcome.Root
	// Unknown means that nobody can tell whether it is there. It opens no incident, and ends none.
	Unknown bool
	// Outage means that clients suffer. Otherwise only a reserve is lost.
	Outage  bool
	Delay   time.Duration // It must last so long to be worth a message.
	Subject string        // of the cluster's events about it, if its delay is long
	What    string
	Hint    string // The next step, if one is known.

	// Only a failing site has the following.
	Site   string // its display name
	Lead   string // the key of the problem with which its text begins
	Record string // the ID of its incident in the traffic history, if it has one
	// Aliases are the other keys under which a message may have reported it.
	Aliases []outcome.Root
	// Worsens is the key of the lesser problem that it may have begun as.
	Worsens outcome.Root
}

// Message is the beginning or the end of an incident.
type Message struct {
	ID           string // It is the same in both.
	At           time.Time
	Over, Outage bool
	What, Why    string

	// Sites names those whose clients fail, with the verb for the end: "a, b have".
	Sites  string
	Record string // that of the leading problem

	roots   rootSet
	oneShot bool
}

// rootSet has the checksums of roots, which are short enough to be stored in an event.
type rootSet map[uint32]bool

func rootsOf(p *Problem) rootSet {
	return setOf(append([]outcome.Root{outcome.Root(p.Key)}, p.Roots...))
}

func setOf(roots []outcome.Root) rootSet {
	set := rootSet{}
	for _, r := range roots {
		set[crc32.ChecksumIEEE([]byte(r))] = true
	}
	return set
}

func (p *Problem) isServer() bool { return p.Subject != "" }

func (p *Problem) related(o Problem) bool { return rootsOf(p).meets(rootsOf(&o)) }

func (s rootSet) meets(o rootSet) bool {
	for r := range o {
		if s[r] {
			return true
		}
	}
	return false
}

func (s rootSet) add(o rootSet) { maps.Copy(s, o) }

const (
	together = outcome.Together
	// unfolding is the time in which an outage shows its extent, and checks find its servers. It
	// counts from when a node learns of the message, because that does not store what came later.
	unfolding = time.Minute
)

// incident is one whose beginning some node has sent.
type incident struct {
	Message
	last    time.Time // When it last had a problem.
	learned time.Time
}

// Tracker has the incidents that go on. Every node has one, so that any can send their ends. The
// zero value is ready.
type Tracker struct {
	open  []*incident
	since map[string]time.Time // For each present problem.
}

// Step takes all present problems. If this node is the one that sends, it returns the due messages.
func (t *Tracker) Step(now time.Time, problems []Problem, sends bool) (due []Message) {
	since := make(map[string]time.Time, len(problems))
	for _, p := range problems {
		since[p.Key] = cmp.Or(t.since[p.Key], now)
	}
	t.since = since
	// Outages come first, because they explain the loss of reserves.
	for _, outage := range []bool{true, false} {
		problems = slices.DeleteFunc(slices.Clone(problems), func(p Problem) bool { return t.absorbs(now, &p) || p.Unknown })
		ripe := slices.IndexFunc(problems, func(p Problem) bool { return p.Outage == outage && now.Sub(since[p.Key]) >= p.Delay })
		if sends && ripe >= 0 {
			due = append(due, t.begin(now, problems[ripe], problems))
		}
	}
	t.open = slices.DeleteFunc(t.open, func(in *incident) bool {
		over := sends && now.Sub(in.last) >= outcome.Relapse
		if over {
			due = append(due, in.ending(now))
		}
		return over
	})
	return due
}

// absorbs reports whether an incident covers p. An outage covers a lost reserve, but does not last
// by it. So a reserve that stays lost gets its own message afterwards.
func (t *Tracker) absorbs(now time.Time, p *Problem) (covered bool) {
	if p.Site != "" {
		return t.absorbsSite(now, p)
	}
	roots, worse := rootsOf(p), setOf(p.Follows)
	for _, in := range t.open {
		covered = covered || !p.Outage && in.roots.meets(worse)
		// Only an outage is reported so early that its other symptoms may come after the message.
		simultaneous := in.Outage && p.Outage && t.since[p.Key].Sub(in.At).Abs() <= together
		// A page that stays broken must not hide the later loss of one of its servers.
		later := in.Outage && p.isServer() && !in.has(outcome.Root(p.Key)) && t.since[p.Key].Sub(in.learned) > unfolding
		if !simultaneous && (!in.roots.meets(roots) || later) {
			continue
		}
		if in.Outage == p.Outage {
			in.last = now
			in.roots.add(setOf([]outcome.Root{outcome.Root(p.Key)}))
		}
		// A later problem must not add causes that the message has not had, or it would hide them.
		if in.Outage == p.Outage && now.Sub(in.At) <= together {
			in.roots.add(roots)
		}
		covered = covered || in.Outage || !p.Outage
	}
	return covered
}

// absorbsSite reports whether an incident covers a failing site. A shared root is enough only for
// sites that fail together: one that fails later is news.
func (t *Tracker) absorbsSite(now time.Time, p *Problem) (covered bool) {
	for _, in := range t.open {
		if in.Outage && (in.has(outcome.Root(p.Key)) || in.has(p.Aliases...)) {
			in.last, covered = now, true
		}
	}
	if covered {
		return true
	}
	since := t.since[p.Key]
	for _, in := range t.open {
		joins := since.Sub(in.At).Abs() <= together && in.has(p.Roots...)
		unfolds := since.Sub(in.learned) <= unfolding && in.has(p.Worsens)
		if in.Outage && (joins || unfolds) {
			in.last = now
			in.roots.add(rootsOf(p))
			return true
		}
	}
	return false
}

func (in *incident) has(roots ...outcome.Root) bool { return in.roots.meets(setOf(roots)) }

// begin opens an incident for first, and for those of all that belong to it.
func (t *Tracker) begin(now time.Time, first Problem, all []Problem) Message {
	m := Message{At: now, Outage: first.Outage, roots: rootsOf(&first)}
	m.ID = fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Append(nil, first.Key, now.UnixNano())))
	var parts []Problem
	for _, p := range all {
		roots := rootsOf(&p)
		related := m.roots.meets(roots) || t.since[p.Key].Sub(t.since[first.Key]).Abs() <= together
		if related && (m.Outage || !p.Outage) {
			m.roots.add(roots)
			parts = append(parts, p)
		}
	}
	m.describe(&first, parts)
	if first.Worsens != "" && slices.ContainsFunc(t.open, func(in *incident) bool { return in.has(first.Worsens) }) {
		m.Sites = "" // The end of this incident does not mean that they are healthy.
	}
	t.Learn(now, m)
	return m
}

// Learn takes a message that any node has sent.
func (t *Tracker) Learn(now time.Time, m Message) {
	same := func(in *incident) bool { return in.ID == m.ID }
	if m.Over {
		t.open = slices.DeleteFunc(t.open, same)
	} else if i := slices.IndexFunc(t.open, same); i >= 0 {
		t.open[i].Sites = cmp.Or(t.open[i].Sites, m.Sites) // The cluster's events lack them.
	} else {
		t.open = append(t.open, &incident{Message: m, last: now, learned: now})
	}
}
