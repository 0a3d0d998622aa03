// Package resolve follows the names of servers: it looks up their addresses, again and again, and says what a configuration is with them.
//
// It knows neither engine nor health. The one rule: what was found stays until DNS gives another
// answer. "No such name" is an answer. A resolver that fails or is silent gives none, and costs no
// server, unless the configuration limits that time (hold).
//
// # Names and their addresses
//
// A single server keeps its address for as long as the name has it. The servers of a block have the
// same names on every node. If there are more addresses than size, backups are left out first,
// current servers stay with their sticky clients, and a starting node takes the lowest addresses.
// localhost becomes ::1 if the server listens only there, unless skein itself listens on that
// address and port.
//
// A name is resolved when a configuration takes effect, and again when its TTL expires, which
// counts as 1 to 30 s. The options and search domains of resolv.conf apply, also with a resolver
// block, and a final dot disables the search. An unknown name affects only its server. The commands
// that warn of one give up if DNS is silent for 3 s.
//
//   - When a server fails, its name is looked up at once, then every second for a minute, and then
//     every 5 s while it fails. Until the TTL expires, only an answer with a new address counts.
//   - A name for which Docker's resolver answers itself is looked up every 5 s. Its address is
//     [Follower.Unconfirmed] while an answer lacks it, or while none comes after its server failed.
//   - A silent name server is followed by the next after the timeout of resolv.conf, 5 s by
//     default, or after 2 s for those of a resolver block.
//   - While all name servers fail, the last addresses stay. The time of hold counts anew after a
//     restart.
//   - If the name is gone or has no address, or one of eight or more addresses is missing, those
//     servers are removed after three such responses, which takes about 3 s.
package resolve
