package rollout

import (
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// movesWithin is how long addresses may take to leave a node that is drained. It takes
// milliseconds, or nobody can take them.
const movesWithin = 10 * time.Second

// Remaining counts connections on nodes, some of which may not be able to say how many they have.
// Its zero value is none.
type Remaining struct {
	counted   int
	uncounted bool // there may be more
}

// Add takes in what one node says; nil: it cannot count them.
func (r *Remaining) Add(n *int) {
	if n == nil {
		r.uncounted = true
		return
	}
	r.counted += *n
}

// None reports whether it is certain that no connection remains.
func (r Remaining) None() bool { return r == Remaining{} }

func (r Remaining) String() string {
	switch {
	case !r.uncounted:
		return term.Many(r.counted, "connection")
	case r.counted == 0:
		return "an unknown number of connections"
	}
	return "at least " + term.Many(r.counted, "connection")
}

// Drain is how far a move or a drain has come.
type Drain struct {
	VIPs   int                        // that leave, or have left connections
	Held   bool                       // one of them has not moved yet
	drains bool                       // a node still serves one where it was
	Left   Remaining                  // connections there
	Resets []document.ConnectionReset // of the previous nodes
	Shared bool                       // The VIP has spread, so the move does not affect connections.

	Gateway    bool // Connections through the VIPs as a NAT gateway have passed to the new node.
	unexamined bool // A previous node may still reset connections because of the move itself.
}

// addReport adds what a previous node reports for a VIP.
func (l *Drain) addReport(n document.NodeStatus, vip string) {
	if n.Report == nil {
		return
	}
	for _, r := range n.Report.Resets {
		if r.VIP == vip {
			l.Resets = append(l.Resets, r)
		}
	}
	for _, p := range n.Report.Parked {
		if p.Name == vip {
			l.Gateway, l.unexamined = l.Gateway || p.Gateway, l.unexamined || p.Unexamined
		}
	}
}

// LeftOfMove is what the moves have left behind. Nobody calls it before they are made. A former
// holder may report the address as its own for a moment after that, and its connections only then.
func LeftOfMove(s *document.Status, m *document.Moved) Drain {
	l := Drain{VIPs: len(m.VIPs)}
	for _, v := range s.VIPs {
		from := func(node string) bool {
			return slices.ContainsFunc(m.VIPs, func(mv document.MovedVIP) bool { return mv.Name == v.Name && mv.From == node })
		}
		for _, n := range s.Nodes {
			l.Held = l.Held || from(n.Name) && n.Name != v.Placed && slices.Contains(n.Holds, v.Name)
			if from(n.Name) {
				l.addReport(n, v.Name)
				if n.Name != v.Placed && n.Alive && n.Report == nil { // Its report is late.
					l.drains, l.Left.uncounted = true, true
				}
			}
		}
		for _, d := range v.Draining {
			if from(d.Node) {
				l.drains = true
				l.Left.Add(d.Connections)
			}
		}
	}
	return l
}

// LeftOnNode is what a node still holds and serves.
func LeftOnNode(s *document.Status, node string) Drain {
	var l Drain
	var parked []document.ParkedVIP
	for _, o := range s.Nodes {
		l.Held = l.Held || o.Name == node && len(o.Holds) > 0
		if o.Name == node && o.Report != nil {
			l.Resets, parked = o.Report.Resets, o.Report.Parked
		} else if o.Name == node && o.Alive { // A report that is late does not mean that it is done.
			l.drains, l.Left.uncounted = true, true
		}
	}
	for _, v := range s.VIPs {
		leaves := v.Placed == node
		l.Held = l.Held || leaves
		for _, p := range parked { // They include those of a failover, unlike v.Draining.
			if p.Name == v.Name {
				l.drains, leaves = true, true
				l.Left.Add(p.Connections)
			}
		}
		if leaves {
			l.VIPs++
		}
	}
	return l
}

// since returns l without the resets that are older than the command, which has run for took.
func (l Drain) since(took time.Duration) Drain {
	l.Resets = slices.DeleteFunc(l.Resets, func(r document.ConnectionReset) bool { return r.AgoMs > took.Milliseconds() })
	return l
}

// firstLookWithin bounds how long FirstLook delays a command that is not to wait.
const firstLookWithin = time.Second

// FirstLook returns what the move itself has done to the connections. The move has succeeded, so
// without a response they only count as unknown. So they do if nothing has happened to them.
func (c *Cluster) FirstLook(ctx context.Context, begin time.Time, m *document.Moved) Drain {
	ctx, cancel := context.WithTimeout(ctx, firstLookWithin)
	defer cancel()
	unknown := Drain{Left: Remaining{uncounted: true}}
	for {
		s, err := c.Agent.StatusOf(ctx, document.Selection{})
		if err != nil {
			return unknown
		}
		switch l := LeftOfMove(s, m).since(time.Since(begin)); {
		case l.Held || l.unexamined:
		case l.Gateway || len(l.Resets) > 0:
			return l
		default:
			return unknown
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return unknown
		}
	}
}

// DrainOptions control the wait for a drain.
type DrainOptions struct {
	Timeout time.Duration // Established connections may last so long.
	NoWait  bool          // The wait ends when the VIPs have moved.
	// Report gets the progress after each request for the status.
	Report func(last Drain, took time.Duration, agentResponds bool)
}

// WaitDrained waits until the addresses, of which that was asked at begin, have moved and, unless o
// says otherwise, until nothing is left of their connections, and reports how it goes. It returns
// what it saw last: connections are left, or were reset, when the time was over, and the addresses
// are here when nobody can take them. An agent that does not answer for a while (it may be the one
// that leaves) is asked again.
func (c *Cluster) WaitDrained(ctx context.Context, begin time.Time, o DrainOptions, look func(*document.Status) Drain) (last Drain, err error) {
	last = Drain{Held: true, Left: Remaining{uncounted: true}} // for all that is known
	for {
		ask, cancel := context.WithTimeout(ctx, 5*time.Second)
		s, err := c.Agent.StatusOf(ask, document.Selection{})
		cancel()
		took := time.Since(begin)
		switch {
		case err == nil:
			gateway := last.Gateway // A report has it only while the drain lasts.
			last = look(s).since(took)
			last.Gateway = last.Gateway || gateway
			if !last.Held && (!last.drains || o.NoWait) || took > o.Timeout+movesWithin || last.Held && took > movesWithin {
				return last, nil
			}
		case took > o.Timeout+movesWithin:
			return last, advice.Errorf("`skein status` shows the progress", "the switchover was requested, but its result is unknown: %v", err)
		}
		o.Report(last, took, err == nil)
		pause := 500 * time.Millisecond
		if last.Held {
			pause = 50 * time.Millisecond
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return last, advice.Errorf("`skein status` shows the progress", "interrupted; the move continues, and established connections are still served (%v)", last.Left)
		}
	}
}
