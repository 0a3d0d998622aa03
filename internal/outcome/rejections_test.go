package outcome

import (
	"strings"
	"testing"
	"time"
)

// Ten clients are served for 20 s. Then each case has its own traffic, with or without a revision.
func TestARevisionThatRejectsMostClientsIsAnIncident(t *testing.T) {
	requests := func(status, first, clients int, path string) (cells []Cell) {
		place := Place{Frontend: "web", Site: "web", Status: status}
		if status == 200 {
			place.Site = "shop"
		}
		for n := range clients {
			cells = append(cells, One(place, OfStatus(status, true), Attempt{Client: client(first + n), Path: path, Weight: 1}))
		}
		return cells
	}
	for name, c := range map[string]struct {
		revision uint64
		after    []Cell
		want     bool
	}{
		"a mistyped host":    {2, requests(404, 0, 10, "/"), true},
		"for new clients":    {2, requests(404, 50, 10, "/"), true},
		"without a revision": {1, requests(404, 0, 10, "/"), false},
		"a few are shut out": {2, append(requests(403, 0, 3, "/"), requests(200, 3, 7, "/")...), false},
		"one scanner":        {2, requests(404, 50, 1, "/"), false},
		"unknown paths":      {2, requests(404, 50, 30, "/wp-admin"), false},
		"maintenance":        {2, requests(503, 0, 10, "/"), false},
	} {
		j, now := NewJudge(), start
		play := func(revision uint64, cells []Cell) []Finding {
			for range 20 {
				now = now.Add(time.Second)
				j.SetRevision(now, revision)
				j.Step(now, cells)
			}
			return j.Findings()
		}
		play(1, requests(200, 0, 10, "/"))
		found := play(c.revision, c.after)
		if (len(found) > 0) != c.want {
			t.Fatalf("%s: got %+v", name, found)
		}
		if !c.want {
			continue
		}
		if got := play(3, c.after)[0].Explanation(); !strings.Contains(got, "revision 2; to undo it: skein rollback 1") {
			t.Errorf("%s: after another revision: %s", name, got)
		}
		if found := play(4, requests(200, 0, 10, "/")); len(found) > 0 {
			t.Errorf("%s: after the repair: %+v", name, found)
		}
	}
}

func TestSuccessesOfThePreviousRevisionDoNotExcuseTheNext(t *testing.T) {
	j := NewJudge()
	for second := range 40 {
		now := start.Add(time.Duration(second) * time.Second)
		place := Place{Frontend: "web", Site: "shop", Status: 200}
		attempt := Attempt{Client: client(1), Path: "/", Weight: 10}
		if second == 22 {
			attempt.Took = 5 * time.Second
		} else if second > 20 {
			place.Site, place.Status = "web", 404
		}
		j.SetRevision(now, uint64(1+second/20))
		j.Step(now, []Cell{One(place, OfStatus(place.Status, true), attempt)})
	}
	if found := j.Findings(); len(found) != 1 || found[0].Cause() != NewlyRejected {
		t.Errorf("got %+v", found)
	}
}
