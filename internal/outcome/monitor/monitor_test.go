package monitor

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/record"
)

// run starts a Monitor at which ten clients have that cause in each step, unless it is empty.
func run(t *testing.T, o Options, cause func() outcome.Cause) (m *Monitor, stop func()) {
	o.Collect = func() (cells []outcome.Cell) {
		for i := byte(0); i < 10 && cause() != ""; i++ {
			a := outcome.Attempt{Client: netip.AddrFrom4([4]byte{10, 0, 0, i}), Path: "/", Weight: 1}
			cells = append(cells, outcome.One(outcome.Place{Frontend: "web", Site: "shop"}, cause(), a))
		}
		return cells
	}
	m = New(o)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { m.Run(ctx); close(done) }()
	return m, func() { cancel(); <-done }
}

func always(c outcome.Cause) func() outcome.Cause { return func() outcome.Cause { return c } }

func TestWhatARestartKeeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, began := t.TempDir(), time.Now()
		_, stop := run(t, Options{Dir: dir, Addresses: true}, always("no_server"))
		time.Sleep(15500 * time.Millisecond)
		stop()
		for _, c := range []struct {
			Options
			clients, incidents int
		}{{Options{Addresses: true}, 10, 1}, {Options{}, 0, 1}, {Options{Addresses: true}, 0, 1}, {Options{Off: true}, 0, 0}, {Options{}, 0, 0}} {
			c.Dir = dir
			m, stop := run(t, c.Options, always(""))
			a, _ := m.Query(t.Context(), outcome.Query{By: outcome.ByClient, From: began, To: time.Now()})
			all, _ := m.Incidents(t.Context())
			if len(a.Table) != c.clients || len(all) != c.incidents || len(all) > 0 && (all[0].Ongoing || all[0].Affected != 160) {
				t.Errorf("%+v: got %d clients and %+v", c, len(a.Table), all)
			}
			stop()
		}
	})
}

func TestAHangingDiskCostsOnlyTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, stop := run(t, Options{Dir: t.TempDir()}, always("no_server"))
		repaired := make(chan error)
		m.disk.offer(func(*record.Store) error { return <-repaired })
		time.Sleep(10 * time.Minute)
		all, err := m.Incidents(t.Context())
		if len(all) != 1 || !all[0].Ongoing || err != errHangs || m.RecordError() != errHangs {
			t.Errorf("got %d incidents, %v and %v", len(all), err, m.RecordError())
		}
		if a, err := m.Query(t.Context(), outcome.Query{By: outcome.BySite}); err != nil || len(a.Table) != 1 {
			t.Errorf("the last seconds: got %v, %v", a.Table, err)
		}
		close(repaired)
		time.Sleep(time.Minute)
		a, err := m.Query(t.Context(), outcome.Query{From: time.Now().Add(-time.Hour), To: time.Now()})
		if len(a.Gaps) != 1 || a.Gaps[0].Why != outcome.Unwritten || a.Gaps[0].To.Sub(a.Gaps[0].From) < 9*time.Minute {
			t.Errorf("after the repair: got the gaps %v, %v", a.Gaps, err)
		}
		broken := make(chan error)
		m.disk.offer(func(*record.Store) error { return <-broken })
		stop()
		close(broken)
		synctest.Wait()
	})
}

func TestWhatAChangeHasLost(t *testing.T) {
	for after, want := range map[outcome.Cause][2]bool{outcome.None: {}, "": {true, false}, "proxy_header": {false, true}} {
		synctest.Test(t, func(t *testing.T) {
			changed := time.Now().Add(20500 * time.Millisecond)
			m, stop := run(t, Options{}, func() outcome.Cause {
				if time.Now().After(changed) {
					return after
				}
				return outcome.None
			})
			defer stop()
			m.Changed(nil)
			time.Sleep(time.Until(changed))
			m.Changed(nil)
			time.Sleep(9 * time.Second)
			c, site := m.Change(), outcome.Part{By: outcome.BySite, Name: "shop"}
			got := [2]bool{outcome.Silent(c.Expected["web"], c.Got["web"]), outcome.Worse(c.Before[site].Tally(), c.After[site].Tally(), outcome.ErrorRise)}
			if got != want {
				t.Errorf("%q: silent and worse are %v, want %v", after, got, want)
			}
		})
	}
}

func TestManyIncidentsAtOnceAreAllStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, stop := run(t, Options{Dir: t.TempDir()}, always(""))
		defer stop()
		busy := make(chan error)
		m.disk.offer(func(*record.Store) error { return <-busy })
		findings := make([]outcome.Finding, 40)
		for i := range findings {
			findings[i].Incident = outcome.Incident{Frontend: fmt.Sprint(i), Began: time.Now(), Last: time.Now()}
		}
		m.findings.Set(findings)
		m.saveFindings()
		m.findings.Set(nil)
		close(busy)
		synctest.Wait()
		if all, err := m.Incidents(t.Context()); len(all) != len(findings) {
			t.Errorf("got %d incidents, %v", len(all), err)
		}
	})
}

func TestAnUpgradeEndsNoIncident(t *testing.T) {
	for _, c := range []struct {
		name       string
		afterwards outcome.Cause
		lasts      bool
	}{
		{"still failing", "no_server", true}, {"recovered", outcome.None, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			old, stop := run(t, Options{Dir: dir}, always("no_server"))
			time.Sleep(15500 * time.Millisecond)
			stop()
			id := old.Findings().Get()[0].ID()
			var handed []outcome.Finding
			wire, _ := json.Marshal(old.Findings().Get())
			if err := json.Unmarshal(wire, &handed); err != nil {
				t.Fatal(err)
			}
			m, stop := run(t, Options{Dir: dir, Carried: handed}, always(c.afterwards))
			defer stop()
			for second := range 60 {
				synctest.Wait()
				all := m.Findings().Get()
				open := len(all) == 1 && all[0].ID() == id && all[0].Shares[0].Percent >= 90
				if (c.lasts || second < 10) && !open || !c.lasts && second > 11 && len(all) > 0 {
					t.Fatalf("%s: after %d s the findings are %+v", c.name, second, all)
				}
				time.Sleep(time.Second)
			}
		})
	}
}

func TestAPanicCountsAsAFailureButNotAgainstAMove(t *testing.T) {
	for cause, want := range map[outcome.Cause]int64{outcome.Internal: 0, "out_of_memory": 100} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			m, stop := run(t, Options{Off: true}, always(cause))
			defer stop()
			time.Sleep(10500 * time.Millisecond)
			if got := m.Recent([]string{"web"}, began).Errors; got != want || len(m.findings.Get()) == 0 {
				t.Errorf("%s: %d errors count against a move, want %d; findings: %v", cause, got, want, m.findings.Get())
			}
		})
	}
}
