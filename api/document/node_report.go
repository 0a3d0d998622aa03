package document

import (
	"time"

	"github.com/skeinlb/skein/internal/fact"
)

// NodeReport is what one node observes of itself and around itself, and the document at /v1/node.
// It is made of facts only: what they mean for the cluster is decided by Summarize, on the node
// that was asked.
type NodeReport struct {
	Name      string    `json:"name"`
	Version   string    `json:"version"`
	Role      string    `json:"role"` // "balancer" or "witness"
	At        time.Time `json:"at"`
	StartedAt time.Time `json:"started_at"`
	PID       int       `json:"pid"` // of the agent
	Program   Program   `json:"program"`
	Level     int       `json:"level,omitempty"`      // the newest level of commands that the version applies; 0: it knows of none
	Outdated  string    `json:"outdated,omitempty"`   // why the version can't apply the log any more
	RemovedBy string    `json:"removed_by,omitempty"` // a node that refuses this one as a member
	Page      string    `json:"page,omitempty"`       // URL at which people see the cluster; "": it has no admin port

	// FormerAgent means that an agent from before an upgrade still serves connections.
	FormerAgent  bool          `json:"former_agent,omitempty"`
	FormerAgents []FormerAgent `json:"former_agents,omitempty"` // those agents, the oldest first
	// KeepsSessions means that the agent accepts keep_sessions in a request for an upgrade.
	KeepsSessions bool `json:"keeps_sessions,omitempty"`

	MembersListed  bool `json:"members_listed,omitempty"`   // Its node.hcl has members.
	ServesAsRoot   bool `json:"serves_as_root,omitempty"`   // Its service has not switched to another user.
	CPUWaitPercent int  `json:"cpu_wait_percent,omitempty"` // the share of the last seconds in which it waited for a CPU

	Revision  RevisionReport    `json:"revision"`
	Raft      RaftReport        `json:"raft"`
	State     *StateReport      `json:"state,omitempty"` // nil: there is none yet, or the version knows of none
	Disk      DiskReport        `json:"disk"`
	Guard     GuardReport       `json:"guard"`
	VIPs      []HeldVIP         `json:"vips"`
	Parked    []ParkedVIP       `json:"parked,omitempty"`
	Resets    []ConnectionReset `json:"resets,omitempty"` // of the last minute
	Shares    []Share           `json:"shares,omitempty"`
	Served    []Served          `json:"served,omitempty"`
	Short     []string          `json:"short,omitempty"`      // VIPs behind which it sees fewer healthy servers than their minimum_servers
	HostUnfit []string          `json:"host_unfit,omitempty"` // why its host's own checks and links say that it should hold no address
	Penalty   int               `json:"penalty,omitempty"`    // the sum of the weights of those checks, if all of them have one
	Defects   []Defect          `json:"defects,omitempty"`    // for which other nodes take precedence, the worst first
	Flapping  []string          `json:"flapping,omitempty"`   // nodes that were lost too often of late, by its count
	Returns   []Return          `json:"returns,omitempty"`    // VIPs that it will move back, as the leader
	Peers     []PeerReport      `json:"peers"`
	BGP       *BGPReport        `json:"bgp,omitempty"` // nil: it announces nothing by BGP
	Servers   []ServerReport    `json:"servers"`
	Sources   []SourceReport    `json:"sources,omitempty"`
	Backends  []BackendReport   `json:"backends"`
	Frontends []FrontendReport  `json:"frontends"`
	Blocked   []BlockedListener `json:"blocked,omitempty"`
	Absent    []AbsentListener  `json:"absent,omitempty"`
	Log       *LogReport        `json:"log,omitempty"` // nil: the version knows of none
	Tables    []TableReport     `json:"tables"`
	Alarms    []Alarm           `json:"alarms"` // disk, refused revision and guard among them: the node knows best what to do

	// Standings has, by node, all that this node holds against it. The leader places addresses by
	// its own. A node that it has never heard is absent.
	Standings map[string][]Defect `json:"standings,omitempty"`

	// SickHosts may include peers that this node knows only from their broadcasts.
	SickHosts []SickHost `json:"sick_hosts,omitempty"`

	Files []FileReport `json:"files,omitempty"` // that its node.hcl names

	// Forwarded is the number of connections in the kernel's table, with the copies from other
	// nodes.
	Forwarded int `json:"forwarded,omitempty"`

	Provided []ProviderReport `json:"provided,omitempty"` // the addresses that it holds and a provider moves

	// Chosen has, for each backend with balance = "single", the server that this node uses; "":
	// none.
	Chosen map[string]string `json:"chosen,omitempty"`

	Failing []FailingSite `json:"failing,omitempty"`
	Absence *Gap          `json:"absence,omitempty"` // the time before this agent's start in which none ran
}

