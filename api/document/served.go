package document

import (
	"slices"
	"time"
)

// Served is when a node last got a new client at a VIP, since its agent started.
//
// A switchover uses it to confirm that clients reach the new active node.
type Served struct {
	VIP     string    `json:"vip"`
	Node    string    `json:"node"`
	At      time.Time `json:"at"`
	Arrived bool      `json:"arrived,omitempty"` // it holds the VIP, and a client has come since it got it
	Steady  bool      `json:"steady,omitempty"`  // it holds the VIP, and takes back a move that clients do not follow

	// Judging says that it has given the VIP away, and may still take it back.
	Judging bool `json:"judging,omitempty"`
	// Lost is why it has taken the last move back.
	Lost string `json:"lost,omitempty"`
	// Recent is what its clients have got in the last seconds, if it holds the VIP.
	Recent ServedRecently `json:"recent,omitzero"`
}

// ServedRecently counts the served and the failed requests at a VIP.
type ServedRecently struct {
	Counted  bool  `json:"counted"` // always true
	Requests int64 `json:"requests"`
	Failed   int64 `json:"failed"`
	Clients  int   `json:"clients"` // that were served
}

// ServedAt returns what the node reports of the clients of a VIP, which may be nothing.
func (r *NodeReport) ServedAt(vip string) Served {
	if i := slices.IndexFunc(r.Served, func(s Served) bool { return s.VIP == vip }); i >= 0 {
		return r.Served[i]
	}
	return Served{}
}
