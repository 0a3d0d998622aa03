package api

// The states of a Share.
const (
	ShareServing  = "serving"  // The node takes new connections.
	ShareDraining = "draining" // It only serves the connections that it has.
	ShareOut      = "out"      // It serves none.
	// ShareUnavailable is a node that also cannot pass packets on. As the holder it serves alone.
	ShareUnavailable = "unavailable"
)

// Share is one node's part in a VIP with spread.
type Share struct {
	VIP           string  `json:"vip"`
	Node          string  `json:"node"`
	State         string  `json:"state"`         // "serving", "draining", "out" or "unavailable"
	Why           string  `json:"why,omitempty"` // why it takes no new connections
	Weight        int     `json:"weight"`
	Percent       float64 `json:"percent"`        // of new connections; it is set only in a VIPStatus
	Connections   int     `json:"connections"`    // open ones, by TCP and HTTP/3
	Flows         uint64  `json:"flows"`          // TCP connections and UDP flows that have started here
	PassedPackets uint64  `json:"passed_packets"` // packets that it has passed to other nodes
}

// sharesOf returns the shares of a VIP. If its holder passes no packets on, or no node takes new
// connections, the holder gets all of them.
func sharesOf(vip *VIPStatus, routed bool, nodes []NodeStatus) (shares []Share) {
	directs := routed
	for _, n := range nodes {
		if n.Report == nil {
			continue
		}
		for _, s := range n.Report.Shares {
			if s.VIP == vip.Name {
				shares = append(shares, s)
				directs = directs || n.Name == vip.Holder && s.State != ShareUnavailable
			}
		}
	}
	total := 0
	for _, s := range shares {
		if s.State == ShareServing {
			total += s.Weight
		}
	}
	for i := range shares {
		switch s := &shares[i]; {
		case directs && total > 0 && s.State == ShareServing:
			s.Percent = 100 * float64(s.Weight) / float64(total)
		case (!directs || total == 0) && s.Node == vip.Holder:
			s.Percent = 100
		}
	}
	return shares
}
