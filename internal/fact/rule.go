package fact

import "time"

// Effect is what a condition does to the addresses of a node.
type Effect int

const (
	// Ranks moves the addresses to a better node, if there is one.
	Ranks Effect = iota
	// Loses means that the node's guard holds and takes nothing, so the successors act.
	Loses
	// Evicts moves the addresses to any node that can take them.
	Evicts
	// Bars leaves the node what it has, and gives it nothing.
	Bars
	// Defers gives the node an address only if its holder cannot keep it.
	Defers
)

// Share is what a condition that ranks does to a node's share of a VIP with spread.
type Share int

const (
	// ShareFollows ends the share when an address would move.
	ShareFollows Share = iota
	// ShareEnds ends it without a wait, because its clients fail meanwhile, and it is soon back.
	ShareEnds
	// ShareStays leaves it alone.
	ShareStays
)

// Rule is the effect of a fact on the fitness of its node. Package fitness applies it, and calls
// the facts with one Rule a condition.
type Rule struct {
	// Rank orders the rules, and the lowest is the worst. It is neither stored nor sent. The rules
	// with the effect Loses must have the lowest.
	Rank int

	Code   string // in the API and in gossip
	Text   string // It follows the name of a node.
	Effect Effect
	Share  Share

	// Nodes notice a shared fault one after the other, and also its end. So a condition counts when
	// it has lasted for Lasts. A node that has just lost it is better only after Recovers.
	Lasts, Recovers time.Duration

	// Yields is how long an outranked holder waits for the leader's planned move. It then
	// releases the address by itself. Zero means that it never does.
	Yields time.Duration

	// Patient means that its findings add the time that health checks need to both.
	Patient bool
	// Transient means that healthy nodes have it for moments. It does not exist before Lasts.
	Transient bool
	// Expires is the time after which a node that works no longer has it.
	Expires time.Duration

	// Urgent means that the holder serves no client, so even a deferred node is better.
	Urgent bool
	// Partial means that it may hit few clients. So a better node must be worse in nothing at all.
	Partial bool
	// Severs means that the holder's connections hang, so a move does not keep them.
	Severs bool
	// Harmless means that a successor that has it would still serve all clients.
	Harmless bool

	// Reported means that only the node itself can find it. A full summary may hide it.
	Reported bool
	// Indirect means that it is inferred from probes or settings. Served clients refute it.
	Indirect bool
	// Follows is set if traffic can cause it. When it has appeared on so many new holders in a row,
	// it belongs to the address and moves nothing more.
	Follows int
}

// StallPatience is how long a stalled holder keeps its VIPs. When storage that all nodes share
// answers again, the holder has caught up by then.
const StallPatience = 2 * time.Second
