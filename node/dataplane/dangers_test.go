package dataplane

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/panics"
)

func TestAPanicIsAnAlarmForADay(t *testing.T) {
	now := time.Now()
	for p, want := range map[panics.LoopPanics]int{{}: 0, {Count: 1, Last: now.Add(-23 * time.Hour)}: 1, {Count: 1, Last: now.Add(-25 * time.Hour)}: 0} {
		if got := panicAlarms(p, now); len(got) != want {
			t.Errorf("%+v: %v", p, got)
		}
	}
}

func TestThreePanicsWithinAMinuteAreCriticalUntilFiveMinutesPassWithoutOne(t *testing.T) {
	for _, c := range []struct {
		panics   []int // These are seconds, as is now.
		now      int
		critical bool
	}{
		{[]int{0}, 1, false}, {[]int{0, 1}, 2, false}, {[]int{0, 31, 61}, 62, false}, {[]int{0, 40, 80, 120, 160}, 161, false},
		{[]int{0, 30, 60}, 61, true}, {[]int{0, 100, 101, 102}, 103, true},
		{[]int{0, 1, 2}, 301, true}, {[]int{0, 1, 2}, 302, false},
		{[]int{0, 1, 2, 300}, 599, true}, {[]int{0, 1, 2, 303}, 304, false},
	} {
		at := func(second int) time.Time { return time.Unix(int64(1e9+second), 0) }
		var p panics.LoopPanics
		for _, second := range c.panics {
			p = p.With(at(second), 1)
		}
		got := fmt.Sprint(panicAlarms(p, at(c.now)))
		if strings.Contains(got, "keeps resetting") != c.critical || !strings.Contains(got, "panics have reset") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestADangerousEntryOfAMapIsNamed(t *testing.T) {
	c, found := config.Parse("edge.hcl", []byte(strings.ReplaceAll(`map "names" { key = sni }
frontend "tls" {;bind = "127.0.0.1";tcp = 443;route "names" {;sni = "*";backend = map("names");};}
backend "rpc" {;http2 = true;server "s" { address = "192.0.2.1:80" };}
backend "mail" {;server "s" { address = "192.0.2.1:993" };}`, ";", "\n")))
	if c == nil {
		t.Fatal(found)
	}
	p, err := plan.Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	p.SetMap("names", []config.MapEntry{{Key: "a.test", Backend: "mail"}, {Key: "b.test", Backend: "rpc"}})
	if got := ignoredEntries(p); len(got) != 1 || !strings.Contains(fmt.Sprint(got), "skein map clear names b.test") {
		t.Errorf("got %v, want an alarm for b.test", got)
	}
}
