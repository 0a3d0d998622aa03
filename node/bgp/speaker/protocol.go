package speaker

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// Agent and speaker send each other lines of JSON. A speaker outlives upgrades of its agent, so
// fields may be added, and none may change its meaning.

// request is a message of the agent. An empty one is a sign of life.
type request struct {
	Config *Config `json:",omitempty"` // It replaces the former one, and the agent that sent that.
	Yield  bool    `json:",omitempty"` // A successor is about to connect.
}

// Config is all that a speaker does.
type Config struct {
	Peers  []Peer
	Table  int // of the kernel, for the routes; 0: none
	Routes []Route
}

// Peer is a router.
type Peer struct {
	Name        string
	Communities []config.Community
	Session     Session
}

// Session has the settings that cannot change without a new connection.
type Session struct {
	Address       netip.AddrPort
	Source        netip.Addr // zero: the kernel chooses
	RouterID      netip.Addr
	ASN, LocalASN uint32
	Password      string
	HoldTime      time.Duration
	BFD           time.Duration // the interval; 0: no BFD
}

// Route is a host route to this node.
type Route struct {
	Address netip.Addr
	MED     uint32
	Leaving bool // It has the community GRACEFUL_SHUTDOWN (RFC 8326).
}

// Status is a message of the speaker.
type Status struct {
	Peers      []PeerStatus
	Table      int
	TableError string
	Configured []Peer // Those of the last Config.

	sessions []*session // of Peers, in the speaker's process
}

// PeerStatus is the state of a session.
type PeerStatus struct {
	Name        string
	Address     netip.AddrPort
	ASN         uint32
	Established bool
	Since       time.Time // when Established last changed
	Routes      int       // that are announced
	Drops       uint64    // how often an established session has ended
	BFD         string    // "up" or "down"; "" without BFD

	Silent bool // The router has sent nothing for half of the hold time.
	Cut    bool // The path has failed: there is no carrier, or BFD or the hold time has ended the session.

	Error        string // why the last attempt or session has ended
	Notification string // the last NOTIFICATION that the router has sent

	// Mismatch is why either side has refused the other's OPEN since the last session. It outlasts
	// Error, because some routers close the next connections without a reason.
	Mismatch string
}
