package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
)

// ran is what a fake Runner was asked to do.
type ran struct {
	mu  sync.Mutex
	all []string
	now int
	err error
	mix bool // two ran at once
}

func (r *ran) run(ctx context.Context, p config.Program, env []string) (string, error) {
	r.mu.Lock()
	r.now++
	r.mix = r.mix || r.now > 1
	r.all = append(r.all, strings.TrimPrefix(env[0], "SKEIN_EVENT=")+" "+strings.TrimPrefix(env[2], "SKEIN_VIP="))
	err := r.err
	r.mu.Unlock()
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		err = ctx.Err()
	}
	r.mu.Lock()
	r.now--
	r.mu.Unlock()
	return "what it said\nlast words", err
}

func ready(config.Program) error { return nil }

func newTestHooks(t *testing.T, r *ran, on ...config.HookEvent) *Hooks {
	h := NewHooks(r.run, ready, []*config.Hook{{Name: "x", On: on, Program: config.Program{Command: []string{"/x"}}}}, "lb1", t.TempDir(), slog.New(slog.DiscardHandler))
	h.Start()
	return h
}

// tell gives h events, with the state to which they lead.
func tell(h *Hooks, events []Event) {
	now := Now{VIPs: map[string]VIP{}, Fit: true}
	if before := h.all.Get()[0].now; before != nil {
		now.Fit = before.Fit
		maps.Copy(now.VIPs, before.VIPs)
	}
	for _, e := range events {
		if e.Name == "" {
			now.Fit = e.Kind == config.HookFit
		} else {
			now.VIPs[e.Name] = VIP{Held: e.Kind == config.HookHeld}
		}
	}
	h.Tell(now, events)
}

func TestHooksRunOneAfterTheOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ran{}
		h := newTestHooks(t, r, config.HookHeld, config.HookReleased)
		begin := time.Now()
		tell(h, []Event{{Kind: config.HookReleased, Name: "a"}, {Kind: config.HookUnfit}, {Kind: config.HookHeld, Name: "b"}})
		tell(h, []Event{{Kind: config.HookHeld, Name: "a"}})
		if waited := time.Since(begin); waited != 0 {
			t.Errorf("telling them took %v", waited)
		}
		h.Close(time.Minute)
		if want := []string{"released a", "held b", "held a"}; !slices.Equal(r.all, want) || r.mix {
			t.Errorf("ran %v, two at once: %v; want %v one after the other", r.all, r.mix, want)
		}
	})
}

func TestAHookThatHangsEndsWithTheAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ran{}
		h := newTestHooks(t, r, config.HookHeld)
		for range 100 {
			tell(h, []Event{{Kind: config.HookHeld, Name: "a"}})
		}
		begin := time.Now()
		h.Close(5 * time.Second)
		if took := time.Since(begin); took != 5*time.Second {
			t.Errorf("the agent waited for %v, want 5s", took)
		}
	})
}

// However long a program takes, the newest of each address is told in the end.
func TestAFullQueueLosesNothingThatCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ran{}
		h := newTestHooks(t, r, config.HookHeld, config.HookReleased)
		tell(h, []Event{{Kind: config.HookHeld, Name: "once"}})
		for i := range 64 {
			tell(h, []Event{{Kind: config.HookHeld, Name: fmt.Sprint(i)}})
		}
		for range 1000 {
			tell(h, []Event{{Kind: config.HookReleased, Name: "7"}, {Kind: config.HookHeld, Name: "7"}})
		}
		tell(h, []Event{{Kind: config.HookReleased, Name: "7"}})
		h.Close(time.Hour)
		if len(r.all) > queueMost+1 {
			t.Errorf("%d events waited, want at most %d", len(r.all), queueMost)
		}
		for i := range 64 {
			if i != 7 && !slices.Contains(r.all, fmt.Sprintf("held %d", i)) {
				t.Errorf("held %d was lost", i)
			}
		}
		if last := r.all[len(r.all)-1]; last != "released 7" || !slices.Contains(r.all, "held once") {
			t.Errorf("the last one was %q, want the newest", last)
		}
	})
}

func TestAFailureIsKnownUntilItWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ran{err: errors.New("exit status 1")}
		h := newTestHooks(t, r, config.HookHeld)
		defer h.Close(time.Minute)
		tell(h, []Event{{Kind: config.HookHeld, Name: "a"}})
		time.Sleep(2 * time.Second)
		if f := h.Failures(); len(f) != 1 || f[0].Event != "held a" || f[0].Why != "exit status 1: last words" {
			t.Errorf("failures: %+v", f)
		}
		r.mu.Lock()
		r.err = nil
		r.mu.Unlock()
		tell(h, []Event{{Kind: config.HookHeld, Name: "a"}})
		time.Sleep(2 * time.Second)
		if f := h.Failures(); len(f) != 0 {
			t.Errorf("it works again, and still there are failures: %+v", f)
		}
	})
}

