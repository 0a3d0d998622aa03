package document

import (
	"fmt"
	"slices"
	"time"
)

// UpgradeRequest asks for another process in the place of a node's agent: of the binary that lies
// at its path. A zero DrainSeconds is five minutes, unless KeepSessions is set.
type UpgradeRequest struct {
	DrainSeconds float64 `json:"drain_seconds,omitempty"` // for what is established with all former processes
	KeepSessions bool    `json:"keep_sessions,omitempty"` // Established connections get no deadline.
}

// MaxFormerAgents is how many former agents stay on a node. A further upgrade ends the oldest.
const MaxFormerAgents = 3

// FormerAgent is an agent from before an upgrade that still serves its connections.
type FormerAgent struct {
	PID     int       `json:"pid"`
	Version string    `json:"version,omitempty"`
	Since   time.Time `json:"since"`          // when it was replaced
	Until   time.Time `json:"until,omitzero"` // when it closes its connections, if that is known
	// Connections is missing if the agent has not reported them. They are then in no other count.
	Connections *int64 `json:"connections,omitempty"`
}

// HasUncountedSessions reports whether a former agent serves connections that r does not count.
func (r *NodeReport) HasUncountedSessions() bool {
	uncounted := func(f FormerAgent) bool { return f.Connections == nil }
	return r.FormerAgent && len(r.FormerAgents) == 0 || slices.ContainsFunc(r.FormerAgents, uncounted)
}

// Successor is a process that is ready to follow an agent, and does so next.
//
// It is the new agent process of an upgrade in place.
type Successor struct {
	Node         string  `json:"node"`
	From         string  `json:"from"` // version
	To           string  `json:"to"`
	PID          int     `json:"pid"`
	DrainSeconds float64 `json:"drain_seconds"`       // 0: established connections have no deadline
	Backup       string  `json:"backup,omitempty"`    // the file on that node with what the cluster served before
	NoBackup     string  `json:"no_backup,omitempty"` // why there is none
}

// ClusterUpgraded is what `skein cluster upgrade` has done, in its order.
type ClusterUpgraded struct {
	Nodes  []Successor    `json:"nodes"`
	Guards []GuardRenewal `json:"guards,omitempty"`

	Deadlines []Deadline `json:"deadlines,omitempty"` // on nodes that needed no upgrade
}

// DeadlineRequest sets a deadline for the previous agents of a node. The sessions of the running
// agent go on, and an earlier deadline stays.
type DeadlineRequest struct {
	DrainSeconds float64 `json:"drain_seconds,omitempty"` // 0 is five minutes
}

// Deadline is the time within which the previous agents of a node close their connections.
type Deadline struct {
	Node         string  `json:"node"`
	DrainSeconds float64 `json:"drain_seconds"`
}

// UpgradeFinished names a node that does not keep the former version usable any more.
type UpgradeFinished struct {
	Node string `json:"node"`
}

// Program is the binary that an agent runs, and the one that an upgrade would start.
type Program struct {
	Path    string         `json:"path"`              // "": this agent cannot be upgraded in place
	Version string         `json:"version"`           // of what lies there; "" when it cannot be asked
	Level   int            `json:"level,omitempty"`   // the newest level of commands that it applies; 0 as Version
	Differs bool           `json:"differs"`           // another file than the one that runs
	Problem string         `json:"problem,omitempty"` // why it cannot be asked
	Failed  *FailedUpgrade `json:"failed,omitempty"`  // the attempt after which this process went on
}

// FailedUpgrade is an upgrade after which the former binary went on.
type FailedUpgrade struct {
	PID     int       `json:"pid"` // of the process that was to follow
	Version string    `json:"version"`
	Why     string    `json:"why"`
	At      time.Time `json:"at"`

	Restarted bool `json:"restarted,omitempty"` // the agent had to begin anew, and what was established is lost
}

// UpgradeRefused returns the error for an upgrade that was not begun, and has changed nothing.
func UpgradeRefused(hint string, err error) error {
	refused := Errorf(CodeConflict, hint, "not upgraded, and nothing has changed: %v", err)
	refused.Cause = fmt.Sprint(err)
	return refused
}
