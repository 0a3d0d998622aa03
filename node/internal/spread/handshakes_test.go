package spread

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/network/director"
)

var port = netip.MustParseAddrPort("198.18.0.100:443")

// traffic is what three nodes get in each beat.
type traffic struct {
	real, forged float64 // They are the mean numbers of SYNs.
	broken       int     // So many nodes complete no handshakes.
}

// firstLoss returns after what time the first node gives up its share, or zero if it keeps it.
func (tr traffic) firstLoss(r *rand.Rand, limit time.Duration) time.Duration {
	var totals [3]director.Handshakes
	var meters [3]handshakeMeter
	var fault handshakeFault
	begin := time.Now()
	for now := begin; now.Sub(begin) < limit; now = now.Add(beat) {
		for range int(tr.forged + r.Float64()) {
			totals[r.IntN(3)].Begun++
		}
		for range int(tr.real + r.Float64()) {
			node := r.IntN(3)
			totals[node].Begun++
			if node >= tr.broken || now.Sub(begin) < time.Minute {
				totals[node].Completed++
			}
		}
		var peers []report
		for i := range meters {
			meters[i].read(now, map[netip.AddrPort]director.Handshakes{port: totals[i]})
			peers = append(peers, report{Weight: 100, Handshakes: meters[i].report()})
		}
		failing, _ := failingPort([]netip.Addr{port.Addr()}, meters[0].recent, 100, peers[1:])
		fault.step(now, handshakeFacts{failing: failing, lacksRoute: func(netip.Addr) bool { return false }})
		if fault.withholds(now) {
			return now.Sub(begin) - time.Minute
		}
	}
	return 0
}

// A fault begins after one minute.
func TestOnlyANodeThatFailsAloneLosesItsShare(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		traffic
		within time.Duration // Zero is never.
	}{
		{traffic{real: 20, broken: 1}, 5 * time.Second},
		{traffic{real: 20, broken: 2}, 5 * time.Second},
		{traffic{real: 0.6, broken: 1}, 40 * time.Second},
		{traffic{real: 20, broken: 3}, 0},
		{traffic{forged: 100}, 0},
		{traffic{real: 0.1, forged: 1}, 0},
		{traffic{real: 0.5, forged: 0.5}, 0},
		{traffic{real: 3, forged: 3}, 0},
		{traffic{real: 1, forged: 100}, 0},
	} {
		if got := c.firstLoss(r, 20*time.Minute); got < 0 || got > c.within || (got == 0) != (c.within == 0) {
			t.Errorf("%+v: the share is lost after %v", c.traffic, got)
		}
	}
}

func TestANodeWithoutAShareTriesAgain(t *testing.T) {
	var h handshakeFault
	now, routed := time.Now(), true
	run := func(d time.Duration, f handshakeFacts) {
		f.client, f.lacksRoute = netip.MustParseAddr("198.18.1.1"), func(netip.Addr) bool { return !routed }
		for end := now.Add(d); now.Before(end); now = now.Add(beat) {
			h.step(now, f)
		}
	}
	want := func(what string, exists, withholds bool) {
		t.Helper()
		if h.exists() != exists || h.withholds(now) != withholds {
			t.Fatalf("%s: got %+v", what, h)
		}
	}
	run(2*time.Second, handshakeFacts{failing: port})
	want("failing", true, true)
	run(firstTrial, handshakeFacts{})
	want("the first trial", true, false)
	run(2*time.Second, handshakeFacts{failing: port})
	run(firstTrial, handshakeFacts{})
	want("a longer pause after that", true, true)
	run(firstTrial, handshakeFacts{completes: true})
	want("a handshake", false, false)

	routed = false
	run(2*time.Second, handshakeFacts{failing: port})
	run(2*lastTrial, handshakeFacts{})
	want("without a route", true, true)
	routed = true
	run(beat, handshakeFacts{})
	want("with the route", false, false)
}
