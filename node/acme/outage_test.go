package acme

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/node/acme/acmetest"
)

// problem responds with an error of ACME. A retryAfter of 0 sends no such header.
func problem(status int, kind string, retryAfter time.Duration) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/problem+json")
		if retryAfter > 0 {
			w.Header().Set("Retry-After", strconv.Itoa(int(retryAfter.Seconds())))
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type": "urn:ietf:params:acme:error:%s", "status": %d}`, kind, status)
	}
}

// outage is a time in which an authority fails in one way.
type outage struct {
	from, until time.Time
	path        string // Only requests whose path contains it fail.
	status      int    // 0: the authority cannot be reached
	kind        string
	retryAfter  time.Duration // It is cut so that it never points beyond until.
}

// unreliable is an authority with outages.
type unreliable struct {
	http.RoundTripper
	outages []outage
}

func (u unreliable) RoundTrip(r *http.Request) (*http.Response, error) {
	for _, o := range u.outages {
		if time.Now().Before(o.from) || !time.Now().Before(o.until) {
			continue
		}
		if o.status == 0 {
			return nil, errors.New("connection refused")
		}
		return instead{u.RoundTripper, o.path, problem(o.status, o.kind, min(o.retryAfter, time.Until(o.until)))}.RoundTrip(r)
	}
	return u.RoundTripper.RoundTrip(r)
}

// drawOutages fills the time up to until with outages, and with a few recoveries between them.
func drawOutages(random *rand.Rand, from, until time.Time) (all []outage) {
	kinds := []outage{
		{},
		{status: 500, kind: "serverInternal"},
		{status: 503, kind: "serverInternal", retryAfter: 36 * time.Second},
		{status: 429, kind: "rateLimited", path: "order-plz"},
		{status: 429, kind: "rateLimited", path: "order-plz", retryAfter: 36 * time.Second},
		{status: 429, kind: "rateLimited", path: "order-plz", retryAfter: 5 * time.Hour},
		{status: 403, kind: "caa", path: "finalize-order"},
		{status: 400, kind: "rejectedIdentifier", path: "order-plz"},
	}
	for span := until.Sub(from); from.Before(until); {
		o := kinds[random.IntN(len(kinds))]
		o.from, o.until = from, from.Add(time.Duration(random.Int64N(int64(span/2))))
		if o.until.After(until) {
			o.until = until
		}
		all, from = append(all, o), o.until
		if random.IntN(4) == 0 {
			from = from.Add(time.Duration(random.Int64N(int64(time.Hour))))
		}
	}
	return all
}

// The authority fails, limits and recovers at drawn times, and works for the last tenth of the
// certificate's life.
func TestACertificateIsRenewedIfTheAuthorityWorksForItsLastTenth(t *testing.T) {
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	lives := []time.Duration{day, 30 * time.Hour, 2 * day, 160 * time.Hour, 10 * day, 45 * day, 90 * day}
	seeds := 10 * len(lives)
	if need.Shortened(t) {
		seeds = 3 * len(lives)
	}
	for seed := range seeds {
		random, life := rand.New(rand.NewPCG(uint64(seed), 1)), lives[seed%len(lives)]
		inTime(t, acmetest.Options{Life: uint64(life.Seconds())}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
			l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
			outages := drawOutages(random, time.Now().Add(life/4), time.Now().Add(life-life/10))
			k := l.keeper("lb1", unreliable{a, outages})
			k.Log = slog.New(slog.DiscardHandler)
			defer lead(k)()
			l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
			first := l.shop()
			time.Sleep(time.Until(leafOf(first.Chain).NotAfter))
			if m := l.shop(); !m.Issued.After(first.Issued) {
				t.Errorf("seed %d: a certificate for %v has expired after %d failures; the next attempt is in %v: %s", seed, life, m.Failures, time.Until(m.Retry), m.Error)
			}
		})
	}
}

// Ten days have attempts after 0, 1, 11 and 111 minutes and on nine further days, unless the
// authority is busy and names its pause.
func TestOnlyABusyAuthorityIsAskedMoreThanDailyForAFirstCertificate(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(http.ResponseWriter)
		want   int
	}{
		"a refused name":                 {problem(400, "rejectedIdentifier", 0), 13},
		"a refused name and Retry-After": {problem(400, "rejectedIdentifier", 36*time.Second), 13},
		"a limit without Retry-After":    {problem(429, "rateLimited", 0), 13},
		"a limit for 36 s":               {problem(429, "rateLimited", 36*time.Second), 146},
		"a limit with another status":    {problem(403, "rateLimited", 36*time.Second), 146},
		"a limit of another type":        {problem(429, "malformed", 36*time.Second), 146},
		"an overload for 36 s":           {problem(503, "serverInternal", 36*time.Second), 146},
		"a limit for seven hours":        {problem(429, "rateLimited", 7*time.Hour), 35},
	} {
		inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
			l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
			k := l.keeper("lb1", instead{a, "order-plz", c.answer})
			k.Log = slog.New(slog.DiscardHandler)
			defer lead(k)()
			time.Sleep(10 * day)
			if got := l.shop().Failures; got != c.want {
				t.Errorf("%s: %d attempts, want %d", name, got, c.want)
			}
		})
	}
}

func TestPausesFollowTheRemainingLife(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		failures   int
		left, want time.Duration
	}{
		{1, 30 * day, time.Minute}, {4, 2 * day, day}, {4, 2*day - time.Second, 100 * time.Minute},
		{2, 10 * time.Hour, 10 * time.Minute}, {9, 199 * time.Minute, 10 * time.Minute},
		{9, 19 * time.Minute, time.Minute}, {9, time.Second, time.Minute},
		{1, -time.Hour, time.Minute}, {9, -time.Second, 100 * time.Minute}, {9, -23 * time.Hour, 100 * time.Minute}, {9, -day, day},
	} {
		if got := retryWait(c.failures, false, &x509.Certificate{NotAfter: now.Add(c.left)}, now); got != c.want {
			t.Errorf("%d failures with %v left: got %v, want %v", c.failures, c.left, got, c.want)
		}
	}
}

// A reload ends a shortened pause, and `skein cert renew` does not lengthen one.
func TestAnOperatorNeverDelaysARenewal(t *testing.T) {
	inTime(t, acmetest.Options{Life: 24 * 3600}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		broken := outage{from: time.Now().Add(time.Hour), until: time.Now().Add(2 * day), status: 500, kind: "serverInternal"}
		// Without a window, whose moment is drawn, the renewal begins with twelve hours left.
		windowless := instead{a, "renewalInfo", problem(404, "malformed", 0)}
		defer lead(l.keeper("lb1", unreliable{windowless, []outage{broken}}))()
		l.until("five attempts have failed", day, func() bool { return l.shop().Failures == 5 })
		if err := RetryFailed(t.Context(), l.view(), l.propose); err != nil {
			t.Fatal(err)
		}
		m := l.shop()
		if got := m.Retry.Sub(m.Failed); got != 12*time.Minute {
			t.Errorf("after a reload, the pause is %v, want 12m", got)
		}
		time.Sleep(time.Until(leafOf(m.Chain).NotAfter) - 5*time.Minute)
		m = l.shop()
		if asked, err := m.Ask(time.Now()); err != nil || !asked.Retry.Equal(m.Retry) {
			t.Errorf("the attempt of %v moves to %v, %v", m.Retry, asked.Retry, err)
		}
	})
}
