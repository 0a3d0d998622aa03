package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
)

// movesWithin is how long addresses may take to leave a node that is drained. It takes milliseconds, or nobody can take them.
const movesWithin = 10 * time.Second

// remaining counts connections on nodes, some of which may not be able to say how many they have. Its zero value is none.
type remaining struct {
	counted   int
	uncounted bool // there may be more
}

// add takes in what one node says; nil: it cannot count them.
func (r *remaining) add(n *int) {
	if n == nil {
		r.uncounted = true
		return
	}
	r.counted += *n
}

func (r remaining) none() bool { return r == remaining{} }

func (r remaining) String() string {
	switch {
	case !r.uncounted:
		return term.Many(r.counted, "connection")
	case r.counted == 0:
		return "an unknown number of connections"
	}
	return "at least " + term.Many(r.counted, "connection")
}

// connections says how many a node has; nil: it cannot count them.
func connections(n *int) string {
	var r remaining
	r.add(n)
	return r.String()
}

// leaving is how far a move or a drain has come.
type leaving struct {
	vips   int                        // that leave, or have left connections
	here   bool                       // one of them has not moved yet
	drains bool                       // a node still serves one where it was
	left   remaining                  // connections there
	resets []document.ConnectionReset // of the previous nodes
	shared bool                       // The VIP has spread, so the move does not affect connections.
}

// drawReset says that not everything that was served has ended by itself.
func (c *cli) drawReset(resets []document.ConnectionReset) {
	for _, r := range resets {
		fmt.Fprintf(c.Out, "Reset %s to %s on the previous node: %s.\n", term.Many(r.Connections, "connection"), term.Clean(r.VIP), term.Clean(r.Why))
	}
}

// addResets adds those that a node reports for a VIP.
func (l *leaving) addResets(n document.NodeStatus, vip string) {
	if n.Report == nil {
		return
	}
	for _, r := range n.Report.Resets {
		if r.VIP == vip {
			l.resets = append(l.resets, r)
		}
	}
}

// leftOfMove is what the moves have left behind. Nobody calls it before they are made. A former holder may report the address as its own for a
// moment after that, and its connections only then.
func leftOfMove(s *document.Status, m *document.Moved) leaving {
	l := leaving{vips: len(m.VIPs)}
	for _, v := range s.VIPs {
		from := func(node string) bool {
			return slices.ContainsFunc(m.VIPs, func(mv document.MovedVIP) bool { return mv.Name == v.Name && mv.From == node })
		}
		for _, n := range s.Nodes {
			l.here = l.here || from(n.Name) && n.Name != v.Placed && slices.Contains(n.Holds, v.Name)
			if from(n.Name) {
				l.addResets(n, v.Name)
			}
		}
		for _, d := range v.Draining {
			if from(d.Node) {
				l.drains = true
				l.left.add(d.Connections)
			}
		}
	}
	return l
}

// leftOnNode is what a node still holds and serves.
func leftOnNode(s *document.Status, node string) leaving {
	var l leaving
	var parked []document.ParkedVIP
	for _, o := range s.Nodes {
		l.here = l.here || o.Name == node && len(o.Holds) > 0
		if o.Name == node && o.Report != nil {
			l.resets, parked = o.Report.Resets, o.Report.Parked
		} else if o.Name == node && o.Alive { // A report that is late does not mean that it is done.
			l.drains, l.left.uncounted = true, true
		}
	}
	for _, v := range s.VIPs {
		leaves := v.Placed == node
		l.here = l.here || leaves
		for _, p := range parked { // They include those of a failover, unlike v.Draining.
			if p.Name == v.Name {
				l.drains, leaves = true, true
				l.left.add(p.Connections)
			}
		}
		if leaves {
			l.vips++
		}
	}
	return l
}

// waitDrained waits until the addresses, of which that was asked at begin, have moved and, unless f says otherwise, until nothing is left of their connections, and shows
// how it goes. It returns what it saw last: connections are left, or were reset, when the time was over, and the addresses are here when nobody
// can take them. An agent that does not answer for a while (it may be the one that leaves) is asked again.
func (c *cli) waitDrained(ctx context.Context, begin time.Time, f drainFlags, look func(*document.Status) leaving) (last leaving, err error) {
	last = leaving{here: true, left: remaining{uncounted: true}} // for all that is known
	defer func() {
		if c.ErrTTY {
			fmt.Fprint(c.ErrOut, "\r\x1b[K")
		}
	}()
	for {
		ask, cancel := context.WithTimeout(ctx, 5*time.Second)
		s, err := c.node().Status(ask)
		cancel()
		took, silence := c.now().Sub(begin), ""
		switch {
		case err == nil:
			last = look(s)
			last.resets = slices.DeleteFunc(last.resets, func(r document.ConnectionReset) bool { return r.AgoMs > took.Milliseconds() })
			if !last.here && (!last.drains || f.noWait) || took > f.drain+movesWithin || last.here && took > movesWithin {
				return last, nil
			}
		case took > f.drain+movesWithin:
			return last, advice.Errorf("`skein status` shows the progress", "the switchover was requested, but its result is unknown: %v", err)
		default:
			silence = "; the agent does not respond"
		}
		if c.ErrTTY {
			fmt.Fprintf(c.ErrOut, "\rmoves %s, %v draining, %.0f s%s\x1b[K", term.Many(last.vips, "VIP"), last.left, took.Seconds(), silence)
		}
		pause := 500 * time.Millisecond
		if last.here {
			pause = 50 * time.Millisecond
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return last, advice.Errorf("`skein status` shows the progress", "interrupted; the move continues, and established connections are still served (%v)", last.left)
		}
	}
}
