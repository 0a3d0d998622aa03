package members

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/rollout"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// drainFlags are those of everything that moves addresses.
type drainFlags struct {
	drain  time.Duration
	noWait bool
}

func (f *drainFlags) add(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&f.drain, "drain", 5*time.Minute, "how long established connections may last; then they are reset")
	cmd.Flags().BoolVar(&f.noWait, "no-wait", false, "return once the VIPs have moved, without waiting for connections to drain")
}

func (f *drainFlags) check() error {
	if f.drain < time.Second || f.drain > 24*time.Hour {
		return term.Usagef("use a time from 1s to 24h", "--drain %v is not valid", f.drain)
	}
	return nil
}

func (c *Commands) vipMoveCommand() *cobra.Command {
	var f drainFlags
	cmd := &cobra.Command{
		Use: "move VIP [NODE]", Annotations: session.Recorded,
		Short: "Switch a VIP over to another node, and drain its connections",
		Long: `Switch a VIP over to NODE, or to the node that the cluster chooses. VIPs of a group move together.

New connections go to the new node immediately. Established connections stay on the previous node until they close, or until the
--drain timeout. HTTP clients are asked to close their connections with the next response. If steady traffic does not follow,
the switchover is reverted and the command fails.

If another machine answers for a new address of the VIP, --yes takes the address from it.`,
		Args: session.Args("VIP", "[NODE]"),
		ValidArgsFunction: func(cmd *cobra.Command, given []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(given) == 1 {
				return c.Complete(2, c.NodeNames)(cmd, given, word)
			}
			return c.Complete(1, c.VIPNames)(cmd, given, word)
		},
		RunE: func(cmd *cobra.Command, a []string) error {
			if err := f.check(); err != nil {
				return err
			}
			req := document.MoveRequest{DrainSeconds: f.drain.Seconds()}
			if len(a) == 2 {
				req.Node = a[1]
			}
			begin := c.Now()
			m, err := propose.Change(c.proposer, cmd, rollout.MoveWait+document.ProviderWait, func(ctx context.Context) (*document.Moved, error) {
				defer c.Progress("waiting for another node to take " + a[0]).Stop()
				return c.Agent().MoveVIP(ctx, a[0], req)
			})
			if err != nil {
				return err
			}
			var last rollout.Drain
			last.Left.Add(nil) // They are not counted yet.
			drains := len(m.VIPs) > 0 && !onlyClaimed(m)
			if drains && f.noWait {
				last = c.Rollout().FirstLook(cmd.Context(), begin, m)
			} else if drains {
				if last, err = c.waitDrained(cmd.Context(), begin, f, func(s *document.Status) rollout.Drain {
					l := rollout.LeftOfMove(s, m)
					l.Shared = slices.ContainsFunc(s.VIPs, func(v document.VIPStatus) bool { return v.Name == a[0] && len(v.Shares) > 0 })
					return l
				}); err != nil {
					return err
				}
			}
			return c.Present(term.View{
				Doc:   m,
				Draw:  func(bool) { c.drawMoved(m, last) },
				Names: func() []string { return term.Names(m.VIPs, func(v document.MovedVIP) string { return v.Name }) },
			})
		},
	}
	f.add(cmd)
	return propose.AddYes(cmd)
}

// onlyClaimed reports whether the VIPs have stayed on their node, and got their disputed addresses.
func onlyClaimed(m *document.Moved) bool { return len(m.VIPs) > 0 && m.VIPs[0].From == m.VIPs[0].To }

// drawMoved says what has moved, and what became of the connections.
func (c *Commands) drawMoved(m *document.Moved, last rollout.Drain) {
	if onlyClaimed(m) {
		for _, v := range m.VIPs {
			fmt.Fprintf(c.Out, "%s is active on %s with all its addresses.\n", v.Name, v.To)
		}
		return
	}
	for _, v := range m.VIPs {
		fmt.Fprintf(c.Out, "%s moved from %s to %s in %d ms.\n", v.Name, v.From, v.To, v.TookMs)
	}
	c.drawReset(last.Resets)
	if last.Shared {
		fmt.Fprintln(c.Out, "With spread, every node keeps its connections.")
	} else if last.Left.None() {
		fmt.Fprintln(c.Out, "The previous node has no connections left.")
	} else if len(m.VIPs) > 0 {
		fmt.Fprintf(c.Out, "Established connections stay on the previous node, for %v at most: skein vip show %s\n", draw.Seconds(m.VIPs[0].DrainSeconds), m.VIPs[0].Name)
	}
	if last.Gateway {
		fmt.Fprintf(c.Out, "Connections through the NAT gateway continue on %s. Those that were sending during the move may have been reset.\n", m.VIPs[0].To)
	}
}