// LogReport is how an agent's own log fares, not the access log.
//
// It reports dropped lines and write errors.
type LogReport struct {
	Dropped uint64 `json:"dropped"`           // lines, since the agent began
	Problem string `json:"problem,omitempty"` // why it is not written now
}

// RevisionReport compares the configuration that a node's engine runs with the newest one that its
// log holds.
type RevisionReport struct {
	Committed uint64 `json:"committed"`       // 0: none yet
	Running   uint64 `json:"running"`         // 0: none yet
	Error     string `json:"error,omitempty"` // why Running < Committed, once the engine has refused it
	Lacks     string `json:"lacks,omitempty"` // files of Running that could not be read; the next revision reads them again

	// ProviderError is why the node cannot run the script of a VIP's provider.
	ProviderError string `json:"provider_error,omitempty"`
}

// RaftReport is a node's place in the replicated log.
type RaftReport struct {
	State         string    `json:"state"`  // "leader", "follower", "candidate", "stopped"
	Leader        string    `json:"leader"` // "": none known
	Quorum        bool      `json:"quorum"` // a leader is known and was heard of within its lease
	Term          uint64    `json:"term"`
	Voter         bool      `json:"voter"`
	Voters        []string  `json:"voters"`
	NonVoters     []string  `json:"non_voters,omitempty"`
	Waiting       []Waiting `json:"waiting,omitempty"` // who is to vote and does not yet, as the leader knows
	LastIndex     uint64    `json:"last_index"`
	CommitIndex   uint64    `json:"commit_index"`
	AppliedIndex  uint64    `json:"applied_index"`
	SnapshotIndex uint64    `json:"snapshot_index"`
	LastContactMs int64     `json:"last_contact_ms"` // since the leader was last heard; 0 on the leader
}

// Waiting is a node that is to vote and does not yet.
//
// It is a Raft non-voter that the leader has not promoted yet.
type Waiting struct {
	Node  string `json:"node"`
	ForMs int64  `json:"for_ms"`
	Why   string `json:"why"`
}

// StateReport is a checksum of a node's copy of what the cluster has agreed on, sticky tables
// apart, and for which part of the log it is that. Copies of one index with different sums have
// gone apart.
type StateReport struct {
	From uint64 `json:"from"` // the index of the command that made it
	To   uint64 `json:"to"`   // of the newest that was applied
	Sum  uint32 `json:"sum"`
}

// At reports whether it is the state at that index.
func (s *StateReport) At(index uint64) bool { return s.From <= index && index <= s.To }

// DiskReport is the state of the disk that holds the log. A disk that failed once is never trusted
// again until a restart.
type DiskReport struct {
	OK      bool    `json:"ok"`
	Error   string  `json:"error,omitempty"`
	Hangs   bool    `json:"hangs,omitempty"` // a write to the log waits far longer than usual
	FsyncMs float64 `json:"fsync_ms"`        // of recent writes, the slowest
}

