package suspicion

import (
	"math/rand/v2"
	"testing"
)

const ms = int64(1e6)

// behaviour returns a server's status and delay for a request at that time.
type behaviour func(r *rand.Rand, nowMs int64) (status int, tookMs int64)

func always(status int, tookMs int64) behaviour {
	return func(*rand.Rand, int64) (int, int64) { return status, tookMs }
}

func mixed(percent int, some, rest behaviour) behaviour {
	return func(r *rand.Rand, now int64) (int, int64) {
		if r.IntN(100) < percent {
			return some(r, now)
		}
		return rest(r, now)
	}
}

func until(endMs int64, before, after behaviour) behaviour {
	return func(r *rand.Rand, now int64) (int, int64) {
		if now < endMs {
			return before(r, now)
		}
		return after(r, now)
	}
}

// passedOver plays a minute of round robin with 3,000 requests, and counts those that leave each
// server.
func passedOver(servers ...behaviour) (n [2]int) {
	var lags [2]Lag
	random, due := rand.New(rand.NewPCG(1, 2)), map[int64][]func(){}
	for now := int64(1); now <= 60_000; now++ {
		for _, respond := range due[now] {
			respond()
		}
		if now%20 != 0 {
			continue
		}
		i := now / 20 % 2
		if lags[i].MayLag(now*ms) && lags[i].Behind(&lags[1-i]) {
			n[i]++
			i = 1 - i
		}
		counted := lags[i].Sent(now * ms)
		status, took := servers[i](random, now)
		due[now+took] = append(due[now+took], func() { lags[i].Responded(status, (now+took)*ms, took*ms, counted) })
	}
	return n
}

func TestWhichServerIsPassedOver(t *testing.T) {
	quick, slow, failing, notFound := always(200, 30), always(200, 1500), always(500, 1), always(404, 1)
	for name, c := range map[string]struct {
		first, second behaviour
		least, most   int // of the first one's 1,500 requests
	}{
		"errors":                   {failing, quick, 1430, 1440},
		"turns slow":               {until(10_000, quick, slow), quick, 1190, 1200},
		"always slow":              {slow, quick, 0, 35},
		"frozen":                   {always(200, 1e6), quick, 1430, 1440},
		"errors beside slow pages": {failing, mixed(20, slow, quick), 1400, 1440},
		"errors beside a scanner":  {mixed(80, notFound, failing), mixed(80, notFound, quick), 1100, 1300},
		"a cold cache":             {until(10_000, quick, until(20_000, slow, quick)), quick, 230, 260},
		"far away":                 {always(200, 600), quick, 0, 15},
		"only 404":                 {notFound, quick, 0, 0},
		"both fail":                {failing, failing, 0, 0},
		"the other has only 404":   {slow, notFound, 0, 0},
		"a fifth is slow on both":  {mixed(20, slow, quick), mixed(20, slow, quick), 0, 0},
		"half is slow on both":     {mixed(50, slow, quick), mixed(50, slow, quick), 0, 0},
		"mostly long polls":        {mixed(90, always(200, 30_000), quick), mixed(90, always(200, 30_000), quick), 0, 0},
	} {
		if n := passedOver(c.first, c.second); n[0] < c.least || n[0] > c.most || n[1] > 0 {
			t.Errorf("%s: passed over %v times, want %d to %d, and 0", name, n, c.least, c.most)
		}
	}
}

func TestASlowServerKeepsItsShareWhileTheOtherRefuses(t *testing.T) {
	for _, c := range []struct {
		own, other int
		behind     bool
	}{{200, 200, true}, {200, 404, true}, {200, 429, false}, {200, 500, false}, {500, 429, true}} {
		var slow, fast Lag
		slow.quickLead.Store(maxQuickLead)
		var now int64
		serve := func(seconds, status int) {
			for range seconds {
				now += goodWithin
				slow.Responded(c.own, now, goodWithin, slow.Sent(now))
				fast.Responded(status, now, 0, fast.Sent(now))
			}
		}
		serve(1, c.other)
		serve(59, 200)
		if got := slow.Behind(&fast); got != c.behind {
			t.Errorf("%+v: got %v", c, got)
		}
		serve(1, 200)
		if !slow.Behind(&fast) {
			t.Errorf("%+v: it is not passed over after a minute", c)
		}
	}
}

func TestTheErrorsOfClientsAreNotOwed(t *testing.T) {
	var l Lag
	var now int64
	for range 2 * lagAfter {
		now += countEvery
		l.Responded(404, now, 0, l.Sent(now))
	}
	now += countEvery
	if l.Sent(now); l.MayLag(now) {
		t.Error("one open request after 404s counts as a lag")
	}
}

func TestLastingSlownessBecomesUsual(t *testing.T) {
	var l, other Lag
	var now int64
	serve := func(n int, took int64) {
		for range n {
			now += goodWithin
			l.Responded(200, now, took, l.Sent(now))
			other.Responded(200, now, 0, other.Sent(now))
		}
	}
	serve(10, goodWithin)
	serve(1000, 0)
	serve(299, goodWithin)
	if !l.Behind(&other) {
		t.Error("it does not lag after 299 late responses")
	}
	serve(1, goodWithin)
	if l.Behind(&other) {
		t.Error("it still lags after 300")
	}
}
