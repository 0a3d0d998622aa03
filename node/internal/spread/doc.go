// Package spread lets all fit nodes serve a VIP that has `spread = true`.
//
// Each node decides whether it is a member and whether it takes new flows, and broadcasts that.
// From the peers' reports it makes the table of its director. Nothing here waits for Raft. The one
// rule: a node gets packets only over a path that was tested, and otherwise the holder serves.
//
// # Failing handshakes
//
// Each node counts handshakes for each port, over 3 seconds and over 30 seconds. It stops taking
// new connections if at least 8 have begun and none has completed, while the other nodes complete
// three out of four.
package spread
