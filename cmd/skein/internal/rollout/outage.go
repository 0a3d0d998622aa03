package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
)

// outageWait bounds the wait for first checks in a backend that has no other server. It covers the
// usual timeouts of checks, which a mistyped address runs into.
const outageWait = 8 * time.Second

// servingBackends returns the names of the backends that serve now. Without a status none counts,
// because that must not stop a reload.
func (c *Cluster) servingBackends(ctx context.Context) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	s, err := c.Agent.Status(ctx)
	if err != nil {
		return nil
	}
	serving := map[string]bool{}
	for _, b := range s.Backends {
		serving[b.Name] = len(b.UsedBy) > 0 && supplyOf(&b) == hasServer
	}
	return serving
}

// supply is whether a backend has a server for new clients.
type supply int

const (
	noServer  supply = iota
	undecided        // A server has not been checked yet.
	hasServer
)

func supplyOf(b *document.BackendStatus) supply {
	if len(b.Panic) > 0 { // Its servers get requests whatever their health.
		return hasServer
	}
	result := noServer
	for _, s := range b.Servers {
		switch {
		case s.State == document.ServerDrain, s.State == document.ServerDisabled:
		case slices.ContainsFunc(s.Seen, func(n document.Seen) bool { return n.Up && !n.Pending }):
			return hasServer
		case len(s.Seen) == 0, slices.ContainsFunc(s.Seen, func(n document.Seen) bool { return n.Pending }):
			result = undecided
		}
	}
	return result
}

// lostBackends returns those of the backends that served before, that the revision of f has
// changed, and that have no server now. One that is still undecided after outageWait does not
// count.
func (c *Cluster) lostBackends(ctx context.Context, served map[string]bool, f document.FileResult) (lost []string) {
	atRisk := changedBackends(served, f.Changes)
	if f.Committed == nil || len(atRisk) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, outageWait)
	defer cancel()
	defer c.Progress("waiting for the first health checks").Stop()
	for {
		if s, err := c.Agent.Status(ctx); err == nil && !checksPending(s, f.Committed.Number, nil) {
			bySupply := map[supply][]string{}
			for _, b := range s.Backends {
				if atRisk[b.Name] && len(b.UsedBy) > 0 {
					has := supplyOf(&b)
					bySupply[has] = append(bySupply[has], b.Name)
				}
			}
			lost = bySupply[noServer]
			if len(bySupply[undecided]) == 0 {
				return lost
			}
		}
		if !watch.Next(ctx, time.After(settlePoll)) {
			return lost
		}
	}
}

// changedBackends returns the part of a set of backends whose servers the changes can affect.
func changedBackends(among map[string]bool, changes []document.Change) map[string]bool {
	affected := map[string]bool{}
	for _, ch := range changes {
		if ch.Object == "resolver" {
			return among
		}
		var name string
		if _, err := fmt.Sscanf(ch.Object, "backend %q", &name); err == nil && among[name] {
			affected[name] = true
		}
	}
	return affected
}
