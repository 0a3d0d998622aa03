package membership

import (
	"time"

	"github.com/skeinlb/skein/state"
)

// Side is one node in a comparison.
type Side struct {
	Name string
	LogSummary
	StateSummary
}

// LogSummary describes a node's log. It is on the wire.
type LogSummary struct {
	Lineage uint64
	Mark    LogMark
	Voters  []string
	Leader  string `json:",omitempty"`
	Members int

	Blank       bool `json:",omitempty"`
	Withdrawn   bool `json:",omitempty"` // It refuses all of Raft's requests until its next start.
	CanTakeOver bool `json:",omitempty"` // The cluster's level has takeovers.

	Now     time.Time `json:",omitzero"`  // by its clock
	LostLog bool      `json:",omitempty"` // It is blank because its database is new.

	// PeerMark is what this log has at the other node's mark.
	PeerMark MarkStatus `json:",omitempty"`
}

// StateSummary is what a node would lose with its history. It is on the wire, but only between
// nodes whose logs have diverged.
type StateSummary struct {
	History   []state.Past
	Takeovers []state.Takeover

	Rotation   uint64                  `json:",omitempty"`
	Removed    []string                `json:",omitempty"` // fingerprints
	Generation uint64                  `json:",omitempty"` // the highest in any epoch
	Choices    map[string]state.Choice `json:",omitempty"`
	Serves     bool                    `json:",omitempty"` // It holds a VIP.

	// Text is the sum of its configuration.
	Text string `json:",omitempty"`
	// Inventory is withheld from a node with an unknown key. Both then use summaryPrecedence.
	Inventory *Inventory `json:",omitempty"`
}

// Tag distinguishes entries with the same index. Terms do not, because a reverted disk repeats them.
type Tag struct {
	Term uint64
	At   int64 // when its leader made it, in ns
	Sum  uint32
}

// LogMark names a node's newest committed entry. A log that has it has all entries before it.
type LogMark struct {
	Index uint64
	Tag   *Tag `json:",omitempty"` // nil if the entry is in a snapshot

	// The newest change in the node's history. It can be compared when a snapshot has the entry.
	ChangeIndex uint64    `json:",omitempty"`
	ChangeAt    time.Time `json:",omitzero"`
}

// MarkStatus is what a log has at another node's mark. The values are on the wire.
type MarkStatus string

const (
	MarkPresent   MarkStatus = "present"
	MarkAhead     MarkStatus = "ahead"     // The log is not committed that far.
	MarkConflicts MarkStatus = "conflicts" // The log goes on without that entry.
)