func (c *Commands) nodeDrainCommand() *cobra.Command {
	var f drainFlags
	cmd := &cobra.Command{
		Use: "drain NODE", Annotations: session.Recorded,
		Short: "Take a node out of service, and drain its connections",
		Long: `Take a node out of service for maintenance. Its VIPs and leadership move to other nodes, and it is assigned no new VIPs.
Established connections are served until they close, or until the --drain timeout. The node stays drained, even across
restarts, until "skein node enable NODE".

The exit code is 2 if the node still holds a VIP because no other node can take over, or if the others would lose quorum
without it.`,
		Args:              session.Args("NODE"),
		ValidArgsFunction: c.Complete(1, c.NodeNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			if err := f.check(); err != nil {
				return err
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			waiting, begin := c.Progress("waiting for other nodes to take over the VIPs of "+a[0]), c.Now()
			d, err := c.Agent().SetNode(ctx, a[0], document.NodeRequest{State: "drain", DrainSeconds: f.drain.Seconds()})
			waiting.Stop()
			if err != nil {
				return err
			}
			last, err := c.waitDrained(cmd.Context(), begin, f, func(s *document.Status) rollout.Drain { return rollout.LeftOnNode(s, a[0]) })
			if err != nil {
				return err
			}
			after, done := session.Bounded(cmd)
			defer done()
			obstacle, err := c.Rollout().StopObstacle(after, a[0])
			if err != nil {
				return err
			}
			if l, err := c.nodesAfterDrain(after); err == nil {
				d.AsOf = l.AsOf
				for _, n := range l.Nodes {
					if n.Name == a[0] {
						d.Node = n
					}
				}
			}
			if err := c.Present(term.View{
				IsState: true,
				Doc:     d,
				Draw:    func(bool) { c.drawReset(last.Resets); c.drawDrained(&d.Node, obstacle) },
				Names:   func() []string { return []string{d.Node.Name} },
			}); err != nil || !last.Held && obstacle == "" {
				return err
			}
			return term.Silent(term.ExitDifference)
		},
	}
	f.add(cmd)
	return cmd
}

// nodesAfterDrain returns the nodes. Only the document for programs shows their servers.
func (c *Commands) nodesAfterDrain(ctx context.Context) (*document.NodeList, error) {
	if c.Machine() {
		return c.Agent().Nodes(ctx)
	}
	s, err := c.Agent().StatusOf(ctx, document.Selection{})
	if err != nil {
		return nil, err
	}
	return &document.NodeList{AsOf: s.AsOf, Nodes: s.Nodes}, nil
}

func (c *Commands) drawDrained(n *document.NodeStatus, obstacle string) {
	switch {
	case len(n.Holds) > 0:
		fmt.Fprintf(c.Out, "%s is drained. It still holds %s, because no other node can take it: `skein vip explain %s` gives the reason.\n", n.Name, term.List(n.Holds), n.Holds[0])
	case obstacle != "":
		fmt.Fprintf(c.Out, "%s is drained, but do not stop it: %s.\n", n.Name, term.Clean(obstacle))
	case n.Report == nil:
		fmt.Fprintf(c.Out, "%s is drained. It does not respond, so it is not known whether it still has connections.\n", n.Name)
	case n.Report != nil && len(n.Report.Parked) > 0:
		var left rollout.Remaining
		for _, p := range n.Report.Parked {
			left.Add(p.Connections)
		}
		fmt.Fprintf(c.Out, "%s is drained. It holds no VIP, and still serves %s until they close.\n", n.Name, left)
	case openConnections(n.Report) > 0:
		fmt.Fprintf(c.Out, "%s is drained. It holds no VIP, but its own addresses have %s, which a stop would end: see `skein conn list --node %[1]s`.\n",
			n.Name, term.Count(openConnections(n.Report), "connection"))
	default:
		fmt.Fprintf(c.Out, "%s is drained. It has no VIPs and no connections: you can stop it.\n", n.Name)
	}
	fmt.Fprintf(c.Out, "It takes no VIPs until: skein node enable %s\n", n.Name)
}

func openConnections(r *document.NodeReport) (n int) {
	for _, f := range r.Frontends {
		n += int(f.Active)
	}
	return n
}

func (c *Commands) nodeEnableCommand() *cobra.Command {
	return &cobra.Command{
		Use: "enable NODE", Annotations: session.Recorded,
		Short:             "Put a drained node back into service",
		Args:              session.Args("NODE"),
		ValidArgsFunction: c.Complete(1, c.NodeNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			d, err := c.Agent().SetNode(ctx, a[0], document.NodeRequest{State: "enabled"})
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: d,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s is in service. It gets VIPs by failback, when another node fails, or by: skein vip move VIP %s\n",
						d.Node.Name, d.Node.Name)
				},
				Names: func() []string { return []string{d.Node.Name} },
			})
		},
	}
}

