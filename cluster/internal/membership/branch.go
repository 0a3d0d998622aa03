package membership

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

// branch is what one side has done since two histories parted.
type branch struct {
	*Side
	peer      *branch
	takeovers []state.Takeover
	entries   []state.Past // as far as its history still has them
}

func branchesOf(a, b *Side) (x, y *branch) {
	x = &branch{Side: a, takeovers: takeoversSince(a, b), entries: a.changesLostTo(b)}
	y = &branch{Side: b, takeovers: takeoversSince(b, a), entries: b.changesLostTo(a)}
	x.peer, y.peer = y, x
	x.entries = slices.DeleteFunc(x.entries, x.peerHasDropped)
	y.entries = slices.DeleteFunc(y.entries, y.peerHasDropped)
	return x, y
}

// peerHasDropped finds a shared entry that looks new only because the peer's clock is behind.
func (b *branch) peerHasDropped(p state.Past) bool {
	fork, known := b.fork()
	if len(b.peer.History) == 0 || known && p.Index > fork {
		return false
	}
	oldest := b.peer.History[0]
	return p.Index < oldest.Index && b.compareTimes(p.At, oldest.At) <= 0
}

// takeoversSince returns the takeovers of s after the last one that other has too.
func takeoversSince(s, other *Side) []state.Takeover {
	for i, t := range slices.Backward(s.Takeovers) {
		if slices.Contains(other.Takeovers, t) {
			return s.Takeovers[i+1:]
		}
	}
	return s.Takeovers
}

// fork returns an index after which the histories have nothing in common. A reverted disk leaves
// no takeover, and then none is known.
func (b *branch) fork() (index uint64, known bool) {
	for _, t := range slices.Concat(b.takeovers, b.peer.takeovers) {
		if !known || t.After < index {
			index, known = t.After, true
		}
	}
	return index, known
}

// truncated reports whether the history may have dropped some of the branch's changes.
func (b *branch) truncated() bool {
	if len(b.entries) == 0 {
		return false
	}
	oldest := b.History[0].Index
	return oldest == b.entries[0].Index || len(b.takeovers) > 0 && oldest >= b.takeovers[0].Index
}

// automatic reports whether an author is a node, and not an operator.
func (b *branch) automatic(author string) bool {
	is := func(name string) bool { return author == NodeAuthor(name) }
	return slices.ContainsFunc(b.Inventory.Nodes, is) || slices.ContainsFunc(b.peer.Inventory.Nodes, is)
}

// lastTakeover returns the index of the branch's newest takeover of that origin, or 0.
func (b *branch) lastTakeover(want Origin) uint64 {
	for _, t := range slices.Backward(b.takeovers) {
		origin := originOf(t)
		byOperator := func(p state.Past) bool { return p.Index == t.Index && !b.automatic(p.By) }
		if origin == unrecorded && slices.ContainsFunc(b.History, byOperator) {
			origin = Typed
		}
		if origin == want {
			return t.Index
		}
	}
	return 0
}

// compareTimes compares a time of b with one of its peer. A zero time is before all others. The
// offset of the clocks counts in whole seconds, because its measurement includes the network's delay.
func (b *branch) compareTimes(own, theirs time.Time) int {
	if own.IsZero() || theirs.IsZero() {
		return compareBools(!own.IsZero(), !theirs.IsZero())
	}
	return own.Compare(theirs.Add(b.Now.Sub(b.peer.Now).Truncate(time.Second)))
}

// revisions returns the branch's configurations, from the first one by an operator. An automatic
// undo before that only shows that this side has missed a confirmation.
func (b *branch) revisions() []Revision {
	all := b.Inventory.Revisions
	first := slices.IndexFunc(all, func(r Revision) bool { return !b.peerHas(r) && !b.automatic(r.By) })
	if first < 0 {
		return nil
	}
	return all[first:]
}

func (b *branch) peerHas(r Revision) bool {
	theirs := b.peer.Inventory.Revisions
	if len(theirs) == 0 || r.Number >= theirs[0].Number {
		return slices.ContainsFunc(theirs, func(o Revision) bool { return o.Index == r.Index && o.At.Equal(r.At) })
	}
	// The peer no longer keeps revisions of that age.
	if fork, known := b.fork(); known && r.Index > fork {
		return false
	}
	// A reverted disk gives a recent revision an old number. Either clock may have dated it.
	return !r.At.After(theirs[0].At) || b.compareTimes(r.At, theirs[0].At) <= 0
}

