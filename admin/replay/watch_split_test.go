package replay

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	counted "github.com/skeinlb/skein/internal/outcome"
)

// visitors returns one request with that status for each of 40 clients.
func visitors(status int) (all []asked) {
	for i := range 40 {
		all = append(all, asked{fmt.Sprint("198.51.100.", i+1), "/", "", status})
	}
	return all
}

// The sample has no request of the small canary. Only the counts show that all of them fail.
func TestAWatchJudgesEachBackendWhoseShareHasRisen(t *testing.T) {
	text := func(blue, green int) string {
		return web(fmt.Sprintf(`route "r" { split = { app = %d, green = %d } }`, blue, green)) + `; backend "green" { servers = "192.0.2.9:80" }`
	}
	counts := counted.Change{Before: counted.Span{}, After: counted.Span{}}
	counts.Before.Add([]counted.Cell{counted.One(counted.Place{Backend: "app"}, counted.None, counted.Attempt{Client: netip.IPv6Loopback(), Weight: 2000})})
	counts.After.Add([]counted.Cell{counted.One(counted.Place{Backend: "green"}, "connect_timeout", counted.Attempt{Weight: 20})})
	for _, c := range []struct {
		before, after int
		want          document.WatchVerdict
	}{{0, 1, document.WatchBad}, {1, 5, document.WatchBad}, {5, 1, document.WatchGood}} {
		change, err := NewChange(revision(t, text(100-c.before, c.before)), revision(t, text(100-c.after, c.after)), nil)
		if err != nil {
			t.Fatal(err)
		}
		var w document.Watch
		w.Merge(change.Watch(sampleOf(t, slices.Concat(visitors(200), []asked{nextRevision}, visitors(200))), counts, time.Now(), CountRefusals))
		if w.Verdict != c.want {
			t.Errorf("from %d %% to %d %%: got %q, want %s", c.before, c.after, w.Summary, c.want)
		}
	}
}

// No plan predicts that a new password or a limit refuses a client.
func TestAStandingWatchCountsErrorsButNoRefusals(t *testing.T) {
	for status, want := range map[int]bool{401: false, 403: false, 429: false, 404: true, 500: true} {
		for refusals, want := range map[Refusals]bool{AcceptPredicted: true, IgnoreRefusals: want} {
			change, err := NewChange(revision(t, web(`backend = "app"; trusted = "cdn"`)), revision(t, web(`backend = "app"`)), nil)
			if err != nil {
				t.Fatal(err)
			}
			var w document.Watch
			w.Merge(change.Watch(sampleOf(t, slices.Concat(visitors(200), []asked{nextRevision}, visitors(status))), counted.Change{}, time.Now(), refusals))
			if got := w.Verdict == document.WatchBad; got != want {
				t.Errorf("status %d, choice %d: got %q", status, refusals, w.Summary)
			}
		}
	}
}

// A login may refuse with a redirect or any 4xx, but a 5xx behind it is an error.
func TestOnlyRedirectsAnd4xxMayBeRefusalsOfALogin(t *testing.T) {
	unsure := outcome{unsure: true}
	for status, want := range map[int]bool{200: false, 300: true, 404: true, 499: true, 500: false} {
		if got := unsure.mayBeRefusal(status); got != want {
			t.Errorf("status %d: got %v, want %v", status, got, want)
		}
	}
}
