// Package drain looks after connections that outlive the move of an address.
//
// After a planned move the old holder serves its connections until they end, and the new holder
// forwards their packets to it. A failover is the same if the old holder returns within the grace
// period. Otherwise the new holder makes its clients reconnect.
//
// The package does not decide where an address goes. The one rule: a node that cannot
// count its connections does not claim to have none.
//
// # Deadlines
//
// A drain that failback or an automatic move has started has no deadline, except for 24 hours while
// the previous node's disk hangs. A failed host check also ends the drains that were already
// running on its host. If the kernel cannot list the connections, their number is unknown, and the
// drain lasts until its deadline.
//
// The new active node forwards the packets of draining connections before its own routing and
// firewall see them. So these connections survive further moves of the VIP, and a pause or an
// upgrade of either node.
//
// Two kinds of connections do not drain: those whose route has left with the VIP (stranded.go), and
// those through a NAT gateway (gateway.go).
//
// # Sessions on a host with a fault
//
// A fault that moves a VIP may spare its established connections, as a firewall's limit for new
// ones does. So while a VIP drains on a sick host, that node probes the connections, and ends only
// those that are stuck. A host is sick if it reaches no server of the VIP, or if its remote servers
// are silent, while another host reaches them. A refusal counts too, unless the VIP has local or
// unchecked servers. No other drain is probed.
//
//   - If a server has acknowledged nothing for 10 s, its session ends, and the client reconnects to
//     the active node.
//   - An idle HTTP connection is closed, because its next request might get 503. HTTP/2 and HTTP/3
//     get GOAWAY.
//   - A silent client is left alone while others answer, because it may only be in a tunnel.
//   - A host that has lost its gateway ends the drain as soon as one client is silent.
//   - If no remaining client answers, the drain ends, and the active node makes the clients
//     reconnect. That takes 4 s if none of them has answered since the move, and otherwise 30 s.
//
// The clients of other programs on the VIP count too, but the node cannot see whether their servers
// respond. A connection that the host translates, such as one to a container's published port, has
// no socket to probe. Both kinds are reset after 5 s if no server of the VIP responds to the host.
// A stuck session of the old process after an upgrade lasts until that process's drain ends. Kernel
// forwarding needs no drain.
//
// A host whose servers are all local is never sick, so its stuck sessions hang. The probes cannot
// decide two further cases. Clients that the host cannot reach hang for as long as another client
// answers it, unless it has lost its gateway. A client that is silent for the first 4 s of the
// probes is reset if no other client answers, and so is one that has half-closed its connection.
package drain
