package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/node"
)

// rollback keeps the former version usable after an upgrade, by a file of this host's node.
type rollback struct {
	*cli
	keep, finish bool
}

func (r rollback) file() (string, error) {
	if r.address != "" {
		return "", usagef("type the command on a node, without --address", "--keep-rollback and --finish change a file of this host's node")
	}
	return filepath.Join(filepath.Dir(r.socketPath()), node.KeepRollbackFile), nil
}

// keepers returns the nodes that keep the cluster's level down.
func keepers(s *api.Status) (nodes []string) {
	for _, a := range s.Alarms {
		if a.Code == "rollback_kept" {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

// raisesLevel reports whether the cluster's level rises when the installed versions run.
func raisesLevel(s *api.Status) bool {
	return !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Report.Program.Level <= s.Cluster.Level })
}

// announce says before an upgrade whether the former version can be used afterwards.
func (r rollback) announce(s *api.Status) {
	switch {
	case !raisesLevel(s):
	case r.keep || len(keepers(s)) > 0:
		fmt.Fprintln(r.errOut, "You can go back to the former version until `skein cluster upgrade --finish`. Some new features wait for that.")
	default:
		fmt.Fprintln(r.errOut, "After the last node there is no way back to the former version, because the cluster's level rises. --keep-rollback postpones that.")
	}
}

// prepare writes the file before the first node is upgraded, and waits until an agent that runs the
// new version already has seen it.
func (r rollback) prepare(ctx context.Context, s *api.Status) error {
	if !r.keep || !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Report.Program.Level > s.Cluster.Level }) {
		return nil
	}
	file, err := r.file()
	if err != nil {
		return err
	}
	if err := durable.WriteFile(file, nil, 0o600); err != nil {
		return failf("type the command as root", "nothing was upgraded: %v", err)
	}
	if own := reportOf(s, s.AsOf.Node); own == nil || own.Level <= s.Cluster.Level {
		return nil
	}
	return r.untilNode(ctx, s.AsOf.Node, "has not seen "+file, func(s *api.Status, n *api.NodeStatus) (bool, error) {
		return slices.Contains(keepers(s), n.Name), nil
	})
}

// end removes the file, and waits until the leader has raised the level. A node notices only after a
// moment that its file is gone, so what the others report counts only after that time.
func (r rollback) end(ctx context.Context) error {
	file, err := r.file()
	if err != nil {
		return err
	}
	s, err := r.node().Status(ctx)
	if err != nil {
		return err
	}
	for _, n := range s.Nodes {
		if n.Report == nil || n.Report.Level < reportOf(s, s.AsOf.Node).Level {
			return failf("start it, or `skein cluster upgrade --keep-rollback`", "%s does not run the new version; nothing was changed", n.Name)
		}
	}
	switch err := os.Remove(file); {
	case err == nil && r.output != "json":
		fmt.Fprintf(r.errOut, "--keep-rollback has ended on %s. The cluster's level rises as soon as no other node has it.\n", s.AsOf.Node)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return failf("type the command as root", "nothing was changed: %v", err)
	}
	noticed := time.Now().Add(noticedWithin)
	defer r.progress("waiting for the cluster's level to rise").stop()
	ctx, cancel := context.WithTimeout(ctx, upgradeWithin+time.Second)
	defer cancel()
	level := 0
	err = r.untilNode(ctx, s.AsOf.Node, "has not seen the new level", func(s *api.Status, n *api.NodeStatus) (bool, error) {
		level = s.Cluster.Level
		if others := keepers(s); len(others) > 0 && !slices.Contains(others, n.Name) && time.Now().After(noticed) {
			return false, failf("type this command on "+list(others)+"; after that there is no way back",
				"the upgrade is not finished: --keep-rollback is still in force on %s, and not on %s", list(others), n.Name)
		}
		return n.Report != nil && level >= n.Report.Level, nil
	})
	if err != nil {
		return err
	}
	return r.show(view{
		doc:   api.ClusterUpgraded{Nodes: []api.Successor{}},
		draw:  func(bool) { fmt.Fprintf(r.out, "The upgrade is finished: the cluster is at level %d.\n", level) },
		names: func() []string { return nil },
	})
}

// lastBelowLevel reports whether the upgrade of this one node makes the cluster's level rise.
func lastBelowLevel(s *api.Status, name string) bool {
	for _, n := range s.Nodes {
		r := n.Report
		if r == nil || n.Name == name && r.Program.Level <= s.Cluster.Level || (r.Level <= s.Cluster.Level) != (n.Name == name) {
			return false
		}
	}
	return len(keepers(s)) == 0
}
