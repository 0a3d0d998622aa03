package dashboard

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// nodeCard is a node without the lists of its report.
type nodeCard struct {
	Name      string    `json:"name"`
	Address   string    `json:"address"`
	Role      string    `json:"role"`
	Tone      tone      `json:"tone"`
	State     string    `json:"state"`
	Summary   string    `json:"summary,omitempty"`
	Leader    bool      `json:"leader"`
	Voter     bool      `json:"voter"`
	Drained   bool      `json:"drained"`
	Holds     int       `json:"holds"` // The document may list fewer addresses.
	Standby   bool      `json:"standby,omitempty"`
	Version   string    `json:"version,omitempty"`
	StartedAt time.Time `json:"started_at,omitzero"`
	Revision  uint64    `json:"revision"`
	Traffic   *traffic  `json:"traffic,omitempty"` // nil: it does not answer

	// These are set for a drained node, as `skein node drain` prints them.
	Stays        []string `json:"stays,omitempty"`
	StopObstacle string   `json:"stop_obstacle,omitempty"`

	Shares *page[document.Share]    `json:"shares,omitempty"`
	BGP    []document.BGPPeerReport `json:"bgp,omitempty"`
	Peers  []document.PeerReport    `json:"peers,omitempty"`
}

var nodeTones = map[string]tone{
	"ok": good, "unfit": warn, "degraded": warn, "drained": rest, "stopped": warn, "unreachable": bad, "dead": bad,
}

func nodeState(n *document.NodeStatus) (tone, string) { return nodeTones[n.State()], n.State() }

// nodeCards returns all nodes. With details, the cards have BGP sessions and shares. The card of
// the selected node has its heartbeats too.
func (c *cluster) nodeCards(selected string, details bool) []nodeCard {
	holds, shares := map[string]int{}, map[string][]document.Share{}
	for _, v := range c.VIPs {
		holds[v.Holder]++
		for _, s := range v.Shares {
			shares[s.Node] = append(shares[s.Node], s)
		}
	}
	var cards []nodeCard
	for _, n := range c.Nodes {
		card := nodeCard{
			Name: n.Name, Address: n.Address, Role: n.Role, Summary: n.Summary,
			Leader: n.Leader, Voter: n.Voter, Drained: n.Drained != nil, Holds: holds[n.Name],
		}
		card.Tone, card.State = nodeState(&n)
		serves := len(c.VIPs) == 0 || card.Holds > 0 || len(shares[n.Name]) > 0
		card.Standby = !serves && card.Tone == good && n.Role != "witness"
		if n.Name == selected {
			card.Shares = pageOf(shares[n.Name], 1, pageSize)
		} else if details {
			card.Shares = pageOf(shares[n.Name], 1, few)
		}
		if card.Drained && card.Shares != nil && n.Report != nil {
			card.Stays, card.StopObstacle = c.staying(n.Name), c.StopObstacle(n.Name)
		}
		if r := n.Report; r != nil {
			card.Version, card.StartedAt, card.Revision = r.Version, r.StartedAt, r.Revision.Running
			card.Traffic = new(c.traffic[object{nodeKind, n.Name}].rounded())
			if r.BGP != nil && card.Shares != nil {
				card.BGP = r.BGP.Peers
			}
			if n.Name == selected {
				for _, p := range r.Peers {
					p.Holds = nil
					card.Peers = append(card.Peers, p)
				}
			}
		}
		cards = append(cards, card)
	}
	return cards
}

// briefVIP drops what a card does not show of an address.
func briefVIP(v document.VIPStatus) document.VIPStatus {
	v.Addresses, v.Frontends, v.Shares, v.Prefer = shorten(v.Addresses), nil, nil, nil
	return v
}

// vipsByHolder returns the first addresses of each node, and of those that are on no node.
func (c *cluster) vipsByHolder(most int) *page[document.VIPStatus] {
	p, held := &page[document.VIPStatus]{Rows: []document.VIPStatus{}, Total: len(c.VIPs)}, map[string]int{}
	for _, v := range c.VIPs {
		if held[v.Holder]++; held[v.Holder] <= most {
			p.Rows = append(p.Rows, briefVIP(v))
		}
	}
	return p
}

func (c *cluster) nodeView(doc *pageData, q query) {
	doc.Missing = !slices.ContainsFunc(c.Nodes, func(n document.NodeStatus) bool { return n.Name == q.name })
	doc.Nodes = c.nodeCards(q.name, false)
	held := slices.DeleteFunc(slices.Clone(c.VIPs), func(v document.VIPStatus) bool { return v.Holder != q.name })
	doc.VIPs = convert(pageOf(held, q.page, pageSize), briefVIP)
	own := link("nodes", q.name)
	doc.Problems = c.problemsWhere(func(p *document.Problem) bool { return p.Node == q.name || linkTo(p.Code, p.Object, p.Node) == own })
}