func (c *Commands) vipShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "show VIP",
		Short:             "Show a VIP: its active node, previous nodes and draining connections",
		Args:              session.Args("VIP"),
		ValidArgsFunction: c.Complete(1, c.VIPNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			l, err := c.Agent().VIPs(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(l.VIPs, func(v document.VIPStatus) bool { return v.Name == a[0] })
			if i < 0 {
				return advice.Errorf("`skein vip list` shows all", "there is no vip %q", a[0])
			}
			v := l.VIPs[i]
			doc := struct {
				AsOf document.AsOf      `json:"as_of"`
				VIP  document.VIPStatus `json:"vip"`
			}{l.AsOf, v}
			return c.Present(term.View{
				Doc: doc,
				Draw: func(bool) {
					c.drawVIP(&v)
					c.draw.DrawStale(l.AsOf)
				},
				Names: func() []string { return []string{v.Name} },
			})
		},
	}
}

// facts draws one fact a line.
func (c *Commands) facts(width int) func(name, format string, args ...any) {
	p := term.Painter(c.Color(c.OutTTY))
	return func(name, format string, args ...any) {
		fmt.Fprintf(c.Out, "%s %s\n", p.Paint(term.Dim, fmt.Sprintf("%-*s", width, name)), term.Clean(fmt.Sprintf(format, args...)))
	}
}

func (c *Commands) drawVIP(v *document.VIPStatus) {
	fact := c.facts(9)
	fact("vip", "%s", v.Name)
	fact("addresses", "%s", strings.Join(v.Addresses, ", "))
	holder := "no node"
	switch {
	case v.VRRP.Standby():
		holder = "no node; " + v.Holder + " is the backup"
	case v.Holder != "":
		holder = v.Holder
		if v.Interface != "" {
			holder += " on " + v.Interface
		}
		if ago := c.Ago(v.Since); ago != "" {
			holder += ", for " + ago
		}
	}
	fact("active on", "%s", holder)
	if v.BGP {
		fact("announce", "by BGP")
	} else if v.Provider != "" {
		fact("announce", "by provider %q", v.Provider)
	}
	if g := v.VRRP; g != nil {
		fact("vrrp", "%s", draw.GroupWords(v))
	}
	if v.Placed != "" {
		fact("assigned to", "%s, epoch %s", v.Placed, v.Epoch)
	}
	if len(v.Prefer) > 0 {
		back := "; no automatic failback"
		switch {
		case v.Returns != nil:
			back = "; fails back to " + draw.ReturnWords(v.Returns)
		case v.Failback > 0 && v.Asked:
			back = "; it was moved by a command, and stays until its node fails"
		case v.Failback > 0:
			back = fmt.Sprintf("; fails back to one that has been healthy for %v", draw.Seconds(v.Failback))
		}
		fact("prefer", "%s%s", strings.Join(v.Prefer, ", "), back)
	}
	if v.Group != "" {
		fact("group", "%s: its vips move together", v.Group)
	}
	if v.MinUsable > 0 {
		fact("needs", "a node that sees %s, if there is one", term.Count(v.MinUsable, "healthy server"))
	}
	if v.RouterID > 0 {
		fact("mac", "the one of virtual router %d, on every node", v.RouterID)
	}
	fact("frontends", "%s", strings.Join(v.Frontends, ", "))
	for _, s := range v.Served {
		fact("served", "by %s, %s", s.Node, draw.Since(c.Ago(s.At)))
	}
	for _, s := range v.Shares {
		fact("spread", "%s", draw.ShareWords(s))
	}
	for _, d := range v.Draining {
		fact("draining", "%s", draw.Draining(d.Connections, d.Node, d.LeftMs))
	}
}

