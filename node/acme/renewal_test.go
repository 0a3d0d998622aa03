package acme

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/node/acme/acmetest"
)

// instead answers the requests whose path contains a text, and leaves the others to an authority.
type instead struct {
	http.RoundTripper
	path   string
	answer func(http.ResponseWriter)
}

func (i instead) RoundTrip(r *http.Request) (*http.Response, error) {
	if !strings.Contains(r.URL.Path, i.path) {
		return i.RoundTripper.RoundTrip(r)
	}
	w := httptest.NewRecorder()
	i.answer(w)
	return w.Result(), nil
}

// suggest answers with a window of an hour for the renewal.
func suggest(w http.ResponseWriter, from time.Time) {
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"suggestedWindow": {"start": %q, "end": %q}}`, from.Format(time.RFC3339), from.Add(time.Hour).Format(time.RFC3339))
}

func TestRetryAfterOfRenewalInfoIsObeyedWithinBounds(t *testing.T) {
	for header, want := range map[string]time.Duration{"": 6 * time.Hour, "1": time.Minute, "7200": 2 * time.Hour, "999999": day} {
		inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
			var asked []time.Time
			from := time.Now().Add(30 * day)
			l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
			stop := lead(l.keeper("lb1", instead{a, "renewalInfo", func(w http.ResponseWriter) {
				asked = append(asked, time.Now())
				w.Header().Set("Retry-After", header)
				suggest(w, from)
			}}))
			time.Sleep(3 * want)
			stop()
			if n := len(asked); n < 3 || asked[n-1].Sub(asked[n-2]).Round(time.Minute) != want {
				t.Errorf("Retry-After %q: asked at %v, want every %v", header, asked, want)
			}
		})
	}
}

func TestWindowsInThePastCauseOneOrderAnHour(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		defer lead(l.keeper("lb1", instead{a, "renewalInfo", func(w http.ResponseWriter) {
			time.Sleep(20 * time.Second)
			suggest(w, time.Now().Add(-day))
		}}))()
		time.Sleep(90 * time.Minute)
		counts(t, a, map[string]int{acmetest.NewOrder: 2})
	})
}

func TestARateLimitIsWaitedOut(t *testing.T) {
	for _, date := range []bool{false, true} {
		inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
			l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
			defer lead(l.keeper("lb1", instead{a, "order-plz", func(w http.ResponseWriter) {
				w.Header().Set("Content-Type", "application/problem+json")
				if w.Header().Set("Retry-After", "10800"); date {
					w.Header().Set("Retry-After", time.Now().Add(3*time.Hour).UTC().Format(http.TimeFormat))
				}
				w.WriteHeader(http.StatusTooManyRequests)
				fmt.Fprint(w, `{"type": "urn:ietf:params:acme:error:rateLimited", "status": 429}`)
			}}))()
			time.Sleep(time.Hour)
			if m := l.shop(); m.Failures != 1 || m.Retry.Sub(m.Failed).Round(time.Minute) != 3*time.Hour {
				t.Errorf("as a date %v: %d failures, and the next attempt after %v", date, m.Failures, m.Retry.Sub(m.Failed))
			}
		})
	}
}

func TestANodeWhoseClockIsBehindSaysSo(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		var log strings.Builder
		k := l.keeper("lb1", skewed{a, -time.Hour})
		k.Log = slog.New(slog.NewTextHandler(&log, nil))
		stop := lead(k)
		time.Sleep(day)
		stop()
		if n := strings.Count(log.String(), "this host's clock"); n != 1 {
			t.Errorf("said %d times:\n%s", n, &log)
		}
	})
}

func TestASixDayCertificateForAnAddressStaysValidWhileLeadersChange(t *testing.T) {
	inTime(t, acmetest.Options{Life: 160 * 3600}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		const name = "acme:192.0.2.10"
		l.apply(fmt.Sprintf("directory = %q\nprofile = \"usual\"", a.Directory), name)
		for i := range 50 {
			stop := lead(l.keeper(fmt.Sprint("lb", i%3), a))
			time.Sleep(7 * time.Hour)
			stop()
			m, _ := l.view().Shown(name)
			leaf := leafOf(m.Chain)
			if leaf == nil || leaf.VerifyHostname("192.0.2.10") != nil || leaf.Subject.CommonName != "" || time.Until(leaf.NotAfter) < day {
				t.Fatalf("after %d leaders: %+v", i+1, m)
			}
		}
		if n := a.Count(acmetest.NewOrder); n < 3 || n > 7 {
			t.Errorf("%d orders in two weeks", n)
		}
	})
}