// GuardReport is the state of the guard process of a node.
type GuardReport struct {
	Running    bool    `json:"running"`
	Version    string  `json:"version,omitempty"`        // of its program, which an upgrade of the agent alone leaves as it is
	Profile    string  `json:"profile,omitempty"`        // heartbeat profile, "20ms x 3"
	ProfileWhy string  `json:"profile_reason,omitempty"` // why it is not the fastest one
	RealTime   bool    `json:"real_time"`
	Gate       string  `json:"gate,omitempty"` // what stops ARP answers in the last millisecond: "nftables" or "valid_lft"
	LatenessMs float64 `json:"lateness_ms"`
	Fit        bool    `json:"fit"`
	FitReason  string  `json:"fit_reason,omitempty"` // why it is not fit

	// Upgradable means that the guard can continue as the newer version of its agent without a restart.
	Upgradable bool `json:"upgradable,omitempty"`

	// Unneeded means that the node cannot run a guard, and needs none because no VIP is configured.
	Unneeded bool `json:"unneeded,omitempty"`

	WithoutMajority *PairReport `json:"without_majority,omitempty"` // absent: the node stops without a majority

	// Disputed names the VIPs with a new address that is not used, because another host answers for it.
	Disputed []string `json:"disputed,omitempty"`

	// NoBroadcasts names the running nodes whose broadcasts do not arrive on the network of a VIP.
	NoBroadcasts []string `json:"no_broadcasts,omitempty"`

	Pair    *PairReport       `json:"pair,omitempty"`    // of two nodes without a third voter
	Unable  []UnableVIP       `json:"unable,omitempty"`  // what it could not hold, however fit it is
	Dropped map[string]uint64 `json:"dropped,omitempty"` // heartbeats that were not taken, by reason
}

// UnableVIP is a virtual address that a node cannot hold.
type UnableVIP struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// HeldVIP is a virtual address that this node holds now.
type HeldVIP struct {
	Name        string    `json:"name"`
	Addresses   []string  `json:"addresses"`
	Interface   string    `json:"interface,omitempty"`
	Epoch       string    `json:"epoch"` // "generation.index"
	Since       time.Time `json:"since"`
	LeaseLeftMs int64     `json:"lease_left_ms"`
	VRRP        *VRRP     `json:"vrrp,omitempty"` // nil: it is in no group, and the addresses are on the link

	WithoutMajority bool `json:"without_majority,omitempty"` // it is held because no other node claims it
}

// VRRP is the standing of a VIP's holder in the VRRP group that the VIP is in. Only an active
// router has the addresses.
type VRRP struct {
	RouterID uint8  `json:"router_id"`
	State    string `json:"state"`            // "active", "backup", or "initialize": it takes no part
	Active   string `json:"active,omitempty"` // the address of the active router, when it is another one
	Why      string `json:"why,omitempty"`    // it takes no part
}

// Standby reports whether the holder has to wait for the addresses: another router of the group is
// active, or may be.
func (v *VRRP) Standby() bool { return v != nil && v.State != "active" }

// ParkedVIP is a virtual address that has moved away from this node, which still serves the
// connections it had.
type ParkedVIP struct {
	Name        string `json:"name"`
	Epoch       string `json:"epoch"` // at which it was held here
	Planned     bool   `json:"planned"`
	Connections *int   `json:"connections,omitempty"` // nil: it cannot count them
	ForMs       int64  `json:"for_ms"`
	LeftMs      int64  `json:"left_ms"` // at most; then what is left is reset

	Forwarding Forwarding `json:"forwarding,omitempty"` // It is empty until a client has sent something.

	Unexamined bool `json:"unexamined,omitempty"` // The node has not looked at its connections since the move.
	Gateway    bool `json:"gateway,omitempty"`    // It has left connections of a NAT gateway to the active node.
}

// Forwarding says whether the packets that the active node forwards reach a node that drains.
type Forwarding string

// The values of Forwarding.
const (
	ForwardingArrives Forwarding = "arrives"
	ForwardingLost    Forwarding = "lost"
)

// ConnectionReset is the end of a drain that still had connections.
type ConnectionReset struct {
	VIP         string `json:"vip"`
	Connections int    `json:"connections"`
	Why         string `json:"why"`
	AgoMs       int64  `json:"ago_ms"`
}

