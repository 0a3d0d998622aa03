package vipstate

// Fault is what makes this host sick for a VIP, beside a node that reaches its servers.
// It is a guess about the host's sessions, which may all still work.
type Fault int

// Each value includes those before it.
const (
	NoFault       Fault = iota
	ServesWorse         // New clients would fare better on another node.
	RemoteSilent        // No server outside the balancers responds to this host, not even by a refusal.
	ServersSilent       // No server of the VIP does.
)
