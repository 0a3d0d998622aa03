//go:build e2e && long

package lab

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"
)

var turns = flag.Int("lab.turns", 1, "how often the failover of many addresses is measured by turns with that of one")

// failOver lets the holder fail, and returns the time until another node has announced the last
// address. The node is started again.
func (s *addressStage) failOver(cable bool) time.Duration {
	n := s.ready()
	if cable {
		s.must(n.Host.SetLink("eth0", false))
	} else {
		s.must(n.Kill())
	}
	since := time.Now()
	_, at := s.allOn(n.Name)
	s.must(n.Host.Kill()) // its next guard has no record of crashes
	s.ended(n)
	s.must(n.Host.SetLink("eth0", true))
	s.restart(n)
	s.ready()
	return at.Sub(since)
}

// TestFailoverByTurns compares the failover of 256 addresses with that of one, on one cluster. It
// fails if an address is not taken over, and only reports the times.
func TestFailoverByTurns(t *testing.T) {
	s := newAddressStage(t)
	shapes := [][2]int{{1, 1}, {1, 256}, {256, 1}}
	var took [2][3][]time.Duration
	for range *turns {
		for i, shape := range shapes {
			s.heard.Forget()
			s.configure(shape[0], shape[1])
			for k := range took {
				took[k][i] = append(took[k][i], s.failOver(k == 1).Round(100*time.Microsecond))
			}
		}
	}
	for k, failure := range []string{"agent killed", "cable pulled"} {
		for i, shape := range shapes {
			slices.Sort(took[k][i])
			median := took[k][i][*turns/2]
			t.Logf("%s, %3d vips of %3d addresses: median %v, %.1f times that of one; all: %v",
				failure, shape[0], shape[1], median, float64(median)/float64(took[k][0][*turns/2]), took[k][i])
		}
	}
}

// TestTheMostAddressesMoveAndFailOver runs the largest number of vips and addresses.
func TestTheMostAddressesMoveAndFailOver(t *testing.T) {
	s := newAddressStage(t)
	s.configure(256, 4)
	first := s.ready()
	_, err := first.Skein(s.ctx, "node", "drain", first.Name)
	s.must(err)
	second, _ := s.allOn(first.Name)
	_, err = first.Skein(s.ctx, "node", "enable", first.Name)
	s.must(err)
	if log := second.LogTail(10000); strings.Contains(log, "established connections cannot be kept") {
		t.Errorf("the move lost connections:\n%s", second.LogTail(20))
	}
	second = s.ready()
	s.must(second.Kill())
	since := time.Now()
	_, at := s.allOn(second.Name)
	t.Logf("1,024 addresses failed over in %v", at.Sub(since).Round(time.Millisecond))
}
