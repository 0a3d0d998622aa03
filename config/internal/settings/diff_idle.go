package settings

import (
	"slices"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// changedIdleTimes returns the changes of the idle time of TCP sessions that no setting shows, by
// the frontend's object. To write the default value of a timeout replaces the hour by that minute.
func changedIdleTimes(old, next *config.Config) map[string][]config.Change {
	if old == nil || next == nil {
		return nil
	}
	frontends := make(map[string]*config.Frontend, len(old.Frontends))
	for _, f := range old.Frontends {
		frontends[f.Name] = f
	}
	changes, before, after := map[string][]config.Change{}, config.BackendsByName(old), config.BackendsByName(next)
	for _, f := range next.Frontends {
		was := frontends[f.Name]
		if was == nil || slices.Equal(was.DefaultIdle, f.DefaultIdle) || was.Timeouts != f.Timeouts || was.Forwarding != f.Forwarding {
			continue
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(f.Backends()))) {
			b, previous := after[name], before[name]
			hadDefault, hasDefault := slices.Contains(was.DefaultIdle, name), slices.Contains(f.DefaultIdle, name)
			if hadDefault == hasDefault || b == nil || previous == nil || b.Timeouts != previous.Timeouts || !slices.Contains(was.Backends(), name) {
				continue
			}
			from, to := min(f.Timeouts.Client, b.Timeouts.Server), f.IdleSession(b.Timeouts)
			if hadDefault {
				from, to = to, from
			}
			object := "frontend " + config.Quote(f.Name)
			detail := "idle timeout of sessions to " + name + " " + syntax.ShortDuration(from) + " -> " + syntax.ShortDuration(to)
			changes[object] = append(changes[object], config.Change{Kind: config.Changed, Object: object, Detail: detail})
		}
	}
	return changes
}
