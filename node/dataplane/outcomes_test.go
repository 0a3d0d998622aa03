package dataplane

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/network/syns"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/monitor"
	"github.com/skeinlb/skein/state"
)

// Twenty clients are served, and then half of them end by one cause. The tests of the engine show
// that real clients are counted like this.
func TestEveryFailureOfTheEngineLowersTheVerdictUnlessItsRowExcusesIt(t *testing.T) {
	for f := plan.None + 1; f < plan.NumFailures; f++ {
		cause := outcome.Cause(f.String())
		if !cause.Listed() {
			t.Errorf("%v has no row in the table of outcomes", f)
		}
		synctest.Test(t, func(t *testing.T) {
			broken := time.Now().Add(10 * time.Second)
			p := &Plane{outcomes: monitor.New(monitor.Options{Collect: func() (cells []outcome.Cell) {
				for i := range byte(20) {
					a := outcome.Attempt{Client: netip.AddrFrom4([4]byte{10, 0, 0, i}), Path: [...]string{"/", "/cart"}[i%2], Weight: 1}
					cells = append(cells, outcome.One(outcome.Place{Frontend: "web", Site: "shop.test"}, outcome.None, a))
					if i%2 == 1 && time.Now().After(broken) {
						cells[i].Cause = cause
					}
				}
				return cells
			}})}
			go p.outcomes.Run(t.Context())
			time.Sleep(time.Until(broken) + 15*time.Second)
			named := false
			for _, a := range p.outcomeAlarms() {
				rule, _ := fact.Named(a.Code)
				named = rule.Impact == fact.ClientsSuffer && strings.HasPrefix(a.What, "shop.test") && strings.Contains(a.What, cause.Text())
			}
			if named != (cause.Class(true) == outcome.Failed) {
				t.Errorf("%v is %v, and the alarms are %v", f, cause.Class(true), p.outcomeAlarms())
			}
		})
	}
}

func TestWhichSYNsAreNotAccepted(t *testing.T) {
	u, to := unaccepted{accepts: new(outcome.Accepts)}, netip.MustParseAddrPort("192.0.2.10:80")
	syn := func(from string) syns.SYN { return syns.SYN{From: netip.MustParseAddrPort(from), To: to} }
	sent := map[int][]syns.SYN{
		0:  {syn("10.0.0.1:1"), syn("10.0.0.1:2")}, // A browser uses one of these.
		10: {syn("10.0.0.1:3")},
		11: {syn("10.0.0.1:3")},
		20: {syn("10.0.0.2:1")},
	}
	u.accepts.Note(netip.MustParseAddr("10.0.0.1"), 80)
	var got []string
	for round := range 30 {
		u.step(sent[round], 1, func(syn syns.SYN, s sampledSYN, cause outcome.Cause) {
			got = append(got, fmt.Sprint(round, syn.From.Addr(), s.repeated, cause == outcome.Connected))
		})
	}
	if want := "[3 10.0.0.1 false true 3 10.0.0.1 false true 13 10.0.0.1 true false 23 10.0.0.2 false false]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestABackendThatTheFirstRevisionOfATrialTookDownCountsForTheSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollowing(t)
		change := func(header string, trial time.Duration) {
			c := site(t, header)
			f.commit(state.SetConfig{Text: c.Text, Scope: state.ScopeOf(c), BasedOn: f.machine.Views().Get().Revision.Number, Confirm: trial})
		}
		change(`"a"`, 0)
		change(`"b"`, time.Minute)
		f.checker.Verdicts().Set(healthcheck.VerdictsOf(map[healthcheck.Key]healthcheck.Verdict{{Backend: "idle", Server: "one"}: {Probed: true}}))
		f.markChange(site(t, `"c"`), 1)
		if !f.countedChange().Down["idle"] {
			t.Error("the backend does not count for the trial")
		}
		f.markChange(site(t, `"d"`), 3)
		if f.countedChange().Down["idle"] {
			t.Error("the backend counts for a later trial")
		}
		down := f.checker.Verdicts().Get()
		f.checker.Verdicts().Set(healthcheck.Verdicts{})
		f.markChange(site(t, `"e"`), 3)
		if f.checker.Verdicts().Set(down); !f.countedChange().Down["idle"] {
			t.Error("a backend that had recovered does not count")
		}
	})
}
