package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/node"
)

// Times of an upgrade, as it is waited for.
const (
	upgradeWithin = time.Minute            // for a node to be followed, and for it to be well again
	upgradeLook   = 200 * time.Millisecond // between looks at it
	upgradeGone   = 20 * time.Second       // without any agent to ask: a service manager starts one anew sooner
)

func (c *cli) nodeUpgradeCommand() *cobra.Command {
	var drain time.Duration
	cmd := &cobra.Command{
		Use: "upgrade NODE", Annotations: changing,
		Short: "Upgrade a node to the installed version without losing a connection",
		Long: `Start the installed binary on a node, and replace the running agent with it. The new process takes over the listening sockets, and the
guard keeps the VIPs. The new process reads node.hcl again, so this command also reloads a changed node.hcl.

Established connections stay with the previous process until they close, or until the --drain timeout. If the new process fails,
the previous version continues, and no connection is lost. Only if that cannot start either, the VIPs fail over and connections are lost.`,
		Args:              args("NODE"),
		ValidArgsFunction: c.complete(1, c.nodeNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			if err := (&drainFlags{drain: drain}).check(); err != nil {
				return err
			}
			next, err := c.upgradeNode(cmd.Context(), a[0], drain, true)
			if err != nil {
				return err
			}
			return c.show(term.View{
				Doc: next,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s runs %s (process %d); it ran %s. Established connections stay with the previous process for %v at most.\n",
						next.Node, next.To, next.PID, next.From, drain)
					c.printBackups(*next)
				},
				Names: func() []string { return []string{next.Node} },
			})
		},
	}
	cmd.Flags().DurationVar(&drain, "drain", 5*time.Minute, "how long established connections may last; then they are closed")
	return cmd
}

func (c *cli) printBackups(upgraded ...document.Successor) {
	for _, next := range upgraded {
		if next.Backup != "" {
			fmt.Fprintf(c.Out, "A backup from before the upgrade is on %s: %s\n", next.Node, next.Backup)
		}
	}
}

// upgradeNode upgrades a node and waits until the new process has taken over and serves all that the former one served.
// alone reports that it is no step of a cluster's upgrade.
func (c *cli) upgradeNode(ctx context.Context, name string, drain time.Duration, alone bool) (*document.Successor, error) {
	waiting := c.Progress("waiting for the new process on " + name + " to take over")
	defer waiting.Stop()
	ask, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var before *document.NodeReport
	if s, err := c.node().Status(ask); err == nil { // where it cannot be asked, the upgrade itself says why
		before = reportOf(s, name)
		if before != nil && alone {
			c.warnOfSessions(before, drain)
		}
		if lastBelowLevel(s, name) && alone {
			fmt.Fprintln(c.ErrOut, "This is the last node on the previous version. Afterwards you cannot downgrade, because the cluster's feature level rises.")
		}
	}
	next, err := c.node().UpgradeNode(ask, name, document.UpgradeRequest{DrainSeconds: drain.Seconds()})
	if err != nil {
		return nil, err
	}
	looks := 0 // at the new process, alive and complete
	if next.NoBackup != "" {
		fmt.Fprintf(c.ErrOut, "no backup was made on %s before: %s\n", name, term.Clean(next.NoBackup))
	}
	err = c.untilNode(ctx, name, "has not been replaced by process "+fmt.Sprint(next.PID), func(_ *document.Status, n *document.NodeStatus) (bool, error) {
		ok, err := followed(n, next.PID)
		if !ok {
			return false, err
		}
		if lost := unserved(before, n.Report); len(lost) > 0 && looks > 0 {
			return false, advice.Errorf("its agent's log has the reason; `skein node upgrade "+name+"` tries again",
				"process %d of %s has taken over on %s, but does not listen on %s as the previous one did", next.PID, next.To, name, term.List(lost))
		}
		looks++
		return looks > 1, nil
	})
	return next, err
}

