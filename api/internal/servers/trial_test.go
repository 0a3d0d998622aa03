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

func TestALaterChangeUndoesNoRevisionThatHasRunWell(t *testing.T) {
	for name, c := range map[string]struct {
		pause             time.Duration
		explicit, longest bool
		back              uint64
	}{
		"at once":                 {back: 1},
		"after a while":           {pause: 20 * time.Second, back: 2},
		"with a watch":            {explicit: true, back: 2},
		"during a longer --watch": {pause: 20 * time.Second, longest: true, back: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRelease(t)
			if c.longest {
				req := document.ApplyRequest{Text: withMaxBody("9MiB"), BasedOn: new(uint64(1)), WatchSeconds: 600}
				r.must(nil, r.api.Apply(t.Context(), req, func(document.ApplyEvent) {}))
			}
			r.apply("edge.hcl", shop+everyChange)
			time.Sleep(c.pause)
			if next := withMaxBody("2MiB") + everyChange; c.explicit {
				r.applyWatched(next, time.Minute)
			} else {
				r.apply("edge.hcl", next)
			}
			if back, _ := r.view().Back(); back.Number != c.back || r.view().Unconfirmed.Standing == c.explicit {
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
