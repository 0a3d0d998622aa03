//go:build e2e && long

package lab

import (
	"context"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// pager reads the events of all nodes in a time in which nobody should be woken.
type pager struct {
	s    *stage
	last map[*fleet.Node]string // The ID of the newest event that was read.
	seen map[string]bool
}

// pager skips the events that have happened so far.
func (s *stage) pager() *pager {
	p := &pager{s: s, last: map[*fleet.Node]string{}, seen: map[string]bool{}}
	p.read()
	return p
}

func (p *pager) read() (events []document.Event) {
	p.s.t.Helper()
	ctx, cancel := context.WithTimeout(p.s.ctx, patience)
	defer cancel()
	for _, n := range p.s.fleet.Nodes() {
		c := client.New(n.Socket())
		doc, err := c.Events(ctx, p.last[n], 1000)
		c.Close()
		p.s.must(err)
		for _, e := range doc.Events {
			if p.last[n] = e.ID; !p.seen[e.ID] {
				p.seen[e.ID] = true
				events = append(events, e)
			}
		}
	}
	return events
}

// check fails the test for each new event that is critical or is about an address. A node keeps
// 1,000 events, so it has to be called often enough.
func (p *pager) check() {
	p.s.t.Helper()
	for _, e := range p.read() {
		text := e.At.Format(time.StampMilli) + " " + e.Name + ": " + e.What + "; " + e.Why
		switch {
		case e.Severity == document.Critical || e.Kind == document.EventVIP || e.Kind == document.EventMissed:
			p.s.t.Errorf("a false alarm or move: %s", text)
		case e.Kind == document.EventAlarm || e.Kind == document.EventNode || e.Kind == document.EventCluster:
			p.s.t.Log(text)
		}
	}
}

// The clients of a cluster with all modes leave. For -lab.soak, its status stays OK and nothing
// moves. Then they return, and are served.
func TestAnIdleClusterPagesNobody(t *testing.T) {
	alone(t)
	j := newJudged(t, patience)
	j.observe(j.running(), 7*time.Second, func(*document.Status) bool { return false }) // An event needs up to 5 s.
	p := j.pager()
	j.absent.Store(true)
	nodes := j.fleet.Nodes()
	for i, end, tick := 0, time.Now().Add(*soak), time.Tick(2*time.Second); time.Now().Before(end); i++ {
		<-tick
		s, err := nodes[i%len(nodes)].Status(j.ctx)
		j.must(err)
		if s.Verdict != document.OK {
			t.Errorf("%s: the status is %s: %q", time.Now().Format(time.StampMilli), s.Verdict, s.Reasons)
		}
	}
	j.absent.Store(false)
	j.well()
	p.check()
}
