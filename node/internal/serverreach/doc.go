// Package serverreach derives from a node's health checks which servers and backends it reaches.
// It does no I/O and moves nothing: package fitness compares the nodes.
//
// The one rule: only the answer of a remote server shows that the host's network works.
//
// # What the checks can decide
//
// If the active node's checks reach no remote server of a VIP but a standby's do, the VIP moves,
// even if the two nodes cannot reach each other by IP. A server that responds with an error counts
// as reached, and one that refuses the connection does not. The slowest check among the VIP's
// backends sets the time. With the default timers:
//
//   - After the loss of the DHCP lease or of all routes to the servers, the VIP moves within 4 s,
//     or 9 s if another program has connections to it.
//   - If the host drops all input, drops or rejects new output, routes its own network into a VPN,
//     or loses its TCP segments, it moves within 12 s.
//   - If the host runs out of source ports or file descriptors, it moves within 10 s.
//   - If the host gets another address in the same network, the VIP stays. Connections to servers
//     from the old address end, and their sessions with them.
//   - If only clients notice the fault, the VIP stays, because a ban or a deliberately closed site
//     looks the same.
//
// If the active node still reaches servers on the balancers themselves, the VIP moves only to a
// standby that is at least as good in every backend and in the ranking. Remote servers that no
// client needs, such as the backup of a local server, move nothing. The VIPs of a group are judged
// by the servers of the whole group. If only those of one VIP are silent, the group too moves only
// to such a standby. A VIP also leaves a host whose port is closed for a standby that reaches only
// backup servers.
//
// Checks cannot decide these cases:
//
//   - The servers are all on the balancers, or have no check, and the broken host keeps its
//     gateway. The VIP may stay.
//   - Every backend includes a local primary, and the host loses its TCP segments. The VIP stays.
//     In a cluster of three or more, such a standby can also get the VIP when the active host's
//     local primary stops.
//   - The servers of a group include a local one, which is down on the standby, and the host loses
//     its TCP segments. The VIP stays.
//   - The servers of a group include a local one, and those of one VIP are silent for all hosts.
//     The host then rejects its own output, or loses both its leader and the network of a second
//     VIP while a third one works. The group stays.
//   - The servers are remote with a local backup, the standby reaches only that backup, and the
//     host has a closed port. The VIP stays.
//   - The VIP also serves static files, the host reaches no server, and the standby's port is
//     closed. The VIP moves, and the files are lost too.
package serverreach
