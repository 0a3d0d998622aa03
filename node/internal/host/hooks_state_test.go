package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// hookedHost is a host with the VIP "db", whose agents run hooks in virtual time.
type hookedHost struct {
	t        *testing.T
	dir      string
	conf     []*config.Hook
	hooks    *Hooks
	standing *Standing
	former   sync.WaitGroup

	mu sync.Mutex
	// mu guards the following.
	vip     VIP
	behave  func(program string) (takes time.Duration, err error)
	started []string
	done    string // the last program that has succeeded
	running int
}

func stateHook(programs string) *config.Hook {
	command := func(name string) []string {
		if !strings.Contains(programs, name) {
			return nil
		}
		return []string{name}
	}
	return &config.Hook{
		Name: "db", Program: config.Program{Timeout: 30 * time.Second},
		Active: command("active"), Standby: command("standby"), Fault: command("fault"), Stop: command("stop"),
	}
}

func eventHook(on config.HookEvent) *config.Hook {
	return &config.Hook{Name: string(on), On: []config.HookEvent{on}, Program: config.Program{Command: []string{string(on)}}}
}

func newHookedHost(t *testing.T, conf ...*config.Hook) *hookedHost {
	h := &hookedHost{t: t, dir: t.TempDir(), conf: conf}
	h.standing = Begin(h.now())
	h.programs(0, nil)
	h.hooks = NewHooks(h.run, ready, conf, "lb1", h.dir, slog.New(slog.DiscardHandler))
	h.hooks.Start()
	t.Cleanup(func() {
		h.hooks.Close(0)
		h.former.Wait()
	})
	return h
}

func (h *hookedHost) run(ctx context.Context, p config.Program, _ []string) (string, error) {
	name := p.Command[0]
	h.mu.Lock()
	if name == "standby" && h.vip.Held || name == "active" && !h.vip.Held || name == "fault" && h.vip.Fault == "" {
		h.t.Errorf("%s starts in the state %+v", name, h.vip)
	}
	h.running++
	if h.running > len(h.conf) {
		h.t.Errorf("%s starts beside another program", name)
	}
	h.started = append(h.started, name)
	takes, err := h.behave(name)
	h.mu.Unlock()
	select {
	case <-time.After(takes):
	case <-ctx.Done():
		err = ctx.Err()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running--
	if err == nil {
		h.done = name
	}
	return "", err
}

// programs sets how long every program takes from now on, and how it ends.
func (h *hookedHost) programs(takes time.Duration, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.behave = func(string) (time.Duration, error) { return takes, err }
}

func (h *hookedHost) now() Now {
	return Now{VIPs: map[string]VIP{"db": h.vip}, Fit: h.vip.Fault == ""}
}

func (h *hookedHost) tell() {
	now := h.now()
	events, _ := h.standing.Next(time.Now(), now)
	now.Present = h.standing.Present(now)
	h.hooks.Tell(now, events)
}

// become changes the state. It has the words "held" and "faulty", if they apply.
func (h *hookedHost) become(state string) {
	synctest.Wait()
	h.mu.Lock()
	h.vip = VIP{Held: strings.Contains(state, "held")}
	if strings.Contains(state, "faulty") {
		h.vip.Fault = "a check fails"
	}
	h.tell()
	h.mu.Unlock()
	synctest.Wait()
}

// upgrade replaces the agent. The former one serves its connections for the time drain.
func (h *hookedHost) upgrade(drain time.Duration) {
	synctest.Wait()
	former := h.hooks
	var sent, received struct {
		Failed   []Failure
		Pending  map[string][]Pending
		Commands Commands
	}
	sent.Failed, sent.Pending = former.HandOver()
	sent.Commands = former.Commands()
	message, err := json.Marshal(sent)
	if err = errors.Join(err, json.Unmarshal(message, &received)); err != nil {
		h.t.Fatal(err)
	}
	h.former.Go(func() {
		time.Sleep(drain)
		former.Close(10 * time.Second)
	})
	h.standing = Follow(h.standing.Said())
	h.hooks = NewHooks(h.run, ready, h.conf, "lb1", h.dir, slog.New(slog.DiscardHandler))
	h.hooks.Resume(received.Failed, received.Pending, received.Commands)
	h.hooks.Start()
	h.tell()
}

// expect lets an hour pass, and compares the programs that have started since the last call.
func (h *hookedHost) expect(want string) {
	h.t.Helper()
	time.Sleep(time.Hour)
	h.mu.Lock()
	defer h.mu.Unlock()
	if got := strings.Join(h.started, " "); got != want {
		h.t.Errorf("in the state %+v: ran %q, want %q", h.vip, got, want)
	}
	h.started = nil
}

var errExit = errors.New("exit status 1")

func TestAHookFollowsTheState(t *testing.T) {
	for programs, steps := range map[string][][2]string{
		"active standby fault": {
			{"held", "active"}, {"held faulty", "fault"}, {"held", "active"}, {"", "standby"},
			{"faulty", "fault"}, {"", "standby"}, {"faulty", "fault"}, {"held faulty", "active"},
			{"faulty", "standby fault"}, {"held", "active"}, {"faulty", "standby fault"},
		},
		"active standby": {{"held", "active"}, {"held faulty", ""}, {"held", ""}, {"faulty", "standby"}, {"", "standby"}},
		"active fault":   {{"held", "active"}, {"held faulty", "fault"}, {"faulty", ""}, {"", ""}, {"faulty", "fault"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHookedHost(t, stateHook(programs))
			for _, step := range steps {
				h.become(step[0])
				h.expect(step[1])
			}
		})
	}
}

func TestOnlyTheEndOfTheLastAgentRunsStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHookedHost(t, stateHook("active standby stop"))
		h.become("held")
		h.upgrade(time.Minute)
		h.expect("active")
		h.programs(time.Second, nil)
		h.become("")
		h.hooks.Close(10 * time.Second)
		h.expect("standby stop")
	})
}

