// Package node puts a node of skein together. It opens, starts and stops the subsystems in the
// directories below, serves the API, joins their reports, and runs the flows of the Raft log.
//
// It is the same for the program and for tests, and the only package that sees all subsystems. It
// decides nothing that one of them could. The one rule: traffic never waits for this package.
//
// It is not meant for other programs.
//
// # Stopping the last node
//
// If no other node can take its VIPs, a stopping agent keeps accepting clients, asks HTTP clients
// to close their connections, and keeps looking for another node. It waits until its long requests
// and TCP sessions have ended, and for at least 8 s if the cluster has another balancer. It then
// refuses clients for up to half a second, releases the VIPs and exits. On a single host, service
// resumes about a second after the agent starts again.
package node
