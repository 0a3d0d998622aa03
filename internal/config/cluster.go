package config

import (
	"net/netip"
	"time"
)

// WithoutMajority is what a balancer does that has no majority.
type WithoutMajority string

const (
	Serve WithoutMajority = "serve" // It takes the addresses that no other node claims.
	Stop  WithoutMajority = "stop"  // It holds no address.
)

// Pairing is what two balancers without a third voter do when they lose sight of one another.
// It comes before WithoutMajority.
type Pairing struct {
	Mode     PairMode
	Tiebreak []netip.Addr // what PairTiebreak asks; empty: the host's default gateway
	Pos      Pos
}

// PairMode is a way for two nodes to do without a majority.
type PairMode uint8

const (
	PairTiebreak PairMode = iota + 1
	PairAvailable
)

func (m PairMode) String() string {
	switch m {
	case PairTiebreak:
		return "tiebreak"
	case PairAvailable:
		return "available"
	}
	return "unknown"
}

// ChangeSettings is how the cluster checks changes against its traffic.
type ChangeSettings struct {
	NoSample bool // The nodes keep no sample of their traffic.
	Strict   bool // A change that harms sampled requests needs a confirmation, whoever sends it.

	Watch time.Duration // Every change is watched for this time; 0: Only those that ask for it are.
}

const defaultConnectionGrace, MaxConnectionGrace = 3 * time.Second, 30 * time.Second

// Grace returns for how long after a failover the connections of a silent node wait for its return.
func (c *Config) Grace() time.Duration {
	if c.ConnectionGrace == nil {
		return defaultConnectionGrace
	}
	return *c.ConnectionGrace
}

// GraceOf returns the grace period of a VIP. It is zero if routers or a provider decide where the
// packets go, because they may send them to a host that cannot forward them.
func (c *Config) GraceOf(v *VIP) time.Duration {
	if v.Routed() || v.Provider != nil || v.VRRP != nil {
		return 0
	}
	return c.Grace()
}
