package servers_test

import (
	"fmt"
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

// Each letter is a change: p is a plain one, w has --watch, and s is the same text with --watch.
// The first is revision 2.
func TestWhereARollbackGoesAfterSeveralChanges(t *testing.T) {
	for changes, want := range map[string]uint64{"pp": 1, "ps": 1, "pw": 2, "ppw": 3, "pwp": 2, "wp": 1, "wpw": 1, "wppw": 1} {
		synctest.Test(t, func(t *testing.T) {
			r := newRelease(t)
			for i, kind := range changes {
				text := withMaxBody(fmt.Sprint(i+2, "MiB")) + everyChange
				if kind == 's' {
					text = string(r.view().Revision.Text)
				}
				if kind != 'p' {
					r.applyWatched(text, time.Minute)
				} else {
					r.apply("edge.hcl", text)
				}
				time.Sleep(20 * time.Second)
			}
			back, _ := r.view().Back()
			if u := r.view().Unconfirmed; back.Number != want || u.Standing != strings.HasSuffix(changes, "p") {
				t.Errorf("%s: back to %d, want %d; %+v", changes, back.Number, want, u)
			}
			w, err := r.api.WatchOf(r.Context(), r.view().Revision.Number)
			if err != nil || w.Trial.Standing != (changes == "pp") {
				t.Errorf("%s: got %+v and %v, want a standing watch only without --watch", changes, w, err)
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

func withShares(green int) string {
	return strings.Replace(shop, "blue = 100, green = 0", fmt.Sprintf("blue = %d, green = %d", 100-green, green), 1)
}

func TestAnUnrelatedChangeDuringAWatchBringsNoEndedEntryBack(t *testing.T) {
	r := newRelease(t)
	r.set(100)
	r.apply("edge.hcl", withShares(100)+everyChange)
	r.apply("edge.hcl", shop+everyChange)
	r.apply("edge.hcl", withMaxBody("2MiB")+everyChange)
	r.want("blue 100, green 0")
}

// The later shares were meant for other servers.
func TestARollbackRestoresTheSharesOfItsRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRelease(t)
		r.set(5)
		r.apply("edge.hcl", strings.Replace(withShares(10), "192.0.2.2", "192.0.2.3", 1))
		time.Sleep(time.Second)
		r.set(100)
		r.apply("revision 1", shop)
		r.want("blue 95, green 5; set")
	})
}
