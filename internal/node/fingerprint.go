package node

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
)

// fingerprint changes with the leader, with a node's life and fitness, with the holder of an address, and with whatever nodes gossip: their versions,
// their revisions and the servers that they find down. Its cost does not depend on the size of the configuration.
func (n *Node) fingerprint() uint64 {
	h, guard := fnv.New64a(), n.guard.State().Get()
	fmt.Fprintln(h, n.cluster.Leadership().Get().Leader, guard.Connected, guard.Fit, slices.Sorted(maps.Keys(guard.Held)))
	for _, m := range n.cluster.Members().Get() {
		peer := guard.Peers[m.Name]
		fmt.Fprintln(h, m.Name, m.Alive, m.Voter, string(m.Meta), peer.Alive, peer.AgentAlive, peer.Fit, peer.Held)
	}
	return h.Sum64()
}