// followed is whether the process pid has taken over on a node, or an error when it never will. The node may still report an attempt before
// this one that failed.
func followed(n *document.NodeStatus, pid int) (bool, error) {
	r := n.Report
	if r == nil {
		return false, nil
	}
	if f := r.Program.Failed; f != nil && f.PID == pid {
		went := "continued without losing anything"
		if f.Restarted {
			went = "was restarted, which closed all connections"
		}
		return false, advice.Errorf("correct the cause, then `skein node upgrade "+n.Name+"` again",
			"%s was not upgraded to %s, and %s %s: %s", n.Name, f.Version, r.Version, went, f.Why)
	}
	return r.PID == pid, nil
}

// unserved are the addresses on which a node listened before and does not now, though its configuration is the same.
func unserved(before, now *document.NodeReport) []string {
	if before == nil || before.Revision.Running != now.Revision.Running {
		return nil
	}
	var all, lost []string
	for _, f := range now.Frontends {
		all = append(all, f.Listeners...)
	}
	for _, f := range before.Frontends {
		for _, l := range f.Listeners {
			if !slices.Contains(all, l) {
				lost = append(lost, l)
			}
		}
	}
	return lost
}

func reportOf(s *document.Status, node string) *document.NodeReport {
	for _, n := range s.Nodes {
		if n.Name == node {
			return n.Report
		}
	}
	return nil
}

// untilNode asks for a node until done says that it is as wanted, or that it never will be. A node that does not answer meanwhile is
// asked again: it may be the one that is upgraded.
func (c *cli) untilNode(ctx context.Context, name, what string, done func(*document.Status, *document.NodeStatus) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, upgradeWithin)
	defer cancel()
	last := "its agent does not respond" // what runs there, as seen last
	answered := time.Now()               // by the agent that is asked
	for {
		ask, enough := context.WithTimeout(ctx, 5*time.Second)
		s, err := c.node().Status(ask)
		enough()
		var away *client.Unreachable
		if err != nil && !errors.As(err, &away) {
			return err
		}
		last = "its agent does not respond"
		if err != nil && time.Since(answered) > upgradeGone {
			return fmt.Errorf("%s %s: %w", name, what, err)
		}
		if err == nil {
			answered = time.Now()
			if r := reportOf(s, name); r != nil {
				last = fmt.Sprintf("process %d of %s runs there", r.PID, r.Version)
			}
			if i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == name }); i >= 0 {
				if ok, err := done(s, &s.Nodes[i]); ok || err != nil {
					return err
				}
			}
		}
		select {
		case <-time.After(upgradeLook):
		case <-ctx.Done():
			return advice.Errorf("`skein node show "+name+"` and its agent's log show its state", "%s %s for %v; %s", name, what, upgradeWithin, last)
		}
	}
}