// One hook may start a daemon, and another one stop it.
func TestAFailedStartIsNotRepeatedOnTheStandby(t *testing.T) {
	for _, between := range []func(*hookedHost){
		func(*hookedHost) {},
		func(h *hookedHost) { h.hooks.Set(h.conf) },
		func(h *hookedHost) { h.upgrade(time.Hour) },
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHookedHost(t, eventHook(config.HookHeld), eventHook(config.HookReleased))
			h.programs(0, errExit)
			h.become("held")
			between(h)
			h.programs(0, nil)
			h.become("")
			h.expect("held released")
			if f := h.hooks.Failures(); len(f) != 1 || f[0].Retried {
				t.Errorf("got %+v, want one failure that is not retried", f)
			}
			h.hooks.Set(h.conf)
			if f := h.hooks.Failures(); len(f) > 0 {
				t.Errorf("a reload has kept %+v", f)
			}
		})
	}
}

func TestWithoutRetryOnlyAProgramThatHasNotStartedRunsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf := stateHook("active standby")
		conf.NoRetry = true
		h := newHookedHost(t, conf)
		h.programs(0, errExit)
		h.become("held")
		h.expect("active")
		h.programs(0, startError{errors.New("no such file")})
		h.become("")
		h.programs(0, nil)
		h.expect("standby standby")
	})
}

func TestOnlyARepeatedFailureOnTheHolderNamesItsVIP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHookedHost(t, stateHook("active standby"))
		expect := func(when, want string) {
			t.Helper()
			synctest.Wait()
			if f := h.hooks.Failures(); len(f) != 1 || f[0].HeldVIP != want {
				t.Errorf("%s: got %+v, want the VIP %q", when, f, want)
			}
		}
		h.programs(time.Second, errExit)
		h.become("held")
		time.Sleep(time.Second)
		expect("after one failure", "")
		time.Sleep(firstRepeat + time.Second)
		expect("after two", "db")
		time.Sleep(2*firstRepeat + time.Second/2)
		expect("during the third run", "db")
		time.Sleep(time.Second)
		h.hooks.Set(h.conf)
		expect("after a reload", "db")
		h.upgrade(0)
		expect("after an upgrade", "db")
		h.become("")
		time.Sleep(time.Hour)
		expect("on the standby", "")
	})
}

