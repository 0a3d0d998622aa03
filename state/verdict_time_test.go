package state

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestTheWaitOfASickHostFollowsTheConnectTimeout(t *testing.T) {
	const s = time.Second
	for want, c := range map[time.Duration]config.Check{
		5 * s:   {Interval: 2 * s, Timeout: 2 * s, ConnectTimeout: s},
		8 * s:   {Interval: 2 * s, Timeout: 2 * s},
		105 * s: {Interval: 60 * s, Timeout: 5 * s, ConnectTimeout: s},
	} {
		c.Rise, c.Fall = 2, 3
		if got := verdictTime(&c); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
