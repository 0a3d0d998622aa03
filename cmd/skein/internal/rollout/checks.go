package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// checkedWait bounds the wait for the first health checks of a change. They begin within a second.
const checkedWait = 3 * time.Second

// AwaitChecks returns the first status in which no check of a server that changes name is pending,
// or the last one before checkedWait was over.
func (c *Cluster) AwaitChecks(ctx context.Context, revision uint64, changed ChangedServers) (last *document.Status) {
	ctx, cancel := context.WithTimeout(ctx, checkedWait)
	defer cancel()
	waiting := c.Progress("waiting for the first health checks")
	defer waiting.Stop()
	tick := time.NewTicker(settlePoll)
	defer tick.Stop()
	for {
		if s, err := c.Agent.StatusOf(ctx, changed.backends()); err == nil {
			if last = s; !checksPending(s, revision, changed) {
				return s
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return last
		}
	}
}

// checksPending reports whether a node that runs has not said yet how the servers are that changes
// name.
func checksPending(s *document.Status, revision uint64, changed ChangedServers) bool {
	for _, n := range s.Nodes {
		if n.Alive && n.Report != nil && n.Report.Revision.Running < revision && n.Report.Revision.Error == "" {
			return true // its report is older than the configuration
		}
	}
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			if slices.ContainsFunc(srv.Seen, func(seen document.Seen) bool { return seen.Pending }) && changed.has(&srv) {
				return true
			}
		}
	}
	return false
}

// bringsServers reports whether ch adds or changes a backend or its servers.
func bringsServers(ch document.Change) bool {
	return ch.Kind != "remove" && strings.HasPrefix(ch.Object, `backend "`)
}

// ChangedServers is the set of the objects of those changes that bring servers.
type ChangedServers map[string]bool

// ChangedServersOf returns that set for the changes of a revision.
func ChangedServersOf(changes []document.Change) ChangedServers {
	set := ChangedServers{}
	for _, ch := range changes {
		if bringsServers(ch) {
			set[ch.Object] = true
		}
	}
	return set
}

// backends selects the backends of the changed servers.
func (set ChangedServers) backends() (part document.Selection) {
	for object := range set {
		part.Backends = append(part.Backends, document.Change{Object: object}.Backend())
	}
	return part
}

// has reports whether s or its backend was added or changed.
func (set ChangedServers) has(s *document.ServerStatus) bool {
	backend := fmt.Sprintf("backend %q", s.Backend)
	return set[backend] || set[fmt.Sprintf("%s server %q", backend, s.Name)] || s.Of != "" && set[fmt.Sprintf("%s servers %q", backend, s.Of)]
}

// DownIn returns the changed servers of b that are down. The replicas beside a usable primary are
// meant to get no clients, and the servers of ACME challenges to listen only during an order, so
// they do not count.
func (set ChangedServers) DownIn(b *document.BackendStatus) []document.ServerStatus {
	if b.ForChallenges {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(b.Servers), func(s document.ServerStatus) bool {
		down := s.State == document.ServerDown || s.State == document.ServerPartly
		return !down || !set.has(&s) || b.Usable > 0 && s.InOtherRole()
	})
}
