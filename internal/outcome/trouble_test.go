package outcome

import (
	"testing"
	"time"
)

func TestTheShareOfAnIncidentFollowsItsLatestAttempts(t *testing.T) {
	j, now, place := NewJudge(), start, Place{Frontend: "web", Site: "shop"}
	for _, step := range []struct{ failing, seconds int }{{1, 20}, {10, totalSeconds}, {5, window}} {
		for second := range step.seconds {
			var cells []Cell
			for n := range 10 {
				cause := None
				if n < step.failing {
					cause = "queue_full"
				}
				cells = append(cells, One(place, cause, Attempt{Client: client(n + second), Path: "/", Weight: 1}))
			}
			now = now.Add(time.Second)
			j.Step(now, cells)
		}
		if got := j.Findings()[0].Shares[0].Percent; got != 10*step.failing {
			t.Errorf("got %d %%, want %d %%", got, 10*step.failing)
		}
	}
}

// The server fails several clients, and from the 40th second on only one client gets to it.
func TestTheIncidentOfAServerThatIsPassedOverGoesOn(t *testing.T) {
	j := NewJudge()
	for second := range 120 {
		var cells []Cell
		for n := range 10 {
			place := Place{Frontend: "web", Site: "shop", Backend: "b", Server: "b/good", Status: 200}
			if second >= 20 && n == min(second, 40)%10 {
				bad := place
				bad.Server, bad.Status = "b/bad", 500
				cells = append(cells, One(bad, Status5xx, Attempt{Client: client(n), Path: "/", Weight: 1}))
			}
			cells = append(cells, One(place, None, Attempt{Client: client(n), Path: "/", Weight: 10}))
		}
		j.Step(start.Add(time.Duration(second)*time.Second), cells)
		if second >= 40 && len(j.Findings()) != 1 {
			t.Fatalf("no incident after %d s", second)
		}
	}
}

func TestOneBadSecondIsNoTotalOutage(t *testing.T) {
	j := NewJudge()
	j.gauges[scope{}] = &gauge{ticks: []tick{{at: 1, fine: 20}, {at: 2, failed: 20}}}
	if got := j.shareOf(&trouble{}, "").Percent; got != 50 {
		t.Errorf("got %d %%", got)
	}
}
