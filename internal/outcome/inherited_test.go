package outcome

import (
	"testing"
	"time"
)

func TestAnIncidentGoesOnWithAnotherAgent(t *testing.T) {
	request := func(site string, status int, own bool, from int, path string) []Cell {
		place := Place{Frontend: "web", Site: site, Status: status}
		return []Cell{One(place, OfStatus(status, own), Attempt{Client: client(from), Path: path, Weight: 1})}
	}
	for name, failure := range map[string]func(from int, path string) []Cell{
		"a mistyped host": func(from int, path string) []Cell { return request("web", 404, true, from, path) },
		"errors":          func(from int, path string) []Cell { return request("shop", 500, false, from, path) },
		"refusals":        func(from int, path string) []Cell { return request("shop", 403, false, from, path) },
	} {
		now := start
		play := func(j *Judge, revision uint64, seconds int, cells []Cell) []Finding {
			for range seconds {
				now = now.Add(time.Second)
				j.SetRevision(now, revision)
				j.Step(now, cells)
			}
			return j.Findings()
		}
		first, served := NewJudge(), request("shop", 200, false, 0, "/")
		play(first, 1, 20, served)
		found := play(first, 2, 20, failure(0, "/"))
		if len(found) != 1 {
			t.Fatalf("%s: the first agent finds %+v", name, found)
		}
		next := func() *Judge {
			j := NewJudge()
			lastWeek := now.AddDate(0, 0, -7)
			j.Inherit(lastWeek, Signature{Frontend: "old", Cause: NewlyRejected, Began: lastWeek})
			j.Inherit(now, found[0].Signature())
			return j
		}
		want := func(what string, got []Finding, count int) {
			t.Helper()
			if len(got) != count {
				t.Errorf("%s, %s: %d incidents, want %d", name, what, len(got), count)
			}
		}
		want("a stranger", play(next(), 2, 20, failure(7, "/")), 0)
		want("the same client at another path", play(next(), 2, 20, failure(0, "/other")), 1)
		j := next()
		want("20 minutes later", play(j, 2, 1200, failure(0, "/")), 1)
		if got := j.Findings()[0].ID(); got != found[0].ID() {
			t.Errorf("%s: the ID has changed from %s to %s", name, found[0].ID(), got)
		}
		if all := Join([]*Joined{PartOf("lb1", found[0].Incident), PartOf("lb2", j.Findings()[0].Incident)}); len(all) != 1 {
			t.Errorf("%s: the parts make %d incidents", name, len(all))
		}
		want("after the repair", play(j, 3, 30, served), 0)
		j = next()
		play(j, 2, 400, nil)
		if later := play(j, 2, 20, failure(0, "/")); len(later) != 1 || later[0].ID() == found[0].ID() {
			t.Errorf("%s: want a new incident after a long pause, got %+v", name, later)
		}
		j = next()
		play(j, 2, 1000, nil)
		want("a signature that has expired", play(j, 2, 20, failure(0, "/")), 0)
	}
}