// Return is a VIP that goes back to a node that it prefers, unless something changes before.
//
// It is a pending failback.
type Return struct {
	VIP  string `json:"vip"`
	Node string `json:"node"`
	InMs int64  `json:"in_ms"`
}

// PeerReport is another node as this node's guard sees it.
type PeerReport struct {
	Name  string `json:"name"`
	Alive bool   `json:"alive"` // its guard is heard
	Fit   bool   `json:"fit"`   // its agent can serve

	Holds []string `json:"holds,omitempty"` // VIPs, as its guard said last

	Stopped bool `json:"stopped,omitempty"` // The last that its agent has said is that it stops.

	// It runs, but is heard only by its broadcasts on the network of a VIP.
	BroadcastsOnly bool `json:"broadcasts_only,omitempty"`

	AgeMs int64 `json:"age_ms"` // since it was heard; -1: it never was
	RTTUs int64 `json:"rtt_us"`

	LossPercent float64 `json:"loss_percent,omitempty"` // of its heartbeats in the last 30 s, on the worst link

	// Over the one port, tried every 5 s: on it depend elections and whatever is agreed on. Nil:
	// not tried yet, or one of the two has no vote.
	Reached    *bool  `json:"reached,omitempty"`
	ReachError string `json:"reach_error,omitempty"` // why not

	UnreachedMs int64 `json:"unreached_ms,omitempty"` // for how long it has not been reached although it is heard

	Connections int `json:"connections"` // that it has told of; they are woken when it dies

	Links []LinkReport `json:"links,omitempty"` // the ways for heartbeats, when there are several

	// It is silent, or was until a moment ago, for no longer than connection_grace.
	MayBePaused bool   `json:"may_be_paused,omitempty"`
	LastPause   *Pause `json:"last_pause,omitempty"` // null if it has not paused
}

// Pause is a time in which a node was silent or stalled, and after which it went on.
type Pause struct {
	Number   int   `json:"number"`    // counts the node's pauses since the reporting guard has started
	LengthMs int64 `json:"length_ms"` // how long it has lasted
	AgoMs    int64 `json:"ago_ms"`    // the time since its end
}

// LinkReport is one way for heartbeats to a node.
//
// A node has one for each of the peer's heartbeat addresses.
type LinkReport struct {
	Address string `json:"address"` // the other end
	Up      bool   `json:"up"`      // something came over it within a second
	AgeMs   int64  `json:"age_ms"`  // since then; -1: nothing ever did
	RTTUs   int64  `json:"rtt_us"`

	LossPercent float64 `json:"loss_percent,omitempty"` // of the heartbeats in the last 30 s
}

// ServerReport is a backend server as this node sees it. Checked is false where nothing probes it:
// Up is then an assumption.
type ServerReport struct {
	Backend   string    `json:"backend"`
	Server    string    `json:"server"`
	Checked   bool      `json:"checked"`
	Up        bool      `json:"up"`
	Since     time.Time `json:"since,omitzero"`
	Why       string    `json:"why,omitempty"`     // the last result in words
	Cause     string    `json:"cause,omitempty"`   // a code for Why: "no_address", "other_role", "other_data", "no_connection" or none
	Pending   bool      `json:"pending,omitempty"` // its check has no result yet
	LatencyMs float64   `json:"latency_ms"`
	Active    int64     `json:"active"` // connections now
	Queued    int64     `json:"queued"` // requests that wait for max_connections
	Requests  uint64    `json:"requests"`
	Failures  uint64    `json:"failures"`
	Pace      Pace      `json:"pace"`

	Errors    map[string]uint64 `json:"errors,omitempty"`   // Failures, by cause
	Responses StatusClasses     `json:"responses,omitzero"` // since this node started

	Address string `json:"address,omitempty"` // of one whose name this node has looked up
	Of      string `json:"of,omitempty"`      // the `servers` of the configuration that it is one of

	Weight   *int   `json:"weight,omitempty"`   // that its source gives it; nil: it has no source
	Draining string `json:"draining,omitempty"` // why its source gives it no new clients

	EjectedUntil time.Time `json:"ejected_until,omitzero"` // by traffic
	Lagging      bool      `json:"lagging,omitempty"`      // it gets fewer requests after errors or late responses
	Ejections    uint64    `json:"ejections"`              // since this node started
	RampPercent  int       `json:"ramp_percent,omitempty"` // of its weight, in a slow start; 0: there is none
	Agent        string    `json:"agent,omitempty"`        // what the server's agent says, and what is wrong with that

	// FailsClients says that so many of its clients fail that the verdict is not OK.
	FailsClients bool `json:"fails_clients,omitempty"`
}

