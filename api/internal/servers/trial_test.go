package servers_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
)

const everyChange = "changes { watch = \"2m\" }\n"

// applyWatched applies a text with --watch and --must-judge.
func (r release) applyWatched(text string, watch time.Duration) {
	req := document.ApplyRequest{Text: text, BasedOn: &r.view().Revision.Number, WatchSeconds: watch.Seconds(), MustJudge: true}
	r.must(nil, r.api.Apply(r.Context(), req, func(document.ApplyEvent) {}))
}

func withMaxBody(size string) string { return strings.Replace(shop, "1MiB", size, 1) }

func TestAChangeDuringAStandingWatchReturnsToTheConfirmedRevision(t *testing.T) {
	for name, c := range map[string]struct {
		explicit, confirmed bool
		back                uint64
		countsRefusals      bool
	}{
		"a plain change":               {back: 1},
		"--watch":                      {explicit: true, back: 1},
		"--watch after a confirmation": {explicit: true, confirmed: true, back: 2, countsRefusals: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRelease(t)
			r.apply("edge.hcl", shop+everyChange)
			time.Sleep(time.Minute)
			if c.confirmed {
				_, err := r.api.Confirm(t.Context(), 2)
				r.must(nil, err)
			}
			if next := withMaxBody("2MiB") + everyChange; c.explicit {
				r.applyWatched(next, time.Minute)
			} else {
				r.apply("edge.hcl", next)
			}
			if back, _ := r.view().Back(); back.Number != c.back || r.view().Unconfirmed.Standing == c.countsRefusals {
				t.Errorf("%s: back to %d, %+v", name, back.Number, r.view().Unconfirmed)
			}
		})
	}
}

func TestAPlainChangeWeakensNoWatch(t *testing.T) {
	r := newRelease(t)
	r.applyWatched(shop+everyChange, 10*time.Minute)
	r.apply("edge.hcl", withMaxBody("2MiB")+everyChange)
	if u := r.view().Unconfirmed; !u.MustJudge || u.Within != 10*time.Minute {
		t.Errorf("got %+v", u)
	}
}

func TestARevisionThatAFileHasRevertedIsNotKept(t *testing.T) {
	r := newRelease(t)
	r.applyWatched(withMaxBody("2MiB"), time.Minute)
	r.apply("edge.hcl", shop)
	w, err := r.api.WatchOf(t.Context(), 2)
	if err != nil || w.Trial.State != document.TrialUndone || w.Trial.Rollback != 3 {
		t.Errorf("got %+v, %v", w.Trial, err)
	}
}

func TestARevertedFileBringsNoEndedEntryBack(t *testing.T) {
	r := newRelease(t)
	r.set(100)
	r.applyWatched(strings.Replace(shop, "blue = 100, green = 0", "blue = 0, green = 100", 1), time.Minute)
	r.apply("edge.hcl", shop)
	if entries := r.view().Splits; len(entries) > 0 {
		t.Errorf("got %+v", entries)
	}
}

func TestACorrectedFileBringsBackTheSharesOfADeletedSplit(t *testing.T) {
	r := newRelease(t)
	r.set(100)
	r.applyWatched(strings.Replace(shop, "shop.test", "shpo.test", 1), time.Minute)
	r.applyWatched(withMaxBody("2MiB"), time.Minute)
	r.want("blue 0, green 100; set")
}
