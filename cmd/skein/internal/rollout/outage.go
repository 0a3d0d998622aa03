package rollout

import (
	"context"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
)

// outageWait bounds the wait for first checks in a backend that has no other server. It covers the
// usual timeouts of checks, which a mistyped address runs into.
const outageWait = 8 * time.Second

// lostBackends returns those of the backends that served before, that the revision of f has
// changed, and that have no server now. One that is still undecided after outageWait does not
// count.
func (c *Cluster) lostBackends(ctx context.Context, f document.FileResult) (lost []string) {
	atRisk := document.ChangedBackends(f.Served, f.Changes)
	if f.Committed == nil || len(atRisk) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, outageWait)
	defer cancel()
	defer c.Progress("waiting for the first health checks").Stop()
	part := document.Selection{Backends: atRisk}
	isAtRisk := part.HasBackend()
	for {
		if s, err := c.Agent.StatusOf(ctx, part); err == nil && !checksPending(s, f.Committed.Number, nil) {
			bySupply := map[document.Supply][]string{}
			for _, b := range s.Backends {
				if isAtRisk(b.Name) && len(b.UsedBy) > 0 {
					has := b.Supply()
					bySupply[has] = append(bySupply[has], b.Name)
				}
			}
			lost = bySupply[document.NoServer]
			if len(bySupply[document.Undecided]) == 0 {
				return lost
			}
		}
		if !watch.Next(ctx, time.After(settlePoll)) {
			return lost
		}
	}
}