// BackendReport is a backend as the engine of this node balances it, with what it counted since it
// started.
type BackendReport struct {
	Backend      string `json:"backend"`
	Usable       int    `json:"usable"`                 // servers that take new clients
	Healthy      *int   `json:"healthy,omitempty"`      // those of them that has_servers counts
	Panic        bool   `json:"panic"`                  // fewer than minimum_healthy are well, and health is ignored
	CircuitOpen  bool   `json:"circuit_open,omitempty"` // its circuit breaker refuses requests
	Waiting      int64  `json:"waiting"`
	Pace         Pace   `json:"pace"`
	Panicked     uint64 `json:"panicked"`     // clients that were balanced while health was ignored
	Queued       uint64 `json:"queued"`       // clients that waited for a place
	Redispatched uint64 `json:"redispatched"` // clients whose own server had no place, and that went to another
	Repeated     uint64 `json:"repeated"`     // requests that were sent a second time
	OverBudget   uint64 `json:"over_budget"`  // requests that were not, because the budget was spent
	Ejected      uint64 `json:"ejected"`      // servers, by traffic
}

// FrontendReport is what the engine of this node counted for a frontend since it started.
type FrontendReport struct {
	Name        string            `json:"name"`
	Mode        string            `json:"mode"`
	Listeners   []string          `json:"listeners"`
	Active      int64             `json:"active"` // connections now
	Connections uint64            `json:"connections"`
	Requests    uint64            `json:"requests"`
	BytesIn     uint64            `json:"bytes_in"`
	BytesOut    uint64            `json:"bytes_out"`
	Handshakes  uint64            `json:"handshakes,omitempty"` // of TLS
	Resumed     uint64            `json:"resumed,omitempty"`    // of those, with an earlier session
	Errors      map[string]uint64 `json:"errors,omitempty"`     // by kind
	Pace        Pace              `json:"pace"`

	// Forwarding is "nat" or "direct" while the kernel forwards, and "proxy" while it should and
	// cannot.
	Forwarding string `json:"forwarding,omitempty"`
}

// TableReport is a sticky table as this node holds it.
type TableReport struct {
	Backend string `json:"backend"`
	Entries uint64 `json:"entries"`
	Size    uint64 `json:"size"`
	Pending uint64 `json:"pending"` // learned, not yet committed
	Learned uint64 `json:"learned"`
	Dropped uint64 `json:"dropped"`
	Expired uint64 `json:"expired"`
	Hits    uint64 `json:"hits"`
	Misses  uint64 `json:"misses"`
}

// SourceReport is the source of a `servers` block, as one node sees it.
type SourceReport struct {
	Backend string    `json:"backend"`
	Servers string    `json:"servers"` // the name of the block
	Source  string    `json:"source"`
	Members int       `json:"members"`
	Error   string    `json:"error,omitempty"`    // why it fails; then the members are the last that it has listed
	Since   time.Time `json:"since,omitzero"`     // when it began to fail
	LeftOut string    `json:"left_out,omitempty"` // the numbers of its entries that are not used, with the reasons
}

// Facts returns the facts in a report, which may be nil.
func (r *NodeReport) Facts() fact.Set {
	if r == nil {
		return nil
	}
	var facts fact.Set
	for _, a := range r.Alarms {
		facts = append(facts, a.Fact())
	}
	return facts
}
