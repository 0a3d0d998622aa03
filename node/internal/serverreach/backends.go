package serverreach

import (
	"cmp"
	"slices"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
)

// Verdicts are the results of this node's health checks.
type Verdicts = healthcheck.Verdicts

// IsUp reports whether a server counts as up. Like the engine, it assumes so until there is a
// verdict, unless the server has no address.
func IsUp(b *config.Backend, s *config.Server, verdicts Verdicts) bool {
	v, seen := verdicts.Lookup(healthcheck.Key{Backend: b.Name, Server: s.Name})
	return !s.Lost() && (!seen || v.Up)
}

// Outages finds the backends that have no server. The zero value is ready. It is not safe for
// concurrent use.
type Outages struct{ memo healthcheck.Memo[service] }

// service is what the checks show of one backend. The zero value counts as served.
type service struct {
	unproven bool      // It is up, but no server has passed a check.
	down     bool      // All servers are down.
	since    time.Time // It is the last change of a server.
}

// Unserved returns the names of the checked backends whose servers are all down. known is false
// while another one has no server that has passed a check. Without a check, only a node with clients
// would notice, so such backends do not count.
//
// The oldest outage comes first, because gossip cuts a long list. A host that loses many backends
// then still reports those that all nodes lack, which would otherwise count against the others.
func (o *Outages) Unserved(c *config.Config, verdicts Verdicts) (names []string, known bool) {
	if c == nil {
		return nil, false
	}
	known = true
	since := map[string]time.Time{}
	for i, s := range o.memo.Update(c.Backends, verdicts, func(b *config.Backend) service { return serviceOf(b, verdicts) }) {
		known = known && !s.unproven
		if s.down {
			name := c.Backends[i].Name
			names, since[name] = append(names, name), s.since
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(since[a].Compare(since[b]), cmp.Compare(a, b)) })
	return names, known
}

func serviceOf(b *config.Backend, verdicts Verdicts) service {
	if b.Check == nil {
		return service{}
	}
	up, passed, changed := false, false, time.Time{}
	for _, s := range b.Servers {
		v := verdicts.Of(healthcheck.Key{Backend: b.Name, Server: s.Name})
		up, passed = up || IsUp(b, s, verdicts), passed || v.Up && v.Checks > 0
		if up && passed {
			return service{}
		}
		if v.Since.After(changed) {
			changed = v.Since
		}
	}
	return service{unproven: up, down: !up, since: changed}
}
