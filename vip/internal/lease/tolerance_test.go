package lease

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// withFailoverAfter runs a test for several times, in each kind of cluster that can replace n0.
func withFailoverAfter(t *testing.T, test func(t *testing.T, start func() *world, after int64)) {
	ties := []netip.Addr{simGateway}
	for name, c := range map[string]struct {
		hosts   int
		prepare func(*simSite)
	}{
		"two":         {2, func(*simSite) {}},
		"tiebreak":    {2, func(s *simSite) { s.settings[0].Tiebreak = ties }},
		"strict pair": {2, func(s *simSite) { s.pair = &model.Pair{Tiebreak: ties} }},
		"witness":     {3, func(s *simSite) { s.witness = true }},
		"stop":        {3, func(s *simSite) { clear(s.settings) }},
		"four":        {4, func(*simSite) {}},
	} {
		for _, after := range []time.Duration{300 * time.Millisecond, 2 * time.Second, 30 * time.Second} {
			t.Run(fmt.Sprint(name, " ", after), func(t *testing.T) {
				test(t, func() *world {
					return newSite(t, uint64(after), c.hosts, func(s *simSite) {
						c.prepare(s)
						s.failoverAfter = after
					})
				}, int64(after))
			})
		}
	}
}

// unplug cuts hosts off from everything for a time.
func (w *world) unplug(d int64, hosts ...*simNode) {
	for _, n := range hosts {
		w.site.side[n.i] = 2*n.i + 1
	}
	w.rewire()
	w.run(d)
	clear(w.site.side)
	w.rewire()
}

func TestFailoverAfterBearsShorterPauses(t *testing.T) {
	pauses := map[string]func(w *world, d int64){
		"processes": func(w *world, d int64) {
			w.nodes[0].stop(d)
			w.run(d)
		},
		"link":   func(w *world, d int64) { w.unplug(d, w.nodes[0]) },
		"switch": func(w *world, d int64) { w.unplug(d, w.nodes...) },
		"machine": func(w *world, d int64) {
			w.nodes[0].stop(d + 1)
			w.unplug(d, w.nodes[0])
		},
		"processes, unheard by the standby": func(w *world, d int64) {
			w.cutBetween(0, 1)
			w.run(2 * d)
			w.nodes[0].stop(d)
			w.run(d)
		},
	}
	withFailoverAfter(t, func(t *testing.T, start func() *world, after int64) {
		for name, pause := range pauses {
			w := start()
			pause(w, after-10*ms)
			w.run(1500 * ms)
			if s := w.site; s.releases[0]+s.releases[1]+s.diverted > 0 || !w.nodes[0].answers(0) {
				t.Errorf("%s: %v answer, releases %v", name, w.answering(0, 0), s.releases)
			}
		}
	})
}

func TestFailoverAfterEndsTheWait(t *testing.T) {
	withFailoverAfter(t, func(t *testing.T, start func() *world, after int64) {
		w := start()
		w.off(0)
		w.run(after)
		w.heldBy()
		standby := w.nodes[1]
		lines := strings.Join(standby.m.explain(standby.now(), 0), "\n")
		if after > maxPromise && !strings.Contains(lines, "n0 is silent; this node waits") {
			t.Errorf("the wait is not explained:\n%s", lines)
		}
		w.run(250 * ms)
		w.heldBy(1)
	})
}

func TestFailoverAfterDoesNotDelayReportedFailures(t *testing.T) {
	withFailoverAfter(t, func(_ *testing.T, start func() *world, _ int64) {
		for _, kinds := range [][]faultKind{{agentDead}, {interfaceDown}, {agentDead, powerLost}} {
			w := start()
			for _, kind := range kinds {
				w.cause(lastingFault{kind, 0, -1})
			}
			w.run(promiseLeft)
			w.heldBy(1)
		}
	})
}

func TestFailoverAfterDoesNotDelayAReportedFailureWithoutQuorum(t *testing.T) {
	w := newSite(t, 1, 4, func(s *simSite) { s.failoverAfter = 30 * time.Second })
	w.off(2, 3)
	w.run(3000 * ms)
	w.heldBy(0)
	w.nodes[0].report(false, false)
	w.run(300 * ms)
	w.heldBy(1)
}

// The bid with which the holder gives up is lost, so only its later heartbeats report the failure.
func TestFailoverAfterDoesNotDelayAFailureWhoseBidIsLost(t *testing.T) {
	w := newSite(t, 1, 4, func(s *simSite) { s.failoverAfter = 30 * time.Second })
	w.off(2, 3)
	w.run(3000 * ms)
	w.heldBy(0)
	w.site.dropsBids = true
	w.cutBetween(0, 1)
	w.nodes[0].report(false, false)
	w.run(500 * ms)
	w.heldBy()
	clear(w.cut)
	w.within(promiseService, "n1 takes over", func() bool { return w.nodes[1].answers(0) })
}

// A node that runs but cannot apply its placement is not pausing.
func TestFailoverAfterDoesNotDelayASuccessorOfALaggingNode(t *testing.T) {
	w := newSite(t, 1, 3, func(s *simSite) { s.failoverAfter = 30 * time.Second })
	w.log.hangs[1] = true
	w.log.place(0, 1, 0)
	w.within(2500*ms, "n2 takes over", func() bool { return w.nodes[2].answers(0) })
}

// With "stop", the address stays for the connections, but the node does not answer for it.
func TestFailoverAfterKeepsTheStrictRule(t *testing.T) {
	w := newSite(t, 1, 3, func(s *simSite) {
		clear(s.settings)
		s.failoverAfter = 5 * time.Second
	})
	w.off(1, 2)
	w.run(maxPromise)
	if outage := w.watch(8000 * ms); outage < 8000*ms || w.nodes[0].m.vips[0].held {
		t.Errorf("it was silent for only %d ms, or keeps the address", outage/ms)
	}
}

func TestFailoverAfterSlowsHeartbeats(t *testing.T) {
	for after, want := range map[int64]string{
		0:           "fast: 20ms x 3, lease 50ms",
		100 * ms:    "relaxed: 20ms x 5, lease 83ms",
		500 * ms:    "relaxed: 50ms x 10, lease 417ms",
		30_000 * ms: "relaxed: 100ms x 10, lease 833ms",
	} {
		if got := profileFor(true, 0, 0).relaxed(after, 0, 0).describe(); got != want {
			t.Errorf("%d ms: got %q, want %q", after/ms, got, want)
		}
	}
}