// That a program could not run is known before it has to, and goes when it is mended.
func TestAProgramThatCouldNotRunIsKnownBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		h := NewHooks((&ran{}).run, func(config.Program) error {
			if time.Since(begin) < time.Minute {
				return errors.New("no such file")
			}
			return nil
		}, []*config.Hook{{Name: "x", Program: config.Program{Command: []string{"/x"}}}}, "lb1", t.TempDir(), slog.New(slog.DiscardHandler))
		h.Start()
		defer h.Close(time.Minute)
		synctest.Wait()
		if f := h.Failures(); len(f) != 1 || f[0].Event != "" || f[0].Why != "no such file" {
			t.Errorf("failures: %+v", f)
		}
		time.Sleep(time.Minute + readyEvery)
		if f := h.Failures(); len(f) != 0 {
			t.Errorf("it is mended, and still: %+v", f)
		}
	})
}

// A process that follows another one runs a hook when that one is done with it.
func TestAHookWaitsForTheAgentBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, dir := &ran{}, t.TempDir()
		conf := []*config.Hook{{Name: "x", On: []config.HookEvent{config.HookHeld, config.HookReleased}}}
		before, after := NewHooks(r.run, ready, conf, "lb1", dir, slog.New(slog.DiscardHandler)), NewHooks(r.run, ready, conf, "lb1", dir, slog.New(slog.DiscardHandler))
		before.Start()
		after.Start()
		tell(before, []Event{{Kind: config.HookHeld, Name: "a"}, {Kind: config.HookHeld, Name: "b"}})
		synctest.Wait()
		tell(after, []Event{{Kind: config.HookReleased, Name: "a"}})
		before.Close(time.Minute)
		after.Close(time.Minute)
		if want := []string{"held a", "held b", "released a"}; !slices.Equal(r.all, want) || r.mix {
			t.Errorf("ran %v, two at once: %v; want %v", r.all, r.mix, want)
		}
	})
}

func TestAHookForSomeAddresses(t *testing.T) {
	conf := &config.Hook{On: []config.HookEvent{config.HookHeld, config.HookUnfit}, VIPs: []string{"a"}}
	for _, c := range []struct {
		e    Event
		want bool
	}{{Event{Kind: config.HookHeld, Name: "a"}, true}, {Event{Kind: config.HookHeld, Name: "b"}, false}, {Event{Kind: config.HookReleased, Name: "a"}, false}, {Event{Kind: config.HookUnfit}, true}} {
		if _, got := programFor(conf, c.e); got != c.want {
			t.Errorf("%s %s: runs %v, want %v", c.e.Kind, c.e.Name, got, c.want)
		}
	}
}

func TestAFailedHookRunsAgainUntilItWorksOrIsOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ran{err: errors.New("exit status 1")}
		h := newTestHooks(t, r, config.HookHeld, config.HookReleased)
		defer h.Close(0)
		tell(h, []Event{{Kind: config.HookHeld, Name: "a"}, {Kind: config.HookHeld, Name: "b"}})
		time.Sleep(time.Minute + time.Second/2)
		r.mu.Lock()
		r.err, r.all = nil, nil
		r.mu.Unlock()
		tell(h, []Event{{Kind: config.HookReleased, Name: "b"}})
		time.Sleep(time.Hour)
		r.mu.Lock()
		defer r.mu.Unlock()
		if want := []string{"released b", "held a"}; !slices.Equal(r.all, want) || len(h.Failures()) > 0 {
			t.Errorf("got %v and the failures %v, want %v", r.all, h.Failures(), want)
		}
	})
}

func TestTheNextProcessRepeatsAFailedHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		former := newTestHooks(t, &ran{err: errors.New("exit status 1")}, config.HookHeld)
		tell(former, []Event{{Kind: config.HookHeld, Name: "a"}})
		time.Sleep(time.Minute)
		failed, pending := former.HandOver()
		former.Close(0)

		r := &ran{}
		next := NewHooks(r.run, ready, former.Configured(), "lb1", t.TempDir(), slog.New(slog.DiscardHandler))
		next.Resume(failed, pending, nil)
		next.Start()
		next.Tell(Now{VIPs: map[string]VIP{"a": {Held: true}}}, nil)
		time.Sleep(time.Minute)
		next.Close(0)
		if want := []string{"held a"}; !slices.Equal(r.all, want) || len(next.Failures()) > 0 {
			t.Errorf("got %v and the failures %v, want %v", r.all, next.Failures(), want)
		}
	})
}

// A process of 0.10.2 passes on repeats that the state has long contradicted.
func TestAnInheritedRepeatRunsOnlyIfItIsTrue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pending map[string][]Pending
		const message = `{"x": [{"Kind": "released", "Name": "a"}, {"Kind": "released", "Name": "b"}, {"Kind": "unfit"}]}`
		if err := json.Unmarshal([]byte(message), &pending); err != nil {
			t.Fatal(err)
		}
		r := &ran{}
		conf := []*config.Hook{{Name: "x", On: []config.HookEvent{config.HookReleased, config.HookUnfit}}}
		h := NewHooks(r.run, ready, conf, "lb1", t.TempDir(), slog.New(slog.DiscardHandler))
		h.Resume(nil, pending, nil)
		h.Start()
		time.Sleep(time.Minute) // The guard has not reported yet.
		h.Tell(Now{VIPs: map[string]VIP{"a": {Held: true}, "b": {}}, Fit: true}, nil)
		time.Sleep(time.Minute)
		h.Close(0)
		if want := []string{"released b"}; !slices.Equal(r.all, want) {
			t.Errorf("ran %v, want %v", r.all, want)
		}
	})
}
