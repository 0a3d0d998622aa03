package healthcheck

import (
	"bytes"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/symptom"
)

// seldom leaves room for early checks between two regular ones.
var seldom = &config.Check{Kind: config.CheckTCP, Interval: time.Minute, Timeout: 5 * time.Second, Rise: 1, Fall: 1}

// runEarly runs body just after the first probe of s1, which has taken the usual time.
func runEarly(t *testing.T, k *config.Check, usual time.Duration, body func(t *testing.T, c *Checker, f *farm)) {
	targets := []Target{target("s1", k)}
	targets[0].suspectable = true
	run(t, targets, func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
		f.delay(usual)
		time.Sleep(firstSpread + usual)
		body(t, c, f)
	})
}

func (f *farm) delay(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hang = d
}

var first = Key{"shop", "s1"}

func TestAFailedEarlyCheckMakesAServerSuspectAndNotDown(t *testing.T) {
	runEarly(t, seldom, 0, func(t *testing.T, c *Checker, f *farm) {
		f.set("s1", errors.New("HTTP 503"))
		c.CheckEarly(first)
		if v := verdict(c, "s1"); !v.Suspect || !v.OverdueSince.IsZero() || !v.Up || v.Failures != 0 {
			t.Errorf("got %+v, want only a suspicion", v)
		}
		f.set("s1", nil)
		time.Sleep(seldom.Interval / 4)
		if v := verdict(c, "s1"); v.Suspect {
			t.Errorf("got %+v, want the suspicion to end without further traffic", v)
		}
	})
}

func TestOverdueFollowsTheUsualTimeOfTheCheck(t *testing.T) {
	const ms = time.Millisecond
	for usual, overdue := range map[time.Duration]time.Duration{ms: 200 * ms, 400 * ms: 1200 * ms} {
		runEarly(t, seldom, usual, func(t *testing.T, c *Checker, f *farm) {
			f.delay(time.Hour)
			began := time.Now()
			c.CheckEarly(first)
			time.Sleep(overdue - ms)
			if verdict(c, "s1").Suspect {
				t.Errorf("usually %v: suspect before %v", usual, overdue)
			}
			for _, wait := range []time.Duration{ms, seldom.Timeout} {
				time.Sleep(wait)
				if v := verdict(c, "s1"); !v.Suspect || !v.OverdueSince.Equal(began) {
					t.Errorf("usually %v: got %+v after %v", usual, v, time.Since(began))
				}
			}
		})
	}
}

func TestAHealthyServerGetsAQuarterMoreChecksAtMost(t *testing.T) {
	for _, kinds := range []symptom.Kind{1, symptom.Kinds} {
		runEarly(t, check, 0, func(t *testing.T, c *Checker, f *farm) {
			before := len(f.seen("s1"))
			for i := range 1000 {
				c.Symptom(first, symptom.Kind(i%int(kinds)))
				time.Sleep(check.Interval / 10)
			}
			if n := len(f.seen("s1")) - before; n < 110 || n > 120 {
				t.Errorf("%d kinds of symptoms: %d probes in 100 intervals, want 110 to 120", kinds, n)
			}
		})
	}
}

func TestOnlyASymptomThatWasWrongRests(t *testing.T) {
	runEarly(t, seldom, 0, func(t *testing.T, c *Checker, f *farm) {
		try := func(kind symptom.Kind, state error, want bool) {
			t.Helper()
			f.set("s1", state)
			c.Symptom(first, kind)
			if got := verdict(c, "s1").Suspect; got != want {
				t.Fatalf("suspect = %v, want %v", got, want)
			}
		}
		try(symptom.NoResponse, nil, false)
		try(symptom.NoResponse, syscall.ECONNREFUSED, false)
		try(symptom.SlowConnect, syscall.ECONNREFUSED, true)
		f.set("s1", nil)
		time.Sleep(seldom.Interval * 2 / 3)
		try(symptom.SlowConnect, syscall.ECONNREFUSED, true)
	})
}

func TestALackOfDescriptorsMakesNoServerSuspect(t *testing.T) {
	runEarly(t, seldom, 0, func(t *testing.T, c *Checker, f *farm) {
		f.set("s1", syscall.EMFILE)
		c.CheckEarly(first)
		if v := verdict(c, "s1"); v.Suspect {
			t.Errorf("got %+v", v)
		}
	})
}

// Traffic avoids the server, so no failed connection can take it down.
func TestSuspicionHidesNoDeadServerThatHasNoCheck(t *testing.T) {
	runEarly(t, nil, 0, func(t *testing.T, c *Checker, f *farm) {
		f.delay(time.Hour)
		c.CheckEarly(first)
		time.Sleep(6 * time.Second)
		if v := verdict(c, "s1"); v.Up || !v.Unreachable {
			t.Errorf("got %+v, want it down", v)
		}
		f.delay(0)
		time.Sleep(3 * time.Second)
		if v := verdict(c, "s1"); !v.Up || v.Suspect {
			t.Errorf("got %+v after its return", v)
		}
	})
}

func TestOldConnectionAttemptsDoNotKeepAServerDown(t *testing.T) {
	runEarly(t, check, 0, func(t *testing.T, c *Checker, f *farm) {
		f.set("s1", syscall.EHOSTUNREACH)
		time.Sleep(3 * check.Interval)
		f.set("s1", nil)
		for i := 0; !verdict(c, "s1").Up; i++ {
			if i == 100 {
				t.Fatal("the server is down after a second of good probes")
			}
			c.Failed(first)
			time.Sleep(10 * time.Millisecond)
		}
	})
}

func TestWhichBackendsGetEarlyChecks(t *testing.T) {
	for settings, want := range map[string]bool{
		`check "http" {}`:                        true,
		`check "none" {}`:                        true,
		`check "http" { grace = "10s" }`:         false,
		`check "postgres" { user = "u" }`:        false,
		`check "script" { name = "mine" }`:       false,
		"balance = \"single\"\ncheck \"tcp\" {}": false,
	} {
		text := fmt.Sprintf("backend \"b\" {\n%s\nservers = [\"192.0.2.1:80\", \"192.0.2.2:80\"]\n}", settings)
		c, problems := config.Parse("edge.hcl", []byte(text))
		if c == nil {
			t.Fatal(problems)
		}
		if got := Targets(c)[0].suspectable; got != want {
			t.Errorf("%s: got %v, want %v", settings, got, want)
		}
	}
}
