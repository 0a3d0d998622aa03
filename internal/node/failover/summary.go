package failover

import (
	"encoding/json"
	"slices"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/state"
)

// Summary is what a node gossips about itself. Gossip carries 512 bytes for each node, so the lists
// may be incomplete; the node's API has all of it.
type Summary struct {
	Level   int    `json:"level,omitempty"` // the newest level of commands that the node applies
	Version string `json:"version,omitempty"`

	Stopping   bool `json:"stopping,omitempty"`    // Its absence will be no failure.
	DiskFailed bool `json:"disk_failed,omitempty"` // It takes no part in Raft any more.

	Runs    uint64 `json:"runs,omitempty"`    // the revision in force
	Failed  uint64 `json:"failed,omitempty"`  // a newer revision that it has refused
	Answers uint64 `json:"answers,omitempty"` // the log index of the newest ACME challenge it answers

	HostUnfit bool `json:"host_unfit,omitempty"` // A check or link of its host fails.
	Penalty   int  `json:"penalty,omitempty"`    // see state.NodeHealth

	Blocked []string               `json:"blocked,omitempty"` // VIPs at which it cannot open a port
	Reach   map[string]state.Reach `json:"reach,omitempty"`   // by VIP, see packReach

	Short []string `json:"short,omitempty"` // VIPs with fewer healthy servers than their minimum
	Down  []string `json:"down,omitempty"`  // "backend/server"
	More  int      `json:"more,omitempty"`  // how many of Down did not fit
}

// SummaryMax bounds an encoded Summary, in bytes.
const SummaryMax = 480

// Encode returns s as JSON in a stable order, with the lists shortened until it fits.
func (s Summary) Encode() []byte {
	slices.Sort(s.Down)
	if most := SummaryMax / len(`"b/s",`); len(s.Down) > most { // Each try below encodes them all.
		s.Down, s.More = s.Down[:most], len(s.Down)-most
	}
	for {
		b, err := json.Marshal(s)
		if err != nil {
			return nil // Strings and numbers cannot fail.
		}
		if len(b) <= SummaryMax {
			return b
		}
		switch { // Even the names of 64 VIPs may be too long.
		case len(s.Down) > 0:
		case len(s.Short) > 0:
			s.Short = s.Short[:len(s.Short)-1]
			continue
		case len(s.Blocked) > 0:
			s.Blocked = s.Blocked[:len(s.Blocked)-1]
			continue
		default:
			s.Reach = nil
			continue
		}
		s.Down = s.Down[:len(s.Down)-1]
		s.More++
	}
}

// ReadSummary decodes a Summary. One that cannot be read is empty.
func ReadSummary(meta []byte) Summary {
	var s Summary
	if len(meta) == 0 || json.Unmarshal(meta, &s) != nil {
		return Summary{}
	}
	return s
}

// FailedRevision returns the revision that was refused, or 0.
func FailedRevision(r api.Running) uint64 {
	if r.Error == "" {
		return 0
	}
	return r.Tried
}
