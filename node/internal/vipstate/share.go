package vipstate

import "time"

// Share is this node's part in a VIP whose packets the director passes between the nodes. While a
// VIP has a Share, its connections depend neither on its holder nor on the rules of a move.
type Share struct {
	Serves   bool      // This node may have connections.
	Leaving  time.Time // It has taken no new ones since then; zero if it does.
	Deadline time.Time // The connections that are left then are reset.
	Dead     []string  // The connections of these nodes are given up.
}