func (c *cli) clusterUpgradeCommand() *cobra.Command {
	var drain time.Duration
	var yes bool
	back := rollback{cli: c}
	cmd := &cobra.Command{
		Use: "upgrade", Annotations: changing,
		Short: "Upgrade all nodes to their installed version, one at a time",
		Long: `Upgrade every node whose installed version is not the running one, like "skein node upgrade". The nodes are upgraded one after the
other, the leader last. The command continues when the upgraded node is healthy and has caught up, and stops if it does not.

Install the new version on every host first, as a package or by hand. You can downgrade to 0.6.0 or later until you use a
feature that it lacks. --keep-rollback refuses such features, and keeps older versions usable too, until --finish on any node.`,
		Args: args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := (&drainFlags{drain: drain}).check(); err != nil {
				return err
			}
			switch {
			case back.keep && back.finish:
				return term.Usagef("use only one of them", "--finish and --keep-rollback are mutually exclusive")
			case back.finish:
				return back.end(cmd.Context())
			}
			return c.upgradeCluster(cmd.Context(), drain, yes, back)
		},
	}
	cmd.Flags().DurationVar(&drain, "drain", 5*time.Minute, "how long established connections may last on each node; then they are closed")
	cmd.Flags().BoolVar(&back.keep, "keep-rollback", false, "keep a downgrade possible; some new features stay disabled until --finish")
	cmd.Flags().BoolVar(&back.finish, "finish", false, "end --keep-rollback, and upgrade no node")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func (c *cli) upgradeCluster(ctx context.Context, drain time.Duration, yes bool, back rollback) error {
	s, err := c.statusForUpgrade(ctx)
	if err != nil {
		return err
	}
	todo, err := upgradeOrder(s)
	if err != nil {
		return err
	}
	done := document.ClusterUpgraded{Nodes: []document.Successor{}}
	result := term.View{
		Doc: &done,
		Draw: func(bool) {
			if len(done.Nodes) == 0 {
				fmt.Fprintf(c.Out, "Every node runs its installed version (%s): unchanged.\n", versionsOf(s.Nodes))
				fmt.Fprintln(c.Out, "To upgrade, install the new version on every host first.")
				return
			}
			fmt.Fprintf(c.Out, "%s upgraded. Established connections stay with the previous processes for %v at most.\n", term.Count(len(done.Nodes), "node"), drain)
			c.printBackups(done.Nodes...)
			if others := withoutNewer(s.Nodes, done.Nodes); len(others) > 0 {
				fmt.Fprintf(c.Out, "Not upgraded: %s. Install %s there too, then run this again.\n", term.List(others), done.Nodes[0].To)
			}
		},
		Names: func() []string { return term.Names(done.Nodes, func(s document.Successor) string { return s.Node }) },
	}
	if len(todo) == 0 {
		return c.show(result)
	}
	for _, n := range todo {
		fmt.Fprintf(c.ErrOut, "%s runs %s, and %s is installed.\n", n.Name, n.Report.Version, n.Report.Program.Version)
		c.warnOfSessions(n.Report, drain)
	}
	back.announce(s)
	if !yes {
		if err := c.Confirm(ctx, fmt.Sprintf("upgrade %s, one after the other?", term.Count(len(todo), "node"))); err != nil {
			return err
		}
	}
	if err := back.prepare(ctx, s); err != nil {
		return err
	}
	for i, n := range todo {
		begin := c.now()
		applied := n.Report.Raft.AppliedIndex
		next, err := c.upgradeNode(ctx, n.Name, drain, false)
		if err == nil {
			waiting := c.Progress("waiting for " + n.Name + " to become healthy and catch up")
			err = c.untilNode(ctx, n.Name, "has not become healthy", func(s *document.Status, n *document.NodeStatus) (bool, error) { return wellAgain(s, n, applied), nil })
			waiting.Stop()
		}
		if err != nil {
			if i > 0 {
				fmt.Fprintf(c.ErrOut, "%s of %d upgraded. To continue: skein cluster upgrade\n", term.Count(i, "node"), len(todo))
			}
			return err
		}
		done.Nodes = append(done.Nodes, *next)
		fmt.Fprintf(c.ErrOut, "%s runs %s and has caught up after %v (%d of %d).\n", n.Name, next.To, c.now().Sub(begin).Round(100*time.Millisecond), i+1, len(todo))
	}
	back.remind(ctx)
	return c.show(result)
}

// noticedWithin is longer than a node needs to notice a newly installed version, and to report it.
const noticedWithin = 3 * time.Second

