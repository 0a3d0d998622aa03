package host

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
)

func TestAHostIsFitByItsChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := "++--+---+-++" // one every second, the first at once
		want := "+++++++----+"    // three against it in a row, then two for it
		begin := time.Now()
		run := func(context.Context, config.Program, []string) (string, error) {
			if i := int(time.Since(begin) / time.Second); i < len(results) && results[i] == '-' {
				return "no response", errors.New("exit status 1")
			}
			return "", nil
		}
		c := NewChecks(run, []*config.HostCheck{{Name: "app", Interval: time.Second, Rise: 2, Fall: 3}}, nil, nil, false, slog.New(slog.DiscardHandler))
		if bad := c.Bad(); !slices.Equal(bad, []string{`check "app"`}) {
			t.Errorf("before the first result %v fail, want the one that has said nothing", bad)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); c.Run(ctx) }()
		got := ""
		for range want {
			synctest.Wait()
			all, _ := c.Watch()
			switch v := all[`check "app"`]; {
			case v.OK:
				got += "+"
			case v.Why == "exit status 1: no response":
				got += "-"
			default:
				t.Errorf("it fails, and why is %q", v.Why)
			}
			time.Sleep(time.Second)
		}
		if got != want {
			t.Errorf("results %s: fit %s, want %s", results, got, want)
		}
		cancel()
		<-done
	})
}

func TestOnlyAPlainCheckOfTheVIPIsItsFault(t *testing.T) {
	for _, c := range []struct {
		check config.HostCheck
		fault bool
	}{
		{config.HostCheck{}, true},
		{config.HostCheck{VIPs: []string{"db"}}, true},
		{config.HostCheck{VIPs: []string{"dns"}}, false},
		{config.HostCheck{Weight: 10}, false},
		{config.HostCheck{Exclusive: true}, false},
	} {
		checks := NewChecks(nil, []*config.HostCheck{&c.check}, nil, nil, false, slog.New(slog.DiscardHandler))
		if why := checks.Fault([]string{"db"}); (why != "") != c.fault {
			t.Errorf("%+v fails: the fault of db is %q, want one: %v", c.check, why, c.fault)
		}
	}
}

// A program that nothing can end, as on a file system that hangs, keeps neither checks nor hooks from ending: addresses may wait for that.
func TestNothingWaitsForAProgramThatCannotEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free := make(chan struct{})
		stuck := func(context.Context, config.Program, []string) (string, error) { <-free; return "", nil }
		c := NewChecks(stuck, []*config.HostCheck{{Name: "app", Interval: time.Second, Rise: 1, Fall: 1}}, nil, nil, false, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		h := NewHooks(stuck, ready, []*config.Hook{{Name: "x", On: []config.HookEvent{config.HookHeld}, Program: config.Program{Command: []string{"/x"}}}}, "lb1", t.TempDir(), slog.New(slog.DiscardHandler))
		h.Start()
		tell(h, []Event{{Kind: config.HookHeld, Name: "a"}})
		begin := time.Now()
		c.Run(ctx)
		if took := time.Since(begin); took != time.Second {
			t.Errorf("the checks ended %v after they began, want when they were told to, after 1s", took)
		}
		h.Close(time.Second)
		if took := time.Since(begin); took != 2*time.Second+2*endGrace {
			t.Errorf("the hooks ended after %v", took)
		}
		close(free)
	})
}

// Nobody who follows a fit agent is unfit until its checks have run.
func TestASuccessorBeginsWithTheVerdictsBefore(t *testing.T) {
	checks := []*config.HostCheck{{Name: "a"}, {Name: "b"}}
	c := NewChecks(nil, checks, nil, []string{`check "b"`}, true, slog.New(slog.DiscardHandler))
	if bad := c.Bad(); !slices.Equal(bad, []string{`check "b"`}) {
		t.Errorf("%v fail, want b alone", bad)
	}
}

func TestALinkThatIsWatched(t *testing.T) {
	if v := look("no-such-link"); v.OK || !strings.Contains(v.Why, "no such interface") {
		t.Errorf("a link that is not there: %+v", v)
	}
	down := make(chan Verdict)
	go func() { // in a network namespace of its own, which ends with this thread
		runtime.LockOSThread()
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			down <- Verdict{Why: err.Error(), OK: errors.Is(err, unix.EPERM)}
			return
		}
		down <- look("lo")
	}()
	if v := <-down; v.OK {
		t.Skip("this process cannot create a network namespace")
	} else if v.Why != "it is down" {
		t.Errorf("a link that is down: %+v", v)
	}
}

func TestThePenaltyIsTheSumOfTheWeightsOfFailedChecks(t *testing.T) {
	checks := []*config.HostCheck{{Name: "a", Weight: 10}, {Name: "b", Weight: 5}, {Name: "c"}}
	for want, failed := range map[int][]string{5: {`check "b"`}, 15: {`check "a"`, `check "b"`}, 0: {`check "a"`, `check "c"`}} {
		if got := NewChecks(nil, checks, nil, failed, true, nil).Penalty(); got != want {
			t.Errorf("%v: got %d, want %d", failed, got, want)
		}
	}
}

func TestTheShortestDrainOfTheFailedChecksCounts(t *testing.T) {
	node, diags := config.ParseNode("node.hcl", []byte(`name = "lb1"
data_dir = "/var/lib/skein"
advertise = "198.51.100.1"
check "primary" { command = ["/bin/a"] }
check "maintenance" {
  command = ["/bin/b"]
  drain   = "1h"
}`))
	if len(diags) > 0 {
		t.Fatal(diags)
	}
	c := NewChecks(nil, node.Checks, nil, nil, false, slog.New(slog.DiscardHandler))
	expect := func(when string, want time.Duration) {
		if got := c.DrainLimit("public"); got != want {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	expect("before any result", 0)
	c.note(`check "maintenance"`, Verdict{Why: "exit status 1"})
	expect("one fails", time.Hour)
	c.note(`check "primary"`, Verdict{Why: "exit status 1"})
	expect("both fail", 5*time.Second)
}
