// Package failover decides which node should hold an address, and tells the guard.
//
// It judges this node's fitness, starts an election when the guards have lost the leader, and
// commits placements and their successors when it leads. It never touches an address: the guard
// holds one with a majority's grants, or if no other node claims it.
// The one rule: a placement is void unless the one that it replaces still stands.
//
// # Disks, ports and revisions
//
// While the disks of all nodes hang or are slow, failovers are as fast as usual, but changes and
// switchovers wait. A node that fails a host check then releases its VIPs after 3 s.
//
// A node whose port is occupied serves its other ports. Its VIPs move only to a node that can open
// all ports, and failback does not override that. A node that cannot load a revision keeps the
// previous one, and tries again every 5 s.
package failover