// statusForUpgrade returns the cluster's status. This command is the installed version of its host: while a node runs another one and reports none to
// upgrade to, the package may be a moment old there.
func (c *cli) statusForUpgrade(ctx context.Context) (*document.Status, error) {
	waiting := c.Progress("waiting for the nodes to notice what is installed")
	defer waiting.Stop()
	for end := time.Now().Add(noticedWithin); ; {
		ask, cancel := context.WithTimeout(ctx, 10*time.Second)
		s, err := c.node().Status(ask)
		cancel()
		unaware := func(n document.NodeStatus) bool {
			return n.Report != nil && n.Report.Version != c.version && !n.Report.Program.Differs
		}
		if err != nil || c.version == "" || time.Now().After(end) || !slices.ContainsFunc(s.Nodes, unaware) {
			return s, err
		}
		select {
		case <-time.After(upgradeLook):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// withoutNewer names the nodes that were not upgraded, and run another version than those that were.
func withoutNewer(nodes []document.NodeStatus, done []document.Successor) (others []string) {
	for _, n := range nodes {
		upgraded := slices.ContainsFunc(done, func(s document.Successor) bool { return s.Node == n.Name })
		if !upgraded && !slices.ContainsFunc(done, func(s document.Successor) bool { return s.To == n.Report.Version }) {
			others = append(others, n.Name)
		}
	}
	return others
}

// versionsOf is the version that all nodes run, or what each of them runs. All have a report.
func versionsOf(nodes []document.NodeStatus) string {
	first := nodes[0].Report.Version
	if !slices.ContainsFunc(nodes, func(n document.NodeStatus) bool { return n.Report.Version != first }) {
		return first
	}
	return strings.Join(term.Names(nodes, func(n document.NodeStatus) string { return n.Name + ": " + n.Report.Version }), ", ")
}

// upgradeOrder returns the nodes that run another binary than lies on their disk, the leader last, or why it is not the time for it.
func upgradeOrder(s *document.Status) ([]document.NodeStatus, error) {
	if !s.AsOf.Quorum || len(s.Nodes) == 0 {
		return nil, advice.Errorf("`skein status` says why; try again when there is one", "there is no leader, so the result of an upgrade could not be checked")
	}
	var todo []document.NodeStatus
	for _, n := range s.Nodes {
		switch r := n.Report; {
		case r == nil || !n.Alive:
			return nil, advice.Errorf("start it first, or remove it: `skein node remove "+n.Name+"`", "%s does not respond: with one node fewer, an upgrade could cost the quorum", n.Name)
		case r.Program.Problem != "":
			return nil, advice.Errorf("install a working binary there", "%s: %s", n.Name, r.Program.Problem)
		case r.Outdated != "" && !r.Program.Differs:
			return nil, advice.Errorf("install a newer version there", "%s: %s", n.Name, r.Outdated)
		case !r.Guard.Fit && n.Role != "witness" && r.Outdated == "":
			return nil, advice.Errorf("`skein node show "+n.Name+"`", "%s is unhealthy: %s", n.Name, r.Guard.FitReason)
		case r.Program.Differs && max(1, r.Program.Level) < s.Cluster.Level:
			return nil, advice.Errorf("install the version that the cluster runs there, or a newer one",
				"%s, installed on %s, supports commands up to level %d, and the cluster is at level %d: it could not read the log",
				r.Program.Version, n.Name, max(1, r.Program.Level), s.Cluster.Level)
		case r.Program.Differs && r.Program.Level > max(s.Cluster.Level+1, node.Level): // up to this version, all work together
			return nil, advice.Errorf("run the command with the newly installed skein",
				"%s, installed on %s, has level %d, and the cluster is at level %d: this command is older, and cannot tell whether the two work together",
				r.Program.Version, n.Name, r.Program.Level, s.Cluster.Level)
		case r.Program.Differs:
			todo = append(todo, n)
		}
	}
	leader := s.AsOf.Leader
	slices.SortStableFunc(todo, func(a, b document.NodeStatus) int {
		switch old, other := a.Report.Outdated != "", b.Report.Outdated != ""; {
		case old != other && old:
			return -1 // it has nothing to lose
		case old != other:
			return 1
		case a.Name == leader:
			return 1
		case b.Name == leader:
			return -1
		}
		return 0
	})
	return todo, nil
}

// wellAgain is whether the next node may be upgraded.
func wellAgain(s *document.Status, n *document.NodeStatus, applied uint64) bool {
	r := n.Report
	return s.AsOf.Quorum && n.Alive && n.Reachable && r != nil && r.Raft.AppliedIndex >= applied && r.Raft.Leader != "" &&
		(n.Role == "witness" || r.Guard.Fit) && (r.Guard.Running || r.Guard.Unneeded) && r.Revision.Running == r.Revision.Committed
}
