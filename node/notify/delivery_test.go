package notify

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/notify/notice"
)

var errDown = errors.New("503 in maintenance")

// schedules plays random schedules on one to four nodes.
func schedules(t *testing.T, play func(*world, *rand.Rand)) {
	seeds := 4
	if os.Getenv("SKEIN_TEST_LONG") != "" {
		seeds = 60
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(newWorld(t, 1+seed%4), rand.New(rand.NewPCG(uint64(seed), 0))) })
		})
	}
}

func upTo(r *rand.Rand, d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }

func TestWithoutFaultsEachMessageArrivesOnce(t *testing.T) {
	schedules(t, func(w *world, r *rand.Rand) {
		for i := range 3 {
			w.outage(fmt.Sprint("site", i), 20*time.Second+upTo(r, 6*time.Minute))
			w.locked(func() { w.leader = r.IntN(len(w.hosts)) })
		}
		w.run(7 * time.Minute)
		w.want("SE", "SE", "SE")
		if got := len(w.hosts[0].views.Get().Events); got != 6 {
			w.t.Errorf("the cluster has %d events, want 6", got)
		}
	})
}

func (w *world) randomFault(r *rand.Rand) {
	h := w.hosts[r.IntN(len(w.hosts))]
	switch r.IntN(6) {
	case 0:
		w.start(h)
	case 1:
		h.stop()
	case 2:
		w.locked(func() { h.cut = !h.cut })
	case 3:
		w.locked(func() { h.noRoute = !h.noRoute })
	case 4:
		w.locked(func() { w.leader = r.IntN(len(w.hosts)) })
	case 5:
		until := time.Now().Add(upTo(r, time.Hour))
		w.locked(func() {
			w.refuse = func(document.Event) error {
				if time.Now().Before(until) {
					return errDown
				}
				return nil
			}
		})
	}
}

// Agents restart and stop, hosts lose their peers or their route, the leader changes, and the
// receiver fails for up to an hour. In the end, one host can reach the receiver.
func TestEveryStartAndEndArrivesWhateverFails(t *testing.T) {
	schedules(t, func(w *world, r *rand.Rand) {
		sites := []string{"shop", "wiki", "blog"}
		for _, site := range sites {
			w.start(w.hosts[r.IntN(len(w.hosts))]) // Some node has to see the outage.
			w.outage(site, 10*time.Second+upTo(r, time.Second))
			for range 5 {
				w.randomFault(r)
				w.run(upTo(r, 4*time.Minute))
			}
		}
		for _, h := range w.hosts {
			w.locked(func() { h.cut = false })
			if h.notifier == nil {
				w.start(h)
			}
		}
		w.locked(func() { w.hosts[r.IntN(len(w.hosts))].noRoute = false })
		w.run(70 * time.Minute)
		for _, story := range w.stories() {
			if !strings.HasPrefix(story, "S") || !strings.HasSuffix(story, "E") {
				w.t.Errorf("an incident has arrived as %s", story)
			}
		}
		for _, site := range sites {
			if !slices.ContainsFunc(w.received, func(e document.Event) bool { return strings.Contains(e.What, site) }) {
				w.t.Errorf("the outage of %s has not arrived", site)
			}
		}
	})
}

// inPair plays a story on two hosts, of which lb1 leads.
func inPair(t *testing.T, story func(w *world, lb1, lb2 *host)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		story(w, w.hosts[0], w.hosts[1])
	})
}

func TestAPeerDeliversWhatTheLeaderCannot(t *testing.T) {
	inPair(t, func(w *world, lb1, _ *host) {
		w.locked(func() { lb1.noRoute = true })
		w.outage("shop", 30*time.Second)
		w.want("S")
		if alarms := lb1.notifier.Status(); len(alarms) > 0 {
			w.t.Errorf("all is delivered, and lb1 has the alarm %q", alarms[0].What)
		}
	})
}

func TestTheSurvivorDeliversAfterARestartWithoutQuorum(t *testing.T) {
	inPair(t, func(w *world, lb1, lb2 *host) {
		w.setRefusal(errDown)
		w.outage("shop", time.Minute)
		lb1.stop()
		w.start(lb2)
		w.run(time.Hour)
		if alarms := lb2.notifier.Status(); len(alarms) != 1 || !strings.Contains(alarms[0].What, errDown.Error()) {
			w.t.Errorf("got the alarms %v, want the receiver's reason", alarms)
		}
		w.setRefusal(nil)
		w.run(2 * time.Minute)
		w.want("SE")
		w.start(lb1) // Its file has the start as due.
		w.run(10 * time.Minute)
		w.want("SE")
		if w.attempts > 90 {
			w.t.Errorf("%d attempts, want about one a minute", w.attempts)
		}
	})
}

