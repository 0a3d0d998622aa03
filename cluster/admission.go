package cluster

import (
	"errors"
	"time"
)

// A certificate of the cluster's CA proves little, because every disk that has left the cluster has
// the CA's key. So a node admits only the keys that its state has for the members.
//
// A node that was away does not know who has joined since, nor the keys of a rotation. Until it has
// a leader whose key it knows, the CA's word is enough for what brings it the log.

// errStranger is no alert of TLS: a node that gets one concludes that it was removed.
var errStranger = errors.New("the certificate is not that of a present member")

// admits reports whether a verified peer may speak a protocol; dialed means that this node calls.
func (c *Cluster) admits(p peer, alpn string, dialed bool) bool {
	v := c.view()
	if c.member(p) {
		return true
	}
	if _, member := v.Node(c.name); !member && !v.Refused(c.identity.Load().fingerprint) {
		return true // It has just joined, and has not read the list of members yet.
	}
	if alpn == alpnComparedRaft && dialed && len(c.voters()) == 1 {
		return true // The only voter leads even if it has missed a rotation; see handshake.stranger.
	}
	return (alpn == alpnComparedRaft || alpn == ALPNForward && dialed) && !c.knowsLeaderKey()
}

func (c *Cluster) member(p peer) bool {
	n, ok := c.view().Node(p.name)
	return ok && n.HasKey(p.fingerprint)
}

// knowsLeaderKey reports whether this node leads, or is connected to a leader whose key it has in
// its state. Then the log reaches it without trust in a stranger.
func (c *Cluster) knowsLeaderKey() bool {
	if c.reunion.defeated() {
		return false
	}
	l := c.leadership.Get()
	if l.Self {
		return l.Barrier
	}
	return l.Leader != "" && c.mux.connected(func(p peer) bool { return p.name == l.Leader && c.member(p) })
}

// dropStrangers closes the connections that have been without right for dropAfter: those of removed
// nodes, of replaced keys, and those that were made with a former key of this node.
func (c *Cluster) dropStrangers(now time.Time) {
	informed := c.knowsLeaderKey()
	_, joined := c.view().Node(c.name)
	own := c.identity.Load().fingerprint
	c.mux.drop(now, func(conn *trackedConn) bool {
		return c.refused(conn.peer.fingerprint) || conn.own != own || joined && informed && !c.member(conn.peer)
	})
}
