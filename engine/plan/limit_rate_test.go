package plan

import (
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

const reloadedAt = int64(time.Hour)

var limitedClient = netip.MustParseAddr("192.0.2.1")

// allowedAtOnce sends so many requests, and returns how many pass.
func allowedAtOnce(l *Limit, requests int, now int64) (n int) {
	for range requests {
		if _, ok := l.Allow(nil, limitedClient, now); ok {
			n++
		}
	}
	return n
}

func TestAChangedRateRaisesNeitherAClientsCountNorItsShare(t *testing.T) {
	for _, c := range []struct {
		from, to   string
		used, left int
	}{
		{`rate = "100/d"`, `rate = "100/s"`, 20, 80},
		{`rate = "100/d"`, `rate = "200/d"`, 100, 100},
		{`rate = "1000/d"`, `rate = "10/s"`, 500, 5},
		{`rate = "100/s"`, `rate = "10/d"`, 100, 0},
		{`rate = "100/d"`, "rate = \"100/d\"\nburst = 10", 50, 5},
		{`connections = 1`, `rate = "10/d"`, 50, 10},
	} {
		l, p := compileLimit(t, c.from, nil)
		allowedAtOnce(l, c.used, reloadedAt)
		l, p = compileLimit(t, c.to, p)
		p.ActivateLimits(reloadedAt)
		if got := allowedAtOnce(l, 1000, reloadedAt); got != c.left {
			t.Errorf("%+v: %d requests pass", c, got)
		}
	}
}

func TestABanSurvivesAChangedRateAndAnOpenRequestCountsAtTheNewOne(t *testing.T) {
	old, p := compileLimit(t, "errors = \"2/d\"\nban = \"1h\"", nil)
	banned, _ := old.Watch(nil, limitedClient, reloadedAt)
	for range 3 {
		banned.Failed(reloadedAt)
	}
	open, _ := old.Watch(nil, limitedClient.Next(), reloadedAt)
	l, p := compileLimit(t, "errors = \"2/s\"\nban = \"1h\"", p)
	p.ActivateLimits(reloadedAt)
	open.Failed(reloadedAt)
	next, _ := l.Watch(nil, limitedClient.Next(), reloadedAt)
	next.Failed(reloadedAt)
	for client, want := range map[netip.Addr]time.Duration{limitedClient: time.Hour, limitedClient.Next(): 0} {
		if _, got := l.Watch(nil, client, reloadedAt); got != want {
			t.Errorf("%v is banned for %v, want %v", client, got, want)
		}
	}
}

func TestARaisedBandwidthAppliesToWhatAClientHasUsed(t *testing.T) {
	var response, request Allowance
	l, p := compileLimit(t, "bandwidth {\nresponse = \"1KiB/s\"\nburst = \"10MiB\"\n}", nil)
	compileBandwidth(config.Bandwidth{}, []*Limit{l}).Allow(nil, limitedClient, &response, &request)
	response.Spend(10<<20, reloadedAt)
	l, p = compileLimit(t, "bandwidth {\nresponse = \"1MiB/s\"\nburst = \"10MiB\"\n}", p)
	p.ActivateLimits(reloadedAt)
	compileBandwidth(config.Bandwidth{}, []*Limit{l}).Allow(nil, limitedClient, &response, &request)
	if n, wait := response.Room(reloadedAt + int64(time.Second)); n>>20 != 1 {
		t.Errorf("a second later, %d bytes may go after %v", n, time.Duration(wait))
	}
}

func TestANodeWithAnotherRateLocksNoClientOut(t *testing.T) {
	node := func(count int, per time.Duration) *Limit {
		return sharedLimits(config.Limit{Rate: config.Rate{Count: count, Per: per}, Burst: count})[0]
	}
	peer, raised, lowered, upgraded := node(100, time.Hour), node(100, time.Second), node(5, time.Hour), node(100, time.Second)
	allowedAtOnce(peer, 50, reloadedAt)
	lowered.Merge(peer.Collect(nil, 1, reloadedAt)[0], reloadedAt)
	peer.Snapshot(func() int64 { return reloadedAt }, func(u Usage) {
		raised.Merge(u, reloadedAt)
		u.Interval = 0 // An older release does not name its rate.
		upgraded.Merge(u, reloadedAt)
	})
	later := reloadedAt + int64(time.Second)
	got := [...]int{allowedAtOnce(raised, 100, reloadedAt), allowedAtOnce(lowered, 100, reloadedAt), allowedAtOnce(upgraded, 100, later)}
	if want := [...]int{100, 5, 100}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
