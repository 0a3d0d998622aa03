package dashboard

import (
	"cmp"

	"github.com/skeinlb/skein/state"
)

// This file asks the code that places VIPs what a move or a drain would do.

func (c *cluster) placer() state.Placer {
	return state.Placer{View: c.view, Standings: c.Standings(), Leader: cmp.Or(c.AsOf.Leader, c.AsOf.Node)}
}

// movePreview has the nodes to which a VIP could be moved.
type movePreview struct {
	Best    string       `json:"best,omitempty"` // The cluster would choose this one.
	Choices []moveChoice `json:"choices"`
}

type moveChoice struct {
	Node     string `json:"node"`
	Obstacle string `json:"obstacle,omitempty"` // The API would refuse the move for this reason.
}

func (c *cluster) previewMove(vip string) *movePreview {
	placer := c.placer()
	p, unit := &movePreview{Best: placer.Target(vip), Choices: []moveChoice{}}, placer.Unit(vip)
	for _, n := range c.view.Nodes {
		if n.Role != state.Balancer || n.Name == c.view.Placements[vip].Node {
			continue
		}
		choice := moveChoice{Node: n.Name}
		if verdict := placer.Standings.Judge(unit, n.Name); !verdict.Keeps {
			choice.Obstacle = verdict.Because.String()
		} else if c.ReportOf(n.Name) == nil {
			choice.Obstacle = "does not respond"
		}
		p.Choices = append(p.Choices, choice)
	}
	return p
}

// drainPreview is what the drain of a node would leave undone.
type drainPreview struct {
	Stays []string `json:"stays,omitempty"`
}

// staying returns the VIPs that a node keeps in a drain, because no other node can take them.
func (c *cluster) staying(node string) (vips []string) {
	placer := c.placer()
	for _, v := range c.VIPs {
		if c.view.Placements[v.Name].Node == node && placer.Target(v.Name) == "" {
			vips = append(vips, v.Name)
		}
	}
	return shorten(vips)
}
