package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// renewalTimeout is longer than a node takes to report the result of its guard's renewal.
const renewalTimeout = 30 * time.Second

// RenewGuards asks each guard that can continue as the version of its agent to do so, once, and
// returns those that have. A guard cannot return to its previous program, so the first failure ends
// the upgrade. A refusal does not: RemindOfGuards prints the steps for that guard.
func (c *Cluster) RenewGuards(ctx context.Context) (renewed []document.GuardRenewal, err error) {
	ask, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	s, err := c.Agent.Status(ask)
	if err != nil {
		return nil, err
	}
	standbys := standbyVersions(s.Nodes)
	todo := renewableGuards(s.Nodes)
	for i, n := range todo {
		if len(n.Holds) > 0 && !standbys.haveTried(n.Report.Version) {
			c.Notef("The guard of %s keeps running %s, because it holds a VIP and no standby's guard runs %s yet.",
				n.Name, n.Report.Guard.Version, n.Report.Version)
			continue
		}
		result, err := c.renewGuard(ctx, n.Name)
		if err != nil {
			c.warnOfRemaining(todo[i+1:])
			return nil, err
		}
		if result.Refused != "" {
			c.Notef("The guard of %s keeps running %s: %s.", n.Name, result.From, term.Clean(result.Refused))
			continue
		}
		c.Notef("The guard of %s runs %s.", n.Name, result.To)
		renewed = append(renewed, *result)
		if len(n.Holds) == 0 {
			standbys[n.Name] = result.To
		}
	}
	return renewed, nil
}

func (c *Cluster) renewGuard(ctx context.Context, node string) (*document.GuardRenewal, error) {
	defer c.Progress("upgrading the guard of " + node).Stop()
	ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	return c.Agent.UpgradeGuard(ctx, node)
}

// warnOfRemaining names the guards that a failure has spared. A restart gives the failed guard the
// new version, so a second run of the command would go on with these.
func (c *Cluster) warnOfRemaining(nodes []document.NodeStatus) {
	if len(nodes) == 0 {
		return
	}
	names := term.Names(nodes, func(n document.NodeStatus) string { return n.Name })
	c.Notef("The upgrade stops, and leaves the guard unchanged on %s. Find the cause before you run it again: "+
		"a guard that fails on an active node causes a failover.", term.List(names))
}

// confirmGuards asks before an upgrade that changes only guards.
func (c *Cluster) confirmGuards(ctx context.Context, s *document.Status) error {
	todo := renewableGuards(s.Nodes)
	if len(todo) == 0 {
		return nil
	}
	return c.Confirm(ctx, fmt.Sprintf("upgrade %s, one after the other?", term.Count(len(todo), "guard")))
}

// renewableGuards returns the nodes whose guards can be renewed, standbys first.
func renewableGuards(nodes []document.NodeStatus) []document.NodeStatus {
	cannot := func(n document.NodeStatus) bool { return n.Report == nil || !n.Report.Guard.Upgradable }
	return slices.DeleteFunc(standbysFirst(nodes), cannot)
}

// guardVersions are the versions of running guards, by node.
type guardVersions map[string]string

func standbyVersions(nodes []document.NodeStatus) guardVersions {
	versions := guardVersions{}
	for _, n := range nodes {
		if len(n.Holds) == 0 && n.Report != nil && n.Report.Guard.Running {
			versions[n.Name] = n.Report.Guard.Version
		}
	}
	return versions
}

// haveTried reports whether one of the guards runs that version, or there is none to try it on.
func (v guardVersions) haveTried(version string) bool {
	for _, runs := range v {
		if runs == version {
			return true
		}
	}
	return len(v) == 0
}
