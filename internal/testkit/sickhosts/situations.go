package sickhosts

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Target says which hosts get a fault.
type Target string

// The targets. With three hosts, Standby is only one of the two.
const (
	Active  Target = "the active host"
	Standby Target = "a standby"
	All     Target = "all hosts"
)

var targets = []Target{Active, Standby, All}

// Includes reports whether a host gets the fault while holder is active.
func (t Target) Includes(host, holder int) bool {
	firstStandby := 0
	if holder == 0 {
		firstStandby = 1
	}
	return t == All || t == Active && host == holder || t == Standby && host == firstStandby
}

// Situation is a fault that hits a cluster.
type Situation struct {
	Placement Placement
	Hosts     int
	Fault     Fault
	Target    Target

	Grouped bool // Each of two sites has its own VIP, and those form a group.
	Idle    bool // No new client connects.

	Lead  time.Duration // The active host gets a fault of all hosts so much sooner than the others.
	Lasts time.Duration // The fault ends after this time, unless it is zero.

	Earlier   Fault // If it is not empty, EarlierOn has had it for long.
	EarlierOn Target

	OldPeer Target // These hosts report only what 0.10.0 does.
}

func (s Situation) String() string {
	text := fmt.Sprintf("%q, %d hosts: %s on %s", s.Placement, s.Hosts, s.Fault, s.Target)
	if s.Grouped {
		text += ", in a group"
	}
	if s.Idle {
		text += ", without new clients"
	}
	if s.Lead != 0 {
		text += fmt.Sprintf(", the active one %v sooner", s.Lead)
	}
	if s.Lasts != 0 {
		text += fmt.Sprintf(", for %v", s.Lasts)
	}
	if s.Earlier != "" {
		text += fmt.Sprintf(", after %s on %s", s.Earlier, s.EarlierOn)
	}
	if s.OldPeer != "" {
		text += fmt.Sprintf(", with an old version on %s", s.OldPeer)
	}
	return text
}

// Single lists every situation with one lasting fault that all its targets get at once.
func Single(hosts int) (all []Situation) {
	for _, p := range Placements {
		for _, f := range Faults {
			for _, t := range targets {
				all = append(all, Situation{Placement: p, Hosts: hosts, Fault: f, Target: t})
			}
		}
	}
	return all
}

// Varied lists each situation with and without new clients, and two sites also as a group of VIPs.
func Varied(situations []Situation) (all []Situation) {
	for _, s := range situations {
		for _, s.Idle = range []bool{false, true} {
			all = append(all, s)
			if grouped := s; s.Placement.Sites() == 2 {
				grouped.Grouped = true
				all = append(all, grouped)
			}
		}
	}
	return all
}

// Double lists every situation of Single after every earlier fault.
func Double(hosts int) (all []Situation) {
	for _, s := range Single(hosts) {
		for _, s.Earlier = range Faults {
			for _, s.EarlierOn = range targets {
				all = append(all, s)
			}
		}
	}
	return all
}

// Draw returns a situation with one fault, which may be brief, or may reach the hosts one after the
// other. One host may be of the previous version.
func Draw(r *rand.Rand, hosts int) Situation {
	s := Situation{Placement: pick(r, Placements), Hosts: hosts, Fault: pick(r, Faults), Target: pick(r, targets)}
	// A host without routes does not wait for its checks, so it has less patience.
	waits := s.Fault != LeaseLost && s.Fault != PortClosed
	if waits && s.Target == All {
		s.Lead = pick(r, []time.Duration{1, 2, 3, 4}) * time.Second
	}
	if waits && r.IntN(3) == 0 {
		s.Lasts = pick(r, []time.Duration{1, 2, 3}) * time.Second
	}
	if r.IntN(3) == 0 {
		s.OldPeer = pick(r, []Target{Active, Standby})
	}
	return s
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// Outcome is the judgement of what a cluster has done.
type Outcome string

// The outcomes.
const (
	Right    Outcome = "right"
	Missed   Outcome = "missed"   // The VIP has stayed, although a host is better.
	Needless Outcome = "needless" // It has moved to a host that is as good.
	Harmful  Outcome = "harmful"  // It has moved to a host that is worse for some site.
)

// Judge judges that the VIP was on the host from when w began, and is now on the host to.
func (w World) Judge(from, to int) Outcome {
	if from == to {
		for host := range w.Faults {
			if better, worse := w.Compare(host, from); better && !worse {
				return Missed
			}
		}
		return Right
	}
	switch better, worse := w.Compare(to, from); {
	case worse:
		return Harmful
	case !better:
		return Needless
	}
	return Right
}

// gap is a set of lasting faults of the active host that health checks cannot decide.
type gap struct {
	placement Placement
	faults    []Fault
	hosts     int   // Zero stands for any number.
	earlier   Fault // The standby has it.
	outcome   Outcome
}

// gaps are the situations listed in node/internal/serverreach/doc.go.
var gaps = []gap{
	// Only a remote server shows whether the host works.
	{placement: "L", faults: []Fault{LeaseLost, NoPorts, TCPLost}, outcome: Missed},
	{placement: "L", faults: []Fault{InputDropped}, hosts: 2, outcome: Missed},
	{placement: "M", faults: []Fault{TCPLost}, outcome: Missed},
	// A remote server that no client needs does not count.
	{placement: "Lr", faults: []Fault{TCPLost}, outcome: Missed},
	{placement: "LR", faults: []Fault{TCPLost}, outcome: Missed},
	{placement: "L Lr", faults: []Fault{TCPLost}, outcome: Missed},
	{placement: "Lr", faults: []Fault{LocalDown}, hosts: 3, earlier: TCPLost, outcome: Harmful},
	{placement: "L Lr", faults: []Fault{LocalDown}, hosts: 3, earlier: TCPLost, outcome: Harmful},
	// Static files have no check that shows whether the host still serves them.
	{placement: "S R", faults: []Fault{NoPorts, OutputDropped, ServersIgnore}, hosts: 2, earlier: PortClosed, outcome: Harmful},
}

// Expected returns the outcome that skein must have. After an earlier fault, Right only means that
// the outcome is not Harmful.
func (s Situation) Expected() Outcome {
	// An active host with the earlier fault has become a standby, unless that fault is a gap itself.
	earlier := Situation{Placement: s.Placement, Hosts: s.Hosts, Fault: s.Earlier, Target: s.EarlierOn}
	if s.EarlierOn == All || s.EarlierOn == Active && earlier.Expected() == Missed {
		return Right
	}
	for _, g := range gaps {
		same := g.placement == s.Placement && g.earlier == s.Earlier && (g.hosts == 0 || g.hosts == s.Hosts)
		if same && s.Target == Active && s.Lasts == 0 && slices.Contains(g.faults, s.Fault) {
			return g.outcome
		}
	}
	return Right
}
