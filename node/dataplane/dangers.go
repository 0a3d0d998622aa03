package dataplane

import (
	"fmt"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/panics"
	"github.com/skeinlb/skein/internal/fact"
)

// panicAlarmTime lets an operator see a panic of the night.
const panicAlarmTime = 24 * time.Hour

func panicAlarms(p panics.LoopPanics, now time.Time) (as fact.Set) {
	if p.Repeating(now) {
		as.Add(fact.LoopsKeepPanicking, "", "if this began with a change or an upgrade, undo that. The log has the stack; please report it with `skein debug bundle`",
			"a bug in skein keeps resetting the connections of clients")
	}
	if p.Count > 0 && now.Sub(p.Last) < panicAlarmTime {
		as.Add(fact.LoopPanicked, "", "this is a fault of skein. The log has its stack; please report it with `skein debug bundle`",
			"panics have reset connections of clients (panics: %d, connections: %d, the last at %s)", p.Count, p.Clients, p.Last.UTC().Format(time.RFC3339))
	}
	return as
}

// ignoredEntries names one of the dangerous runtime entries of each map. The plan leaves them out.
func ignoredEntries(current *plan.Plan) (as fact.Set) {
	if current == nil || current.Config == nil {
		return nil
	}
	for _, m := range current.Config.Maps {
		danger := current.Config.MapDanger(m.Name)
		for _, e := range current.Map(m.Name).Entries() {
			if err := danger(e.Backend); err != nil {
				as.Add(fact.MapEntryIgnored, m.Name, fmt.Sprintf("choose another backend, or `skein map clear %s %s`", m.Name, e.Key), "the runtime entry %q is ignored: %v", e.Key, err)
				break
			}
		}
	}
	return as
}
