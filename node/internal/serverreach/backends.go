package serverreach

import (
	"cmp"
	"slices"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
)

// Verdicts are the results of this node's health checks.
type Verdicts = map[healthcheck.Key]healthcheck.Verdict

// IsUp reports whether a server counts as up. Like the engine, it assumes so until there is a
// verdict, unless the server has no address.
func IsUp(b *config.Backend, s *config.Server, verdicts Verdicts) bool {
	v, seen := verdicts[healthcheck.Key{Backend: b.Name, Server: s.Name}]
	return !s.Lost() && (!seen || v.Up)
}

// Unserved returns the names of the checked backends whose servers are all down. known is false
// while another one has no server that has passed a check. Without a check, only a node with clients
// would notice, so such backends do not count.
//
// The oldest outage comes first, because gossip cuts a long list. A host that loses many backends
// then still reports those that all nodes lack, which would otherwise count against the others.
func Unserved(c *config.Config, verdicts Verdicts) (names []string, known bool) {
	if c == nil {
		return nil, false
	}
	known = true
	since := map[string]time.Time{}
	for _, b := range c.Backends {
		if b.Check == nil {
			continue
		}
		up, passed, changed := false, false, time.Time{}
		for _, s := range b.Servers {
			if up && (passed || !known) { // The other servers can change nothing.
				break
			}
			v := verdicts[healthcheck.Key{Backend: b.Name, Server: s.Name}]
			up, passed = up || IsUp(b, s, verdicts), passed || v.Up && v.Checks > 0
			if v.Since.After(changed) {
				changed = v.Since
			}
		}
		if up {
			known = known && passed
		} else {
			names, since[b.Name] = append(names, b.Name), changed
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(since[a].Compare(since[b]), cmp.Compare(a, b)) })
	return names, known
}