func (c *Commands) nodeShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "show NODE",
		Short:             "Show one node: its role, VIPs, versions and problems",
		Args:              session.Args("NODE"),
		ValidArgsFunction: c.Complete(1, c.NodeNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			l, err := c.Agent().Nodes(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(l.Nodes, func(n document.NodeStatus) bool { return n.Name == a[0] })
			if i < 0 {
				return advice.Errorf("`skein node list` shows all", "there is no node %q", a[0])
			}
			d := document.NodeDocument{AsOf: l.AsOf, Node: l.Nodes[i]}
			return c.Present(term.View{
				Doc: d,
				Draw: func(bool) {
					c.drawNode(&d.Node)
					c.draw.DrawStale(l.AsOf)
				},
				Names: func() []string { return []string{d.Node.Name} },
			})
		},
	}
}

func (c *Commands) drawNode(n *document.NodeStatus) {
	fact := c.facts(9)
	state := n.State()
	switch {
	case n.Drained != nil && n.Report != nil: // The summary says so.
		state = n.Summary
	case n.Summary != "":
		state += ": " + n.Summary
	}
	fact("node", "%s, %s, %s", n.Name, n.Role, draw.RaftWord(n))
	fact("state", "%s", state)
	if d := n.Drained; d != nil {
		fact("drained", "%s by %s; established connections may last %v", draw.Since(c.Ago(d.At)), d.By, draw.Seconds(d.DrainSeconds))
	}
	fact("address", "%s", n.Address)
	holds := "nothing"
	if len(n.Holds) > 0 {
		holds = strings.Join(n.Holds, ", ")
	}
	fact("holds", "%s", holds)
	r := n.Report
	if r == nil {
		return
	}
	for _, p := range r.Parked {
		fact("draining", "%s of %s, %s", draw.Connections(p.Connections), p.Name, draw.DrainsFor(p.LeftMs))
	}
	version := fmt.Sprintf("%s (level %d), up %s", r.Version, max(1, r.Level), c.Ago(r.StartedAt))
	switch p := r.Program; {
	case p.Problem != "":
		version += "; installed: " + p.Problem
	case p.Differs:
		version += fmt.Sprintf("; %s (level %d) is installed", p.Version, p.Level)
	}
	fact("version", "%s", version)
	for _, f := range r.FormerAgents {
		fact("previous", "%s", c.describeFormer(f))
	}
	fact("config", "revision %d of %d", r.Revision.Running, r.Revision.Committed)
	fact("log", "%s in term %d, applied %d of %d; slowest write %.1f ms", r.Raft.State, r.Raft.Term, r.Raft.AppliedIndex, max(r.Raft.CommitIndex, r.Raft.AppliedIndex), r.Disk.FsyncMs)
	guard := "not running"
	if r.Guard.Unneeded {
		guard = "not needed without a VIP"
	}
	if r.Guard.Running {
		guard = r.Guard.Profile
		if r.Guard.RealTime {
			guard += ", real time"
		}
		if r.Guard.Gate != "" && n.Role != "witness" {
			guard += ", gate " + r.Guard.Gate
		}
		if v := r.Guard.Version; v != "" && v != r.Version {
			guard += ", still version " + v
		}
	}
	fact("guard", "%s", guard)
	if why := r.Guard.ProfileWhy; why != "" {
		fact("profile", "%s", why)
	}
	for _, p := range r.Peers {
		heard := fmt.Sprintf("heartbeat %d ms ago, round trip %.1f ms", p.AgeMs, float64(p.RTTUs)/1000)
		heard += lossWords(p)
		if !p.Alive {
			heard = "no heartbeats"
		}
		fact("hears", "%s: %s", p.Name, heard)
	}
}

// lossWords describes the loss of a peer's heartbeats, if there is any.
func lossWords(p document.PeerReport) (words string) {
	if len(p.Links) == 0 && p.LossPercent > 0 {
		return fmt.Sprintf(", %.1f %% lost", p.LossPercent)
	}
	for _, l := range p.Links {
		if l.LossPercent > 0 {
			words += fmt.Sprintf(", %.1f %% lost from %s", l.LossPercent, l.Address)
		}
	}
	return words
}
