package fitness

import "github.com/skeinlb/skein/internal/fact"

// Evidence is what heartbeats and gossip show of one node. The zero value is a healthy node that has
// reported no measurements.
type Evidence struct {
	// Facts count against the node by the rules of their kinds.
	Facts fact.Set

	// The rest are measurements, which mean something only beside the state or the other nodes.

	Runs   uint64           // the revision that it serves; 0: unknown
	Failed uint64           // the revision that it has refused; 0: none
	Reach  map[string]Reach // by VIP
	Down   []string         // servers that it finds down, as "backend/server"; of many not all

	// Unserved has the sorted backends of which no server passes its check there. It may lack some
	// unless UnservedKnown is set.
	Unserved      []string
	UnservedKnown bool

	Servers ServerReach
}

// ServerReach is whether a node reaches any server behind each VIP. The zero value means unknown.
type ServerReach struct {
	Failing []string // The sorted VIPs for which all checks fail.
	NoRoute []string // Those of Failing that need not wait for the checks: no server has a route.
	Cause   string   // One of the errors.

	// Known means that a check passes for each other VIP that has checked servers.
	Known bool
}

// StandingOf returns the standing of a node with these facts. Kinds without a rule do not count.
// For a fact about chosen VIPs, refine may complete the finding for each of them.
func StandingOf(facts fact.Set, refine func(f *Finding, vip string)) *Standing {
	s := &Standing{}
	for _, f := range facts {
		if f.Fitness == nil {
			continue
		}
		found := Finding{Condition: Of(f.Kind), Level: f.Level}
		if found.Condition == HostUnfit {
			found = HostFinding(f.Level, "")
		}
		switch {
		case f.Stage == fact.Suspected:
			s.In[found.Condition].Doubtful = true
		case f.AffectsAll():
			s.Add(found)
		default:
			for _, vip := range f.Affected(nil) {
				part := found
				part.VIPs = []string{vip}
				refine(&part, vip)
				s.Add(part)
			}
		}
	}
	return s
}
