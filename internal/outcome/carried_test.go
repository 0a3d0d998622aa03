package outcome

import (
	"testing"
	"time"
)

func TestACarriedFindingIsReportedUntilItsCalmIsOver(t *testing.T) {
	incident := Incident{Frontend: "web", Site: "web", Began: start.Add(-time.Hour), Last: start, Attempts: 10, Affected: 9}
	found := []Finding{{Incident: incident, Shares: []Share{{Percent: 90}}, Calm: minCalm}}
	j := NewJudge()
	j.Carry(start, found)
	for _, step := range []struct {
		after time.Duration
		want  int
	}{{time.Second, 1}, {minCalm - time.Second, 1}, {minCalm, 0}} {
		if j.Step(start.Add(step.after), nil); len(j.Findings()) != step.want {
			t.Errorf("after %v: %+v", step.after, j.Findings())
		}
	}
}
