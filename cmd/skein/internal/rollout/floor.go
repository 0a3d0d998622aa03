package rollout

import (
	"context"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/release"
)

// checkFloor refuses to start the installed version of a node if it could not share the cluster
// with the running agents and guards. The command has to check that, because an old agent hands
// over to any newer one.
func checkFloor(s *document.Status, node string) error {
	r := reportOf(s, node)
	switch {
	case r == nil || !r.Program.Differs:
		return nil
	case release.BelowFloor(r.Program.Version):
		return advice.Errorf("install "+release.Floor+" or a newer version there",
			"%s is installed on %s, and this version goes back only to %s; nothing was changed", r.Program.Version, node, release.Floor)
	}
	return runsBelowFloor(s)
}

// runsBelowFloor returns an error that names an agent or a guard below the floor, if one runs.
func runsBelowFloor(s *document.Status) error {
	for _, n := range s.Nodes {
		if r := n.Report; r != nil && release.BelowFloor(r.Version) {
			return advice.Errorf("install "+release.Floor+" on all hosts, run `skein cluster upgrade` and restart the guards; then upgrade again. "+
				"Or stop skein and skein-guard on all hosts, and start the new version",
				"%s runs %s, and this version shares a cluster only with %s or later; nothing was changed", n.Name, r.Version, release.Floor)
		}
	}
	for _, n := range s.Nodes {
		if r := n.Report; r != nil && r.Guard.Running && release.BelowFloor(r.Guard.Version) {
			return advice.Errorf("restart it, which also starts the installed agent: `skein node drain "+n.Name+"`, "+
				"then on that host `systemctl restart skein-guard skein`, then `skein node enable "+n.Name+"`",
				"the guard of %s still runs %s, which is too old for this version; nothing was changed", n.Name, r.Guard.Version)
		}
	}
	return nil
}

// checkFloorOfNode is checkFloor for the upgrade of one node. Without a status it returns nil,
// because the upgrade itself then reports the better reason.
func (c *Cluster) checkFloorOfNode(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, UpgradeTimeout/2)
	defer cancel()
	s, err := c.Agent.StatusOf(ctx, document.Selection{})
	if err == nil && runsBelowFloor(s) != nil {
		s, err = c.statusForUpgrade(ctx) // The node may not have noticed the new package yet.
	}
	if err != nil {
		return nil
	}
	return checkFloor(s, node)
}
