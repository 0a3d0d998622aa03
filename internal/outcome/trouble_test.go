package outcome

import (
	"testing"
	"time"
)

func TestThePercentOfAnIncidentFollowsItsLatestAttempts(t *testing.T) {
	in, now := trouble{convicted: map[scope]time.Time{}}, start
	for _, failed := range []int{10, 100, 50} {
		for range 20 {
			now = now.Add(time.Second)
			in.pending = Incident{Attempts: 100, Affected: uint64(failed)}
			in.prolong(now, scope{})
		}
		if got := in.percent(); got != failed {
			t.Errorf("got %d %%, want %d %%", got, failed)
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
