package fact

import "time"

// The facts about the members and their majority.
var (
	NoQuorum = declare(Cluster, Kind{
		Code: "no_quorum", Severity: Critical, Impact: NoReserve,
		Meaning: "no quorum: the configuration is read-only",
		Remedy:  "start the missing nodes, or [take over](../handbook/backup.md#loss-of-quorum)",
	})
	NoLeader = declare(Cluster, Kind{
		Code: "no_leader", Severity: Critical, Impact: NoReserve,
		Meaning: "no leader: an election is under way, or fails",
		Remedy:  "wait a second; then check the logs and 7940/tcp",
	})
	LeaderNotReachable = declare(Cluster, Kind{
		Code: "leader_not_reachable", Severity: Critical, Impact: NoReserve, About: Node,
		Delay:   5 * time.Second, // An upgrade raises it for a moment.
		Meaning: "NODE does not receive changes from the leader. The other nodes work",
		Remedy:  "open its 7940/tcp; meanwhile use another node",
	})
	NodeAPIUnreachable = declare(Cluster, Kind{
		Code: "node_api_unreachable", Severity: Critical, Impact: NoReserve, About: Node,
		Delay:   5 * time.Second, // An upgrade raises it for a moment.
		Meaning: "NODE: API cannot be reached. Its heartbeats arrive",
		Remedy:  "open 7940/tcp there; then read its agent's log",
	})
	SingleNode = declare(Cluster, Kind{
		Code: "single_node", Severity: Warning, Impact: NoReserve, Intended: true,
		Meaning: "no redundancy: the cluster has only one node. One node without a VIP is OK",
		Remedy:  "join a second",
	})
	TwoNodes = declare(Cluster, Kind{
		Code: "two_nodes", Severity: Warning, Impact: NoReserve, Intended: true,
		Meaning: "two nodes have no failover, because they stop without quorum",
		Remedy:  "join a third, or [let them serve](../handbook/quorum.md)",
	})
	SingleBalancer = declare(Cluster, Kind{
		Code: "single_balancer", Severity: Warning, Impact: NoReserve, Intended: true,
		Meaning: "the other nodes are witnesses",
		Remedy:  "join a second balancer",
	})
	PairVoterDown = declare(Cluster, Kind{
		Code: "pair_voter_down", Severity: Critical, Impact: NoReserve,
		Meaning: "of two hosts, the leader is down or has lost its log, and the other does not take over automatically. Nothing can be changed",
		Remedy:  "start it, or [take over](../handbook/quorum.md#changes-while-a-host-is-down)",
	})
	TiebreakUnreachable = declare(Cluster, Kind{
		Code: "tiebreak_unreachable", Severity: Critical, Impact: NoReserve, About: Node,
		Meaning: "NODE, one of two, cannot reach the tie-breaker. It takes no address if the other node fails",
		Remedy:  "fix its network, or [name other hosts](configuration.md#tiebreak)",
	})
	ChangesLost = declare(Cluster, Kind{
		Code: "changes_lost", Severity: Warning, Impact: NoReserve,
		Meaning: "this node had changes that the cluster lacks since a [takeover](../handbook/backup.md#loss-of-quorum)",
		Remedy:  "repeat those that you want, then delete the named directory",
	})
	UndoneWithoutLeader = declare(Cluster, Kind{
		Code: "undone_without_leader", Severity: Warning, Impact: NoReserve,
		Meaning: "this node has no leader, and has rolled back a change that was not confirmed",
		Remedy:  "start the missing nodes, or take over",
	})
	ClockOff = declare(Cluster, Kind{
		Code: "clock_off", Severity: Warning, Impact: Advice, About: Node,
		Meaning: "the clock of NODE is ahead, or behind, by more than 5 s. Only the times in logs suffer",
		Remedy:  "fix NTP there",
	})
	ClocksApart = declare(Cluster, Kind{
		Code: "clocks_apart", Severity: Warning, Impact: Advice,
		Meaning: "the clocks of NODE and NODE are apart. Too few nodes respond to find the wrong one",
		Remedy:  "fix NTP on both",
	})
	NodeRenamed = declare(Cluster, Kind{
		Code: "node_renamed", Severity: Warning, Impact: Advice,
		Meaning: "`name` in `node.hcl` was changed after the node had joined, and has no effect",
		Remedy:  "restore the previous name",
	})
	NodeCloned = declare(Cluster, Kind{
		Code: "node_cloned", Severity: Critical, Impact: NoReserve,
		Meaning: "two hosts run as NODE, with one identity. The clone refuses to run",
		Remedy:  "[give it its own identity](../guides/join-by-token.md#move-clone-or-rename-hosts)",
	})
	NodeSuperseded = declare(Cluster, Kind{
		Code: "node_superseded", Severity: Critical, Impact: NoReserve,
		Part:    "data",
		Meaning: "the cluster was recovered without this node, as NODE reports",
		Remedy:  "[join it again](../guides/join-by-token.md#3-join-the-new-host)",
	})
)

// The facts that lower the verdict, and are no alarms.
var (
	TooFewVoters = declare(Reasons, Kind{
		Code: "too_few_voters", Impact: NoReserve,
		Meaning: "only N of M nodes vote, because some have just joined",
		Remedy:  "wait some seconds, then fix what the text names",
	})
	NoFailover = declare(Reasons, Kind{
		Code: "no_failover", Impact: NoReserve, About: VIP,
		Meaning: "if NODE fails, no other node can take over its VIPs",
		Remedy:  "`skein vip explain VIP`",
	})
	AddressMoving = declare(Reasons, Kind{
		Code: "address_moving", Impact: NoReserve, About: VIP,
		Meaning: "the VIP moves from NODE to NODE",
		Remedy:  "wait",
	})
	ServerDown = declare(Reasons, Kind{
		Code: "server_down", Impact: NoReserve, About: Server,
		Meaning: "a server is down, for all nodes or for some",
		Remedy:  "`skein server list`",
	})
	ServerEjected = declare(Reasons, Kind{
		Code: "server_ejected", Impact: NoReserve, About: Server,
		Meaning: "a server is ejected after failed requests",
		Remedy:  "`skein server list`",
	})
	ServerFailing = declare(Reasons, Kind{
		Code: "server_failing", Impact: ClientsSuffer, About: Server,
		Meaning: "the server at which the clients of `clients_fail` fail",
		Remedy:  "`skein incident show`",
	})
	CircuitOpen = declare(Reasons, Kind{
		Code: "circuit_open", Impact: ClientsSuffer, About: Backend,
		Meaning: "a backend's circuit breaker refuses requests",
		Remedy:  "fix its servers",
	})
	BackendPanic = declare(Reasons, Kind{
		Code: "backend_panic", Impact: ClientsSuffer, About: Backend,
		Meaning: "too few servers are healthy, so requests go to all",
		Remedy:  "fix its servers",
	})
	CertificateAwaited = declare(Reasons, Kind{
		Code: "certificate_awaited", Impact: ClientsSuffer, About: Certificate, Intended: true,
		Meaning: "a certificate is being ordered",
		Remedy:  "wait",
	})
	CertificateEndsSoon = declare(Reasons, Kind{
		Code: "certificate_ends_soon", Impact: NoReserve, About: Certificate,
		Meaning: "the alarm about a certificate's expiry has become urgent",
		Remedy:  "see that alarm",
	})
)
