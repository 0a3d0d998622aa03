package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/node"
)

// clusterRecoverCommand is `skein cluster recover`. It works on the files of this host's node, whose agent must not run.
func (c *Commands) clusterRecoverCommand() *cobra.Command {
	var (
		file        string
		keep, force []string
		yes         bool
	)
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover the cluster from this node after a permanent loss of quorum",
		Long: `Continue with this node when the majority of the voters is lost permanently. Stop the agent of a surviving node, and run the command there.
That node becomes the whole cluster, with its configuration, certificates and sticky entries. Nodes that you name with --keep stay
members and take over its data. The lost nodes are refused from then on, and have to join again.

The command first shows what it will do and what it cannot know, and asks. It refuses while a majority responds: then start the missing
agents instead. You can interrupt and repeat it, because it makes all changes in one step.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			conf, err := c.NodeFile(file)
			if err != nil {
				return err
			}
			fmt.Fprintln(c.ErrOut, "asking the other nodes ...")
			r, err := node.OpenRecovery(cmd.Context(), conf)
			switch {
			case errors.Is(err, node.ErrNoCluster):
				return advice.Errorf("", "%v", err)
			case errors.Is(err, node.ErrAgentRuns):
				return advice.Errorf("stop it first: systemctl stop skein", "the agent of this host runs, so its data cannot be changed")
			case err != nil:
				return advice.Explain(err)
			}
			defer r.Close()
			if err := checkNames(r, "--keep", keep); err != nil {
				return err
			}
			if err := checkNames(r, "--force", force); err != nil {
				return err
			}
			if !slices.Contains(keep, r.Self()) {
				keep = append(keep, r.Self())
			}
			slices.Sort(keep)
			if err := r.Check(cmd.Context(), keep, force); err != nil {
				return recoverRefused(r, err)
			}
			for _, l := range recoverEffect(r, keep) {
				fmt.Fprintln(c.ErrOut, l)
			}
			if !yes {
				if err := c.confirmByName(cmd.Context(), r.Self()); err != nil {
					return err
				}
				if err := r.Check(cmd.Context(), keep, force); err != nil { // the question may have taken its time
					return recoverRefused(r, err)
				}
			}
			generation, err := r.Recover(keep)
			if err != nil {
				return advice.Errorf("run the command again: it shows whether something has changed", "%v", err)
			}
			c.drawRecovered(r, keep, generation, file)
			return nil
		},
	}
	session.NodeFileFlag(cmd, &file)
	cmd.Flags().StringSliceVar(&keep, "keep", nil, "other surviving nodes that stay members: NAME,...")
	cmd.Flags().StringSliceVar(&force, "force", nil, "recover although these nodes respond: NAME,...")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// checkNames refuses names that are no nodes of the cluster.
func checkNames(r *node.Recovery, flag string, names []string) error {
	known := []string{r.Self()}
	for _, p := range r.Peers {
		known = append(known, p.Name)
	}
	for _, n := range names {
		if !slices.Contains(known, n) {
			return term.Usagef("the nodes are "+term.List(known), "%s: the cluster has no node %q", flag, n)
		}
	}
	return nil
}

// recoverRefused adds what to do instead.
func recoverRefused(r *node.Recovery, err error) error {
	var live []string
	for _, p := range r.Peers {
		if p.Answers {
			live = append(live, p.Name)
		}
	}
	hint := fmt.Sprintf("start this node's agent: systemctl start skein. To exclude nodes that answer: stop their agents, or --force %s; to keep one: --keep NAME",
		cmp.Or(strings.Join(live, ","), "NAME"))
	switch {
	case slices.Equal(r.Known.Voters, []string{r.Self()}):
		hint = "start this node's agent: systemctl start skein; then remove the lost nodes: skein node remove NAME"
	case errors.Is(err, node.ErrNotNewest):
		hint = "nothing was changed here"
	}
	return advice.Errorf(hint, "%v", err)
}

// recoverEffect says what a recovery does, and what cannot be known, line by line.
func recoverEffect(r *node.Recovery, keep []string) []string {
	k := r.Known
	var out []string
	say := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	say("%s becomes the only node of cluster %s. It has:", r.Self(), k.Cluster)
	if k.Revision > 0 {
		text := fmt.Sprintf("revision %d", k.Revision)
		if k.Author != "" {
			text += " by " + k.Author
		}
		if k.Message != "" {
			text += fmt.Sprintf(", %q", k.Message)
		}
		say("  configuration  %s", text)
	} else {
		say("  configuration  none was applied yet")
	}
	say("  other data     %s, %s, and runtime changes", term.Count(k.Certificates, "certificate"), entries(k.StickyEntries))
	say("  log            up to entry %d; entries up to %d are known to be committed", k.Index, k.Committed)
	say("")
	say("The other nodes:")
	var lost []string
	for _, p := range r.Peers {
		role, state, fate := "no voter", "does not respond", "is removed"
		if p.Voter {
			role = "voter"
		}
		if p.Answers {
			state = "answers"
		}
		if slices.Contains(keep, p.Name) {
			fate = "stays a member, and replaces its data with that of this node"
		} else {
			lost = append(lost, p.Name)
		}
		say("  %s (%s, %s) %s: it %s", p.Name, p.Address, role, state, fate)
	}
	say("")
	say("Changes that the lost voters committed after entry %d are lost. This node cannot know whether there are any.", k.Index)
	if k.Committed < k.Index {
		say("Changes after entry %d may not have been confirmed to the operator or program that made them; they apply from now on.", k.Committed)
	}
	if len(lost) > 0 {
		say("%s must stay off, or start again with an empty data_dir. A node that starts with its present data hears from this", term.List(lost))
		say("cluster's nodes that it is excluded, and releases its VIPs. But while it cannot reach them, it may hold VIPs too.")
	}
	return out
}

func entries(n int) string {
	if n == 1 {
		return "1 sticky entry"
	}
	return fmt.Sprintf("%d sticky entries", n)
}

// confirmByName asks for a name to be typed: too much for a reflex.
func (c *Commands) confirmByName(ctx context.Context, name string) error {
	answer, err := c.Ask(ctx, fmt.Sprintf("\nto continue, type the name of this node (%s): ", name))
	if err != nil || answer == name {
		return err
	}
	return advice.Errorf("", "nothing was changed")
}

// drawRecovered says what comes next.
func (c *Commands) drawRecovered(r *node.Recovery, keep []string, generation uint64, file string) {
	fmt.Fprintf(c.Out, "%s is now the cluster's only voter, at generation %d.\n\nNext:\n", r.Self(), generation)
	fmt.Fprintf(c.Out, "  start it here           systemctl start skein   (or: skein agent --config %s)\n", file)
	fmt.Fprintf(c.Out, "  check the state         skein status\n")
	fmt.Fprintf(c.Out, "  add new hosts           skein cluster token     (prints the command for them)\n")
	for _, p := range r.Peers {
		if slices.Contains(keep, p.Name) {
			if !p.Answers {
				fmt.Fprintf(c.Out, "  start %-17s systemctl start skein   (on that host; it then takes over the data)\n", p.Name)
			}
			continue
		}
		fmt.Fprintf(c.Out, "  if %s comes back%s stop its agent, move the cluster directory in its data_dir away, and join it again\n", p.Name, strings.Repeat(" ", max(0, 9-len(p.Name))))
	}
}
