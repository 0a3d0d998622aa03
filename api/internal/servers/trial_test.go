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
	for pause, wantBack := range map[time.Duration]uint64{time.Second: 1, 20 * time.Second: 2} {
		synctest.Test(t, func(t *testing.T) {
			r := newRelease(t)
			r.apply("edge.hcl", shop+everyChange)
			time.Sleep(pause)
			r.applyWatched(withMaxBody("2MiB")+everyChange, time.Minute)
			back, _ := r.view().Back()
			// While both are on trial, the refusals of the first must not count.
			if u := r.view().Unconfirmed; back.Number != wantBack || u.Standing != (wantBack == 1) {
				t.Errorf("after %v: back to %d, %+v", pause, back.Number, u)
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
