package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// TopCommand is `skein top`: what goes on now, as `skein status` is what is well.
func (c *Commands) TopCommand() *cobra.Command {
	by := topBy{Commands: c}
	cmd := &cobra.Command{
		Use:     "top",
		Short:   "Show the cluster's traffic, live or of the last 30 days",
		GroupID: session.GroupFirst,
		Long: `Show the cluster's traffic live, for each node, frontend and server: the rates and times of the last five to ten seconds. The
display is updated every second until you interrupt it. If standard output is not a terminal, it is printed once.

P50 and P99 are times in milliseconds. For frontends they end with the request or session, for servers with the response headers.
With several nodes, the values are those of the slowest one.

-o wide also has the responses per second by status, 2XX to 5XX. MAX is max_connections of all nodes, and QUEUE the clients that wait
for a server of the backend. 5XX, MAX and QUEUE are also shown without -o wide while there are such responses or clients wait.

With --by or --since it shows what clients got: the busiest sites, routes, paths, clients or servers, now or within the last 30
days. P50 and P99 then end with the response headers, and CLIENTS is an estimate.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if by.chosen() {
				return by.run(cmd)
			}
			if !c.OutTTY || c.Machine() {
				ctx, cancel := session.Bounded(cmd)
				defer cancel()
				s, err := c.Agent().BriefStatus(ctx)
				if err != nil {
					return err
				}
				return c.Present(c.topView(s))
			}
			return c.Watch(cmd.Context(), c.topView)
		},
	}
	by.addFlags(cmd)
	return cmd
}

// traffic is the document of `skein top`: what the reports of the nodes come to.
type traffic struct {
	AsOf      document.AsOf     `json:"as_of"`
	Verdict   document.Verdict  `json:"verdict"`
	Nodes     []nodeTraffic     `json:"nodes"`
	Frontends []frontendTraffic `json:"frontends"`
	Servers   []serverTraffic   `json:"servers"`
}

type nodeTraffic struct {
	Name        string        `json:"name"`
	Holds       []string      `json:"holds"`
	Connections int64         `json:"connections"`
	Pace        document.Pace `json:"pace"`
	Error       string        `json:"error,omitempty"`

	Shares []document.Share `json:"shares,omitempty"`
}

type frontendTraffic struct {
	Name        string        `json:"name"`
	Connections int64         `json:"connections"`
	Pace        document.Pace `json:"pace"`
}

type serverTraffic struct {
	Backend string               `json:"backend"`
	Server  string               `json:"server"`
	State   document.ServerState `json:"state"`
	Active  int64                `json:"active"`
	Pace    document.Pace        `json:"pace"`

	MaxConnections int   `json:"max_connections,omitempty"`
	Waiting        int64 `json:"waiting,omitempty"` // for its backend
}

// trafficOf sums up a status. Frontends and servers with the most to do come first; those of equal rates keep the configuration's order.
func trafficOf(s *document.Status) traffic {
	t := traffic{AsOf: s.AsOf, Verdict: s.Verdict, Nodes: []nodeTraffic{}, Frontends: []frontendTraffic{}, Servers: []serverTraffic{}}
	for _, n := range s.Nodes {
		nt := nodeTraffic{Name: n.Name, Holds: n.Holds, Error: n.Error, Shares: draw.SharesOfNode(s, n.Name)}
		if n.Report != nil {
			for _, f := range n.Report.Frontends {
				nt.Connections += f.Active
				nt.Pace = nt.Pace.With(f.Pace)
				i := slices.IndexFunc(t.Frontends, func(o frontendTraffic) bool { return o.Name == f.Name })
				if i < 0 {
					i = len(t.Frontends)
					t.Frontends = append(t.Frontends, frontendTraffic{Name: f.Name})
				}
				t.Frontends[i].Connections += f.Active
				t.Frontends[i].Pace = t.Frontends[i].Pace.With(f.Pace)
			}
		}
		t.Nodes = append(t.Nodes, nt)
	}
	for _, b := range s.Backends {
		for _, v := range b.Servers {
			t.Servers = append(t.Servers, serverTraffic{v.Backend, v.Name, v.State, v.Active, v.Pace, v.MaxConnections, v.Waiting})
		}
	}
	slices.SortStableFunc(t.Frontends, func(a, b frontendTraffic) int { return cmp.Compare(b.Pace.Requests, a.Pace.Requests) })
	slices.SortStableFunc(t.Servers, func(a, b serverTraffic) int { return cmp.Compare(b.Pace.Requests, a.Pace.Requests) })
	return t
}

func (c *Commands) topView(s *document.Status) term.View {
	t := trafficOf(s)
	return term.View{
		Doc:   t,
		Draw:  func(wide bool) { c.drawTop(s, t, wide) },
		Names: func() []string { return term.Names(t.Frontends, func(f frontendTraffic) string { return f.Name }) },
	}
}

func (c *Commands) drawTop(s *document.Status, t traffic, wide bool) {
	c.draw.DrawProblems(s, term.Painter(c.Color(c.OutTTY)), false)
	nodes := term.NewTable("NODE", "CONNS", "REQ/S", "FAIL/S", "IN/S", "OUT/S", "P50", "P99", "HOLDS")
	for _, n := range t.Nodes {
		nodes.Row(append(paceCells(n.Pace, n.Name, n.Connections), holdsCell(n))...)
	}
	classes := draw.NewClassColumns(wide, slices.ContainsFunc(t.Frontends, func(f frontendTraffic) bool { return f.Pace.Responses.Status5xx > 0 }) ||
		slices.ContainsFunc(t.Servers, func(v serverTraffic) bool { return v.Pace.Responses.Status5xx > 0 }))
	paces := append([]string{"REQ/S", "FAIL/S", "IN/S", "OUT/S", "P50", "P99"}, classes.Heads("/S")...)
	frontends := term.NewTable(append([]string{"FRONTEND", "CONNS"}, paces...)...)
	for _, f := range t.Frontends {
		frontends.Row(append(paceCells(f.Pace, f.Name, f.Connections), classes.Cells(f.Pace.Responses, draw.Rate)...)...)
	}
	limits := wide || slices.ContainsFunc(t.Servers, func(v serverTraffic) bool { return v.Waiting > 0 })
	if limits {
		paces = append(paces, "MAX", "QUEUE")
	}
	servers := term.NewTable(slices.Concat([]string{"SERVER", "ACTIVE"}, paces, []string{"STATE"})...)
	for _, v := range t.Servers {
		cells := append(paceCells(v.Pace, v.Backend+"/"+v.Server, v.Active), classes.Cells(v.Pace.Responses, draw.Rate)...)
		if limits {
			cells = append(cells, draw.LimitCells(v.MaxConnections, v.Waiting)...)
		}
		servers.Row(append(cells, draw.ServerCell(v.State))...)
	}
	for _, section := range []*term.Table{nodes, frontends, servers} {
		if section.Len() > 0 {
			fmt.Fprintln(c.Out)
			c.DrawTable(section)
		}
	}
	c.draw.DrawStale(s.AsOf)
}

func holdsCell(n nodeTraffic) term.Cell {
	if n.Error != "" {
		return term.Toned(term.Bad, "cannot be reached: "+term.Clean(n.Error))
	}
	parts := slices.Clone(n.Holds)
	for _, s := range n.Shares {
		parts = append(parts, fmt.Sprintf("%.0f %% of %s", s.Percent, s.VIP))
	}
	return term.Cell{Text: strings.Join(parts, ", ")}
}

// paceCells are a row's name, what is open, and its pace.
func paceCells(p document.Pace, name string, open int64) []any {
	failed := term.Cell{Text: draw.Rate(p.Failed)}
	if p.Failed > 0 {
		failed.Tone = term.Warn
	}
	return []any{name, open, draw.Rate(p.Requests), failed, size(p.BytesIn), size(p.BytesOut), draw.Duration(p.P50Ms), draw.Duration(p.P99Ms)}
}

// size writes bytes per second.
func size(v float64) string {
	for _, unit := range []string{"B", "KiB", "MiB", "GiB"} {
		if v < 1000 || unit == "GiB" {
			return draw.Rate(v) + " " + unit
		}
		v /= 1024
	}
	return ""
}
