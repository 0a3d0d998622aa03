package state

import (
	"maps"
	"slices"
	"time"
)

// TakeOver begins a new history on one node, whose operator has declared the absent ones off. Like
// Recover, it stands in no log. But members and keys stay, so the others can return by themselves.
type TakeOver struct {
	Node    string
	After   uint64            // The former history ends here, as far as Node has it.
	Present []string          // These nodes run, Node among them.
	Holders map[string]string `json:",omitempty"` // by VIP, as the guards have them

	// Above and Choices come from another history that this one replaces: its highest generation,
	// and the servers of balance = "single" that its clients keep.
	Above   uint64            `json:",omitempty"`
	Choices map[string]Choice `json:",omitempty"`
}

func (TakeOver) isCommand() {}

// Takeover is a gap in the indexes of a history: Index follows After.
type Takeover struct{ After, Index uint64 }

// maxTakeovers bounds those that are remembered. A node that has missed more saves too few changes.
const maxTakeovers = 64

// clockTolerance is how far the times of changes may be out of order, because nodes' clocks differ.
const clockTolerance = time.Minute

func (v *View) takeOver(c TakeOver) Result {
	if _, member := v.Node(c.Node); !member {
		return refuse(UnknownNode, "node %q is not a member", c.Node)
	}
	v.Takeovers = appendMost(v.Takeovers, Takeover{c.After, v.Index}, maxTakeovers)

	// The absent guards may have taken steps that this log lacks. The new epochs are above them.
	v.Cluster.Generation = max(v.Cluster.Generation, v.Cluster.StepGeneration, c.Above) + maxTaken
	epoch := Epoch{v.Cluster.Generation, v.Index}
	v.Placements = maps.Clone(v.Placements)
	for name, p := range v.Placements {
		node := c.Holders[name]
		if !slices.Contains(c.Present, node) {
			node = p.Node
		}
		v.Placements[name] = v.afterStep(p, node, epoch, v.Index)
	}
	for backend, choice := range c.Choices {
		v.Choices = with(v.Choices, backend, choice)
	}
	v.renewChoices(c.Present...)
	return Result{Epoch: epoch}
}

// ChangesLostTo returns the changes of v that another history lacks, of which these are the newest
// changes and the takeovers. The takeovers of v itself are left out.
func (v *View) ChangesLostTo(history []Past, takeovers []Takeover) (lost []Past) {
	for _, p := range v.History {
		same := func(o Past) bool { return o.Index == p.Index && o.At.Equal(p.At) && o.What == p.What }
		skips := func(t Takeover) bool { return t.After < p.Index && p.Index < t.Index }
		lacks := !slices.ContainsFunc(history, same)
		if forgotten := len(history) == mostHistory && p.Index < history[0].Index; forgotten {
			// A reverted disk gives a recent change an old index.
			recent := !history[0].At.IsZero() && p.At.After(history[0].At.Add(clockTolerance))
			lacks = recent || slices.ContainsFunc(takeovers, skips)
		}
		if lacks && !slices.ContainsFunc(v.Takeovers, func(t Takeover) bool { return t.Index == p.Index }) {
			lost = append(lost, p)
		}
	}
	return lost
}

// TookOverAutomatically reports whether that node has made the newest takeover without an operator.
func (v *View) TookOverAutomatically(node string) bool {
	return len(v.Takeovers) > 0 && slices.ContainsFunc(v.History, func(p Past) bool {
		return p.Index == v.Takeovers[len(v.Takeovers)-1].Index && p.By == "node "+node
	})
}
