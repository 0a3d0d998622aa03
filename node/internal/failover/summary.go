package failover

import (
	"encoding/json"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
)

// Summary is what a node gossips about itself. Gossip carries 512 bytes for each node, so the lists
// may be incomplete; the node's API has all of it.
type Summary struct {
	Level   int    `json:"level,omitempty"` // the newest level of commands that the node applies
	Version string `json:"version,omitempty"`

	KeepsRollback bool `json:"keeps_rollback,omitempty"` // The cluster's level must not be raised.

	Stopping   bool `json:"stopping,omitempty"`    // Its absence will be no failure.
	DiskFailed bool `json:"disk_failed,omitempty"` // It takes no part in Raft any more.
	DiskHangs  bool `json:"disk_hangs,omitempty"`  // see cluster.Pace

	Runs    uint64 `json:"runs,omitempty"`    // the revision in force
	Failed  uint64 `json:"failed,omitempty"`  // a newer revision that it has refused
	Answers uint64 `json:"answers,omitempty"` // the log index of the newest ACME challenge it answers

	HostUnfit bool `json:"host_unfit,omitempty"` // A check or link of its host fails.
	Penalty   int  `json:"penalty,omitempty"`    // see fact.Fact.Level

	Checks *checkReport `json:"checks,omitempty"`

	Rank *RankReport        `json:"rank,omitempty"`
	BGP  vipstate.BGPReport `json:"bgp,omitzero"`

	Blocked []string               `json:"blocked,omitempty"` // VIPs at which it cannot open a port
	Reach   map[string]state.Reach `json:"reach,omitempty"`   // by VIP, see packReach

	Short []string `json:"short,omitempty"` // VIPs with fewer healthy servers than their minimum
	Down  []string `json:"down,omitempty"`  // "backend/server"
	More  int      `json:"more,omitempty"`  // how many of Down did not fit

	Unserved      []string `json:"none,omitempty"` // see fitness.Evidence
	UnservedKnown bool     `json:"nk,omitempty"`

	// Sets has all of Blocked and Short if their names do not fit. Encode makes it of VIPs, the
	// sorted names of the configuration's VIPs. Older versions read only the names.
	Sets *vipSets `json:"sets,omitempty"`
	VIPs []string `json:"-"`

	// Set by the reader.
	incomplete bool // Sets is about other VIPs than those of the reader.
	departed   bool // Gossip has lost the node, so this is its last summary.

	// Only hellos carry these, see healthReport.
	fromHello  bool
	servers    fitness.ServerReach
	takesAlone []string
}

// vipSets has Blocked and Short with one bit for each VIP.
type vipSets struct {
	Of      uint32 `json:"of"` // the checksum of the names that the bits stand for
	Blocked []byte `json:"b,omitempty"`
	Short   []byte `json:"s,omitempty"`
}

func checksum(vips []string) uint32 { return crc32.ChecksumIEEE([]byte(strings.Join(vips, " "))) }

func toBits(names, vips []string) (bits []byte) {
	for _, name := range names {
		if i, found := slices.BinarySearch(vips, name); found {
			if bits == nil {
				bits = make([]byte, (len(vips)+7)/8)
			}
			bits[i/8] |= 1 << (i % 8)
		}
	}
	return bits
}

func fromBits(bits []byte, vips []string) (names []string) {
	for i, name := range vips {
		if i/8 < len(bits) && bits[i/8]&(1<<(i%8)) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// expand completes Blocked and Short for a reader with these VIPs. It returns false if it cannot,
// because one of the two nodes does not have the newest revision yet.
func (s *Summary) expand(vips []string) bool {
	if s.Sets == nil {
		return true
	}
	if s.Sets.Of != checksum(vips) {
		return false
	}
	s.Blocked, s.Short = fromBits(s.Sets.Blocked, vips), fromBits(s.Sets.Short, vips)
	return true
}

// SummaryMax bounds an encoded Summary, in bytes.
const SummaryMax = 480

// Encode returns s as JSON in a stable order, with the lists shortened until it fits.
func (s Summary) Encode() []byte {
	const mostNames = SummaryMax / len(`"v",`)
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
		switch {
		case len(s.Down) > 0:
			s.Down = s.Down[:len(s.Down)-1]
			s.More++
		case len(s.Unserved) > 0, s.UnservedKnown:
			s.Unserved, s.UnservedKnown = s.Unserved[:len(s.Unserved)/2], false
		case s.Sets == nil && len(s.Short)+len(s.Blocked) > 0:
			s.Sets = &vipSets{Of: checksum(s.VIPs), Blocked: toBits(s.Blocked, s.VIPs), Short: toBits(s.Short, s.VIPs)}
		case len(s.Short) > 0:
			s.Short = s.Short[:min(len(s.Short)-1, mostNames)]
		case len(s.Blocked) > 0:
			s.Blocked = s.Blocked[:min(len(s.Blocked)-1, mostNames)]
		case s.Checks != nil && len(s.Checks.Unfit) > 1:
			s.Checks = s.Checks.withoutWeights(s.VIPs)
		case s.Reach != nil:
			s.Reach = nil
		case s.Rank != nil && (s.Rank.Stale != nil || s.Rank.Loss != nil || s.Rank.Ports.VIPs != nil || s.Rank.Found != nil):
			s.Rank = &RankReport{Routers: s.Rank.Routers, Ports: findingReport{Doubtful: true}, Doubtful: true}
		case s.Sets == nil && s.Checks != nil:
			s.Checks, s.HostUnfit = nil, true
		default: // An older version has stored far more VIPs than the limit.
			s.Sets = nil
		}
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
func FailedRevision(r document.Running) uint64 {
	if r.Error == "" {
		return 0
	}
	return r.Tried
}
