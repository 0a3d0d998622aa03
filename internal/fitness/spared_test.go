package fitness

import (
	"testing"
	"time"
)

func TestANodeIsSparedOnlyIfItLacksTheFault(t *testing.T) {
	sick := func(age time.Duration) *Standing {
		s := new(Standing)
		s.Add(Finding{Condition: ServersUnreachable, VIPs: []string{"public"}})
		s.In[ServersUnreachable].Age = age
		return s
	}
	healthy := new(Standing)
	healthy.In[ServersUnreachable].Age = 2 * time.Hour
	for name, c := range map[string]struct {
		all     Standings
		other   string
		settled bool
	}{
		"lasting": {Standings{"a": sick(time.Hour), "b": healthy}, "b", true},
		"new":     {Standings{"a": sick(0), "b": healthy}, "b", false},
		"shared":  {Standings{"a": sick(time.Hour), "b": sick(time.Hour)}, "", false},
	} {
		if other, settled := c.all.Spared("a", ServersUnreachable); other != c.other || settled != c.settled {
			t.Errorf("%s: got %q and %v, want %q and %v", name, other, settled, c.other, c.settled)
		}
	}
}
