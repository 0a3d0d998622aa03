package membership

import (
	"slices"
)

// LogEnd is where a node's log ends. It is on the wire.
type LogEnd struct {
	Index      uint64
	Term       uint64
	Generation uint64
}

// Newer reports whether a log that ends at e may hold something that one that ends at o does not.
func (e LogEnd) Newer(o LogEnd) bool { return e.Term > o.Term || e.Term == o.Term && e.Index > o.Index }

// Position is how far a node has come in the log. It is on the wire.
type Position struct {
	LogEnd
	CurrentTerm uint64   `json:",omitempty"`
	Applied     uint64   `json:",omitempty"` // The log is committed at least up to here.
	Revision    uint64   `json:",omitempty"` // of the configuration, at Applied
	Voters      []string `json:",omitempty"` // sorted
	Blank       bool     `json:",omitempty"`
	Withdrawn   bool     `json:",omitempty"` // It cannot lead before its next start.
}

// Positions are the last answers of the other nodes, by name. A node that did not answer has nil.
type Positions map[string]*Position

// Ahead reports whether a node has applied a newer revision than own, other voters, or a takeover.
func (ps Positions) Ahead(own Position) bool {
	for _, p := range ps {
		if p != nil && !p.Withdrawn && Lineage(p.Term) > Lineage(own.Term) {
			return true
		}
		if !p.intact() || p.Generation != own.Generation {
			continue
		}
		if p.Revision > own.Revision || p.Applied > own.Index && !slices.Equal(p.Voters, own.Voters) {
			return true
		}
	}
	return false
}

// Silent reports whether no node answers.
func (ps Positions) Silent() bool {
	for _, p := range ps {
		if p != nil {
			return false
		}
	}
	return true
}

// Outrank reports whether a voter that could lead has committed entries beyond the end of a
// candidate's log. With unconfirmed, entries count too that are not known to be committed.
func (ps Positions) Outrank(candidate LogEnd, unconfirmed bool) bool {
	for name, p := range ps {
		if !p.intact() || p.Generation != candidate.Generation {
			continue
		}
		votes := p.Voters == nil || slices.Contains(p.Voters, name)
		if votes && p.Newer(candidate) && (unconfirmed || p.Applied > candidate.Index) {
			return true
		}
	}
	return false
}

// Confirm reports whether the voters' answers rule out a leader in a later term. Such a leader
// needs a majority. A voter may have been part of it if it is silent or has lost its log, as the
// asking node may have. If all have answered, no such leader is left in any case.
func (ps Positions) Confirm(term uint64, self string, voters []string) bool {
	silent, blank := 0, 0
	for _, name := range voters {
		switch p := ps[name]; {
		case name == self, p != nil && p.Blank:
			blank++
		case p == nil, max(p.Term, p.CurrentTerm) > term && !p.Withdrawn:
			silent++
		}
	}
	return silent == 0 || silent+blank <= len(voters)/2
}

// Complete reports whether all of these nodes but self have answered.
func (ps Positions) Complete(self string, nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(name string) bool { return name != self && ps[name] == nil })
}

// intact reports whether a node has responded, has its whole log, and can write.
func (p *Position) intact() bool { return p != nil && !p.Blank && !p.Withdrawn }
