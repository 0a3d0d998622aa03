// Package arrival watches whether clients arrive at the node that has an address, and takes back a
// planned move that they do not follow.
//
// The former holder judges the move, because only it knows how many clients came before. The one
// rule: a move is blamed only if the clients come back when the address does.
//
// # Taking a move back
//
// A switchover is watched for a second or two. The VIP returns if the new node serves fewer than a
// third as many clients as before, or if clearly more of them fail. If the clients then come back,
// the node raises move_taken_back, and failback does not repeat the move. The alarm ends after ten
// minutes, or once the other node has served clients. If the clients do not come back, the move was
// not the cause, and it is made again.
//
// The watch needs steady traffic before the move: ten requests or connections in five seconds, and
// at least one in every second. It ignores frontends that also listen on another VIP or group of
// VIPs, and does not apply to a VIP with spread. A drained or unhealthy node takes no VIP back, and
// only raises an alarm.
package arrival
