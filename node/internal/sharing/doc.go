// Package sharing makes limits count over the cluster: the rates, connections and bans of clients,
// and the max_connections of servers.
//
// Every node decides alone, with what it has last heard from the others. The one rule: no request
// waits for an answer from another node.
//
// # Demand
//
// The nodes divide a server's max_connections by demand. A node that needs more has it after about
// 0.1 s, and its requests queue meanwhile. A node that is cut off can exceed the limit, and so can
// the old process after an upgrade.
package sharing