// unsharedRevisions is revisions without the deployments that have reached both sides.
func (b *branch) unsharedRevisions() []Revision {
	if b.Text == b.peer.Text {
		return nil
	}
	own, theirs := b.revisions(), b.peer.revisions()
	own, theirs = b.peer.skipReplayed(theirs, own), b.skipReplayed(own, theirs)
	for len(own) > 0 && len(theirs) > 0 && own[0].Sum == theirs[0].Sum {
		own, theirs = own[1:], theirs[1:]
	}
	return own
}

// skipReplayed returns theirs from the revision at which own begins, if b has lost its log. Such a
// host loads its file again, and so skips the revisions between its snapshot and that file.
func (b *branch) skipReplayed(own, theirs []Revision) []Revision {
	if len(own) == 0 || !b.peer.outlasts() {
		return theirs
	}
	return theirs[max(0, slices.IndexFunc(theirs, func(r Revision) bool { return r.Sum == own[0].Sum })):]
}

// changes is what operators have done on one side only.
type changes struct {
	revisions  []Revision
	configured time.Time // when an operator has made the last of them
	others     []state.Past
	// unverified has the entries that both sides have, but without a value to compare, such as
	// "5 removed" of a list. They do not count for the winner.
	unverified []state.Past
	adopted    []state.Past // The peer has made these too, in a reunion.
}

func (c changes) any() bool { return len(c.revisions)+len(c.others) > 0 }

func (b *branch) changes() changes {
	c := changes{revisions: b.unsharedRevisions()}
	for _, r := range c.revisions {
		if !b.automatic(r.By) {
			c.configured = r.At
		}
	}
	type change struct {
		what     string
		revision uint64
	}
	unmatched, adopted := map[change][]*state.Past{}, map[change]bool{}
	for i, o := range b.peer.entries {
		same := change{o.What, o.Revision}
		unmatched[same] = append(unmatched[same], &b.peer.entries[i])
		adopted[same] = adopted[same] || b.automatic(o.By)
	}
	for _, p := range b.entries {
		if b.automatic(p.By) || b.isRevision(p) {
			continue
		}
		value := b.Inventory.Values[p.Index]
		same := change{p.What, p.Revision}
		repeated := func(o *state.Past) bool {
			return sameAccess(*o, p) && b.peer.Inventory.Values[o.Index] == value
		}
		switch i := slices.IndexFunc(unmatched[same], repeated); {
		case adopted[same], b.peer.hasAdopted(p.Access):
			c.adopted = append(c.adopted, p)
		case i < 0:
			c.others = append(c.others, p)
		default:
			unmatched[same] = slices.Delete(unmatched[same], i, i+1)
			if value == "" {
				c.unverified = append(c.unverified, p)
			}
		}
	}
	return c
}

// sameAccess tells a role from a role with a password, which have the same text. Entries from below
// level 11 count as the same, because older versions must choose the same winner.
func sameAccess(p, q state.Past) bool {
	var unstored state.AccessChange
	return p.Access == q.Access || p.Access == unstored || q.Access == unstored
}

// hasAdopted reports whether the branch has taken over a role and a password that its peer has set
// with one command. It adopts them one by one, so no single entry equals that of the peer.
func (b *branch) hasAdopted(c state.AccessChange) bool {
	hasRole := func(u state.User) bool { return u.Name == c.User && u.Role == c.Role }
	takesPassword := func(p state.Past) bool {
		own, _ := p.AccessChange()
		return b.automatic(p.By) && own.User == c.User && own.Password
	}
	return c.Password && !c.Added && slices.ContainsFunc(b.Inventory.Users, hasRole) && slices.ContainsFunc(b.entries, takesPassword)
}

// isRevision distinguishes the entry of a configuration from that of its confirmation.
func (b *branch) isRevision(p state.Past) bool {
	confirms := func(r Revision) bool { return r.Number == p.Revision && r.Index != p.Index }
	return p.Revision != 0 && !slices.ContainsFunc(b.Inventory.Revisions, confirms)
}
