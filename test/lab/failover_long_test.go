//go:build e2e && long

package lab

import (
	"testing"
	"time"
)

// TestTheThirdTakesOverWhenTheNextIsUnfit kills an agent, has it back, and kills its successor.
// Whoever has just crashed is not trusted with the address for a while, at each crash for longer.
// It may lead, and must give the address to the third.
func TestTheThirdTakesOverWhenTheNextIsUnfit(t *testing.T) {
	s := newStage(t)
	killed := func() {
		n, since := s.holding(), time.Now()
		s.must(n.Kill())
		s.until("another node holds the address", func() bool { h := s.holder(); return h != "" && h != n.Name })
		o := s.settled(since)
		t.Logf("%s -> %s: outage %v", n.Name, s.holder(), o.Length().Round(time.Millisecond))
		s.restart(n)
		s.back()
		if two, d := s.watch.TwoHolders(since); two > 0 {
			t.Errorf("two nodes answered for the address in %d samples over %v\n%s", two, d, timeline(s, since))
		}
	}
	for range 1 + *runs {
		killed()
	}
}