func TestAnUpgradeNeitherEndsNorForgetsARunningProgram(t *testing.T) {
	for err, want := range map[error]string{nil: "active", errExit: "active active"} {
		synctest.Test(t, func(t *testing.T) {
			h := newHookedHost(t, stateHook("active"))
			h.programs(25*time.Second, err)
			h.become("held")
			h.programs(0, nil)
			h.upgrade(0)
			h.upgrade(0)
			h.expect(want)
			if f := h.hooks.Failures(); len(f) > 0 {
				t.Errorf("failures are left: %+v", f)
			}
		})
	}
}

// Each seed draws moves, faults, failing and slow programs, reloads and upgrades. No program starts
// for another state or beside another one, which run checks. When all is calm, the last program is
// that of the state.
func TestGeneratedLivesEndWithTheProgramOfTheState(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playLife(t, seed) })
		})
	}
}

func playLife(t *testing.T, seed uint64) {
	draw, ofPrograms := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
	times := []time.Duration{0, 50 * time.Millisecond, time.Second, 3 * time.Second, 25 * time.Second}
	conf := stateHook([]string{"active standby", "active standby fault"}[seed%2])
	conf.NoRetry = seed%3 == 0
	h := newHookedHost(t, conf)
	h.become("held")
	held, faulty, faultIsNewer := true, false, false
	for range 5 {
		h.mu.Lock()
		h.behave = func(string) (time.Duration, error) {
			return times[ofPrograms.IntN(len(times))], []error{nil, errExit}[ofPrograms.IntN(2)]
		}
		h.mu.Unlock()
		for range draw.IntN(12) {
			switch step := draw.IntN(7); step {
			case 0, 1:
				held, faultIsNewer = !held, false
			case 2:
				faulty, faultIsNewer = !faulty, true
			case 3:
				held, faulty, faultIsNewer = !held, !faulty, true
			case 4:
				changed := *conf
				changed.Timeout += time.Duration(draw.IntN(2)) * time.Second
				h.hooks.Set([]*config.Hook{&changed})
			default:
				h.upgrade(times[draw.IntN(len(times))] * 10)
			}
			h.become(map[bool]string{true: "held"}[held] + map[bool]string{true: " faulty"}[faulty])
			time.Sleep(times[draw.IntN(len(times))])
		}
		h.programs(time.Second, nil)
		time.Sleep(time.Hour)
		synctest.Wait()

		// A host that takes the VIP in spite of its fault is active.
		want := map[bool]string{true: "active", false: "standby"}[held]
		if faulty && conf.Fault != nil && (!held || faultIsNewer) {
			want = "fault"
		}
		last := h.started[len(h.started)-1]
		if last != want || !conf.NoRetry && h.done != want {
			t.Fatalf("in the state %+v, %s has run last and %s has succeeded last, want %s: %v", h.vip, last, h.done, want, h.started)
		}
		if slices.ContainsFunc(h.hooks.Failures(), func(f Failure) bool { return f.Retried || !conf.NoRetry }) {
			t.Fatalf("failures are left: %+v", h.hooks.Failures())
		}
	}
}

// A reload applies node.hcl in place or by a new process, and both treat a new name alike.
func TestAnAddedHookRunsForThePresentStateAndARenamedOneDoesNot(t *testing.T) {
	renamed, other := stateHook("active standby fault"), eventHook(config.HookHeld)
	renamed.Name = "old"
	for name, c := range map[string]struct {
		before      []*config.Hook
		state, want string
	}{
		"on the active node":    {nil, "held", "active"},
		"on the standby":        {nil, "", "standby"},
		"during a fault":        {nil, "faulty", "standby fault"},
		"beside another change": {[]*config.Hook{other}, "", "standby"},
		"renamed":               {[]*config.Hook{renamed}, "", ""},
	} {
		for _, inPlace := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", in place: ", inPlace), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					h := newHookedHost(t, c.before...)
					h.become(c.state)
					h.expect("")
					h.conf = []*config.Hook{stateHook("active standby fault")}
					for _, want := range []string{c.want, ""} {
						if inPlace {
							h.hooks.Set(h.conf)
						} else {
							h.upgrade(0)
						}
						h.expect(want)
					}
				})
			})
		}
	}
}
