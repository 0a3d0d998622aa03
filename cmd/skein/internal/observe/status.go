package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/fact"
)

func (c *Commands) StatusCommand() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use:     "status",
		Short:   "Show the state of the whole cluster on one page",
		GroupID: session.GroupFirst,
		Long: `Show the state of the whole cluster on one page. For each problem it gives the reason and the next step. The command works on any
node, also without a quorum; "as of" has the time of the information.

In a terminal, each site has one line in the place of its backends and certificates. -o wide shows those too, and all alarms.

The exit code is 0 when everything works, and 2 when something is degraded or down.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.WarnOfNodeFile()
			if watch {
				return c.Redraw(cmd.Context(), func(ctx context.Context) (term.View, error) {
					s, err := c.printedStatus(ctx)
					if err != nil {
						return term.View{}, err
					}
					return c.statusView(cmd.Context(), s), nil
				})
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			s, err := c.printedStatus(ctx)
			if err != nil {
				return err
			}
			if err := c.Present(c.statusView(ctx, s)); err != nil {
				return err
			}
			if s.Verdict != document.OK {
				return term.Silent(term.ExitDifference)
			}
			return nil
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "update the display every second until interrupted")
	return cmd
}

// printedStatus fetches what the page has. Only -o wide describes the servers that are simply up.
func (c *Commands) printedStatus(ctx context.Context) (*document.Status, error) {
	if c.Machine() || c.Output == "wide" {
		return c.StatusToShow(ctx)
	}
	return c.Agent().Overview(ctx)
}

func (c *Commands) statusView(ctx context.Context, s *document.Status) term.View {
	return term.View{
		Doc:   s,
		Draw:  func(wide bool) { c.drawStatus(s, newSitePage(ctx, c, s), wide) },
		Names: func() []string { return []string{string(s.Verdict)} },
	}
}

// drawStatus is the page. It is read at three in the morning: what is wrong comes first, and every table below says who and why.
// sites may be nil.
func (c *Commands) drawStatus(s *document.Status, sites *sitePage, wide bool) {
	p := term.Painter(c.Color(c.OutTTY))
	c.draw.DrawProblems(s, p, wide)
	var first []*term.Table
	if sites != nil {
		first = append(first, sites.siteTable())
	}
	if sites != nil && !wide {
		s, first = sites.rest(), append(first, sites.serverTable())
	}
	fmt.Fprintln(c.Out)
	c.drawFacts(s, p)
	// `skein cert list` shows those whose files are gone.
	certificates := slices.DeleteFunc(slices.Clone(s.Certificates), func(cs document.CertificateStatus) bool { return cs.Withdrawn && len(cs.UsedBy) == 0 })
	for _, section := range append(first, c.draw.NodeTable(s.Nodes, wide), c.draw.VIPTable(s.VIPs, wide), draw.BGPTable(s.Nodes, c.Ago), c.draw.BackendTable(s.Backends, wide), c.draw.CertificateTable(certificates, wide)) {
		if section.Len() > 0 {
			fmt.Fprintln(c.Out)
			c.DrawTable(section)
		}
	}
	if wide && len(s.Alarms) > 0 {
		fmt.Fprintln(c.Out)
		c.DrawTable(alarmTable(s.Alarms))
	}
}

// drawFacts writes what concerns the cluster as a whole, one fact a line.
func (c *Commands) drawFacts(s *document.Status, p term.Painter) {
	fact := func(name, format string, args ...any) {
		for _, line := range term.Wrap(c.Display(fmt.Sprintf(format, args...)), c.OutWidth()-9) {
			fmt.Fprintf(c.Out, "%s %s\n", p.Paint(term.Dim, fmt.Sprintf("%-8s", name)), line)
			name = ""
		}
	}
	leader := "leader " + s.AsOf.Leader
	quorum := "quorum"
	switch {
	case s.AsOf.Leader == "":
		leader = "no leader"
	case !s.AsOf.Quorum:
		leader += ", but " + s.AsOf.Node + " gets no changes from it"
	}
	if s.AsOf.Leader == "" {
		quorum = p.Paint(term.Bad, "no quorum")
	}
	voters := fmt.Sprintf(": %d of %s up, %d required", s.Cluster.Alive, term.Count(s.Cluster.Voters, "voter"), s.Cluster.Needed)
	if s.Cluster.Voters == 0 || !slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == s.AsOf.Node }) {
		voters = "" // The node has just started, or has been removed.
	}
	if s.Cluster.TakesOver {
		fact("cluster", "%s", term.Clean(twoHostsWords(s)))
	} else if len(s.Nodes) == 2 {
		fact("cluster", "%s; %s", term.Clean(twoHostsWords(s)), leader)
	} else {
		fact("cluster", "%s%s; %s", quorum, voters, leader)
	}
	if pair := s.Cluster.Pair; pair != nil {
		fact("pair", "%s", pairWords(pair))
	} else if words := s.MajorityWords(); words != "" {
		fact("policy", "%s", term.Clean(words))
	}
	if words := s.FailoverWords(); words != "" {
		if ms := s.Cluster.FailoverAfterMs; ms > 0 {
			words += fmt.Sprintf(" (failover_after = %v)", time.Duration(ms)*time.Millisecond)
		}
		fact("failover", "%s", term.Clean(words))
	}
	fact("config", "%s", c.draw.RevisionWords(s.Revision))
	for _, n := range s.Nodes {
		if n.Name == s.AsOf.Node && n.Report != nil && n.Report.Page != "" && draw.AdminPortClosed(n.Report) == nil {
			fact("admin", "dashboard at %s", term.Clean(n.Report.Page))
		}
	}
	fact("as of", "%s, index %d, asked %s", s.AsOf.At.Format("2006-01-02 15:04:05"), s.AsOf.Index, s.AsOf.Node)
}

// twoHostsWords says which of two hosts is away, and what that means for changes.
func twoHostsWords(s *document.Status) string {
	if slices.ContainsFunc(s.Findings, func(f document.Finding) bool { return f.Code == fact.NotAMember.Code }) {
		return s.AsOf.Node + " is not a member" // The other host refuses it, and only seems to be away.
	}
	for _, n := range s.Nodes {
		switch {
		case n.Reachable:
		case n.Alive:
			return n.Name + " is running but unreachable"
		case n.Stopped && (s.AsOf.Quorum || s.Cluster.TakesOver):
			return n.Name + " is stopped, and catches up when it returns"
		case s.AsOf.Quorum, s.Cluster.TakesOver:
			return n.Name + " is down, and catches up when it returns"
		default:
			return n.Name + " is down: to make changes, start it or run `skein cluster takeover`"
		}
	}
	return "both hosts are up"
}

// pairWords says what two nodes do without each other.
func pairWords(p *document.PairStatus) string {
	words := p.Mode + ": if one node fails, the other holds the VIPs while it reaches the tie-breaker"
	if p.Mode == "available" {
		words = p.Mode + ": if the nodes cannot reach each other, both may hold a VIP"
	}
	if p.ReadOnly {
		words += "; the configuration is read-only"
	}
	return words
}

func alarmTable(alarms []document.Alarm) *term.Table {
	t := term.NewTable("ALARM", "WHAT")
	for _, a := range alarms {
		tn := term.Warn
		if a.Severity == document.Critical {
			tn = term.Bad
		}
		t.Row(term.Toned(tn, string(a.Severity)), term.Clean(a.Text()))
		if a.Hint != "" {
			t.Note(term.Plain, "-> "+term.Clean(a.Hint))
		}
	}
	return t
}
