package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/fact"
)

// RemindOfGuards prints the commands that finish an upgrade, if a guard runs an older release.
func (c *Cluster) RemindOfGuards(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	s, err := c.Agent.Status(ctx)
	if err != nil {
		c.Notef("Run `skein status` to see which guards need a restart.")
		return
	}
	steps := guardRestarts(s.Nodes)
	if len(steps) > 0 {
		c.Notef("To finish the upgrade, restart the guards as root, one host at a time. Wait until `skein status` is OK before each.")
	}
	for _, step := range steps {
		c.Notef("  %s", term.Clean(step))
	}
}

// guardRestarts returns a line for each outdated guard. Standbys come first, so a VIP moves once.
func guardRestarts(nodes []document.NodeStatus) (steps []string) {
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b document.NodeStatus) int { return len(a.Holds) - len(b.Holds) })
	outdated := func(a document.Alarm) bool { return a.Code == fact.GuardOutdated.Code }
	inService := func(n document.NodeStatus) bool { return n.Role != "witness" && n.Drained == nil }
	for _, n := range nodes {
		if n.Report == nil || !slices.ContainsFunc(n.Report.Alarms, outdated) {
			continue
		}
		command := "systemctl restart skein-guard skein"
		replaces := func(o document.NodeStatus) bool { return o.Name != n.Name && inService(o) }
		switch {
		case !inService(n):
		case slices.ContainsFunc(nodes, replaces):
			command = strings.Join([]string{"skein node drain " + n.Name, command, "skein node enable " + n.Name}, " && ")
		default:
			command += " # interrupts the service"
		}
		steps = append(steps, fmt.Sprintf("on %s: %s", n.Name, command))
	}
	return steps
}
