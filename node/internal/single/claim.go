package single

import (
	"cmp"
	"slices"
)

// claim names the writer of a backend without balance = "single". Each node makes its own without
// waiting, and takes that of another node if it is older. So the later of two primaries stays down
// on all nodes that hear each other, unless it was promoted.
type claim struct {
	Writer  string `json:"writer"`
	SinceNs int64  `json:"since_ns"` // Unix time, and after that of the claim that it has replaced

	// Succeeds is SinceNs of the claim that it has replaced, if other nodes were heard then, and the
	// writer passed on none of them. A node that was cut off may have replaced a healthy writer.
	// A promotion that the server itself attests needs no other node.
	Succeeds int64 `json:"succeeds,omitempty"`

	// Lapsed reports that the writer has been away, or that this node has not watched it. A promotion
	// may have happened meanwhile, so the claim's age no longer counts.
	Lapsed bool `json:"lapsed,omitempty"`
}

func (c claim) holds() bool { return c.Writer != "" && !c.Lapsed }

// outranks reports whether a node with the claim o takes c instead.
func (c claim) outranks(o claim) bool {
	order := cmp.Or(cmp.Compare(c.SinceNs, o.SinceNs), cmp.Compare(c.Writer, o.Writer))
	switch {
	case c.holds() != o.holds():
		return c.holds()
	case c.holds() && (c.Succeeds == o.SinceNs || o.Succeeds == c.SinceNs):
		return c.Succeeds == o.SinceNs // The previous writer may be back before every node has found it down.
	case c.holds():
		return order < 0
	}
	return order > 0 // The newer one has the last writer.
}

// rolesReport is what a node sends about one database.
type rolesReport struct {
	roles
	Passing []string `json:"passing,omitempty"` // These have passed their last check there.
}

// follow returns the roles of a backend without balance = "single", after the checks of this node
// and the reports of the nodes that it hears.
func (r roles) follow(d database, others []rolesReport) roles {
	passesElsewhere := func(id string) bool {
		return slices.ContainsFunc(others, func(o rolesReport) bool { return slices.Contains(o.Passing, id) })
	}
	// A writer that only this node cannot reach keeps its place, or the nodes would use two.
	lapse := func(c claim) claim {
		s := d.server(c.Writer)
		serves := s.id != "" && !s.disabled && !s.standby && (s.up || passesElsewhere(c.Writer))
		c.Lapsed = c.Writer != "" && (c.Lapsed || !serves)
		return c
	}
	r.Claim = lapse(r.Claim)
	for _, o := range others {
		theirs := lapse(o.Claim)
		if theirs.outranks(r.Claim) {
			if theirs.Writer != r.Claim.Writer {
				r.Marks = nil // They describe a promotion that the other node has not followed.
			}
			r.Claim = theirs
		}
		if theirs.Writer == r.Claim.Writer {
			r = r.merge(o.Marks)
		}
	}
	r = r.observe(d, r.Claim.Writer)
	// A node that has seen no standby has no reason to prefer a server, and must not outrank one that
	// has.
	if len(r.Marks) > 0 {
		if next, found := r.nextWriter(d); found {
			before := r.Claim
			r.Claim = claim{Writer: next, SinceNs: max(d.now.UnixNano(), before.SinceNs+1)}
			if before.holds() || len(others) > 0 && !passesElsewhere(before.Writer) {
				r.Claim.Succeeds = before.SinceNs
			}
		}
	}
	if r.Claim.holds() {
		r = r.promote(d, r.Claim.Writer)
	}
	return r
}

// nextWriter returns the primary that is likeliest to have the newest data. It waits for a likelier
// one that is about to come up, so that the order of the checks does not decide after an outage.
// A writer that serves makes way only for a promoted standby.
func (r roles) nextWriter(d database) (id string, found bool) {
	if r.Claim.holds() {
		for _, s := range d.servers {
			if r.overtakes(s) {
				return s.id, true
			}
		}
		return "", false
	}
	last := d.server(r.Claim.Writer)
	awaited := last.id != "" && !last.disabled // A stray does not stand in for it.
	rank := func(s sighting) int {
		if s.id == r.Claim.Writer {
			return -1
		}
		return slices.Index([]role{rolePrimary, roleUndecided, roleStandby, roleReplaced}, r.Marks[s.id].Role)
	}
	for _, s := range slices.SortedStableFunc(slices.Values(d.servers), func(a, b sighting) int { return rank(a) - rank(b) }) {
		barred := s.disabled || awaited && r.Marks[s.id].Stray
		if !barred && (s.passes || !s.probed) {
			return s.id, s.passes && s.up
		}
	}
	return "", false
}

// yields reports whether a server gets no clients beside the writer of the claim. A MySQL server
// that was read-only for a while may be a further writer of the same data.
func (r roles) yields(d database, id string) bool {
	is := r.Marks[id].Role
	return r.Claim.Writer != "" && id != r.Claim.Writer && (is == roleReplaced || is == roleStandby && !d.mayShareWrites)
}