func TestAStartThatArrivesAgainIsEndedAgain(t *testing.T) {
	inPair(t, func(w *world, _, lb2 *host) {
		w.setRefusal(errDown)
		w.outage("shop", time.Minute)
		lb2.stop()
		w.setRefusal(nil)
		w.run(7 * time.Minute)
		w.locked(func() { lb2.cut = true })
		w.start(lb2)
		w.run(time.Minute)
		w.want("SES")
		w.locked(func() { lb2.cut = false })
		w.run(2 * time.Minute)
		w.want("SESE")
	})
}

func TestARejectedMessageBlocksNoOtherAndSurvivesACorrection(t *testing.T) {
	inPair(t, func(w *world, _, _ *host) {
		rejection := notice.Web("\x00", nil)(w.t.Context(), notice.Message{})
		w.locked(func() {
			w.refuse = func(e document.Event) error {
				if strings.HasPrefix(e.What, "outage: shop") {
					return rejection
				}
				return nil
			}
		})
		w.outage("shop", time.Minute)
		w.outage("wiki", time.Minute)
		w.run(7 * time.Minute)
		w.want("SE")
		w.configure(config.Notify{URL: "corrected"})
		synctest.Wait()
		w.setRefusal(nil)
		w.run(time.Minute)
		w.want("SE", "SE")
	})
}

func TestAnOpenIncidentIsRepeatedByOneNode(t *testing.T) {
	inPair(t, func(w *world, _, _ *host) {
		w.configure(config.Notify{Repeat: 2 * time.Minute})
		w.outage("shop", 2*time.Minute)
		w.run(20 * time.Minute)
		w.want("SSSSE")
	})
}

func TestADamagedFileIsReplacedByThePeersCopy(t *testing.T) {
	inPair(t, func(w *world, lb1, lb2 *host) {
		w.setRefusal(errDown)
		w.outage("shop", time.Minute)
		lb1.stop()
		if err := os.WriteFile(lb1.file, []byte(`{"a`), 0o600); err != nil {
			w.t.Fatal(err)
		}
		w.start(lb1)
		w.run(time.Second)
		lb2.stop()
		w.setRefusal(nil)
		w.run(7 * time.Minute)
		w.want("SE")
	})
}

func TestATestMessageIsSentOnceAndRaisesNoAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		n := w.hosts[0].notifier
		if got := n.Test(t.Context(), "other"); len(got) != 0 {
			t.Errorf("another name gives %+v", got)
		}
		if got := n.Test(t.Context(), ""); len(got) != 1 || !got[0].Accepted {
			t.Errorf("got %+v, want one that is accepted", got)
		}
		w.setRefusal(errDown)
		if got := n.Test(t.Context(), "chat"); got[0].Accepted || got[0].Reply != errDown.Error() {
			t.Errorf("got %+v, want the refusal", got)
		}
		w.run(time.Minute)
		if w.attempts != 2 || len(n.Status()) > 0 {
			t.Errorf("%d attempts, and the alarms %v", w.attempts, n.Status())
		}
	})
}

// The receiver reads each request, and hangs up.
func TestThePauseBetweenUnconfirmedAttemptsGrows(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // An error would show as a confirmed failure.
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	c := &courier{node: New(Options{}), to: &receiver{way: notice.Web(server.URL, nil)}, log: slog.New(slog.DiscardHandler)}
	c.to.block.Set(&config.Notify{})
	var q queued
	for range 12 {
		c.send(t.Context(), &q)
	}
	if q.copyPause != lastCopy || !q.own.at.After(c.all.at) || c.all.pause != lastRetry {
		t.Errorf("this message waits %v, and all others %v", q.copyPause, c.all.pause)
	}
}

func TestStatusShowsAReceiverThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.locked(func() { w.delay, w.failing = 5*time.Minute, []string{"shop"} })
		for i, step := range []struct {
			wait   time.Duration
			alarms int
		}{{50 * time.Second, 0}, {time.Minute, 1}, {5 * time.Minute, 0}} {
			w.run(step.wait)
			if got := w.hosts[0].notifier.Status(); len(got) != step.alarms {
				t.Errorf("step %d: got %v, want %d alarms", i, got, step.alarms)
			}
		}
		w.want("S")
	})
}
