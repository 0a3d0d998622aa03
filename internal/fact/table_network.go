package fact

import "time"

// The facts about addresses.
var (
	AddressNotPlaced = declare(Addresses, Kind{
		Code: "address_not_placed", Severity: Critical, Impact: Outage, About: VIP,
		Delay:   5 * time.Second, // A new VIP waits until a node has loaded its frontends.
		Meaning: "no node is eligible for the VIP",
		Remedy:  "`skein vip explain VIP`",
	})
	AddressNotHeld = declare(Addresses, Kind{
		Code: "address_not_held", Severity: Critical, Impact: Outage, About: VIP,
		Meaning: "NODE has not brought up the VIP",
		Remedy:  "`skein vip explain VIP`",
	})
	AddressHolderUnknown = declare(Addresses, Kind{
		Code: "address_holder_unknown", Severity: Critical, Impact: Outage, About: VIP,
		Meaning: "NODE is not responding, so the state of the VIP is unknown",
		Remedy:  "`skein vip explain VIP`",
	})
	MoveTakenBack = declare(Addresses, Kind{
		Code: "move_taken_back", Severity: Critical, Impact: NoReserve, About: VIP,
		Meaning: "clients did not follow the VIP to NODE, so it was [taken back](../handbook/failover.md#test-a-failover). A failover there may not work",
		Remedy:  "check its firewall, the switches and the routers; then `skein vip rehearse VIP`",
	})
	MoveNotFollowed = declare(Addresses, Kind{
		Code: "move_not_followed", Severity: Critical, Impact: ClientsSuffer, About: VIP,
		Meaning: "clients are not served since the VIP moved to NODE. The previous node is drained or unhealthy",
		Remedy:  "check its firewall, the switches and the routers; then `skein vip rehearse VIP`",
	})
	AddressHeldTwice = declare(Addresses, Kind{
		Code: "address_held_twice", Severity: Critical, Impact: Outage, About: VIP,
		Meaning: "split brain: the VIP is active on more than one node, at the same epoch",
		Remedy:  "`skein vip explain VIP`, and report this bug",
	})
	AddressIsSource = declare(Addresses, Kind{
		Code: "address_is_source", Severity: Warning, Impact: Advice,
		Meaning: "this host opens its connections from a VIP, because its own address was added later, as by a slow DHCP server. They break when the VIP moves",
		Remedy:  "`skein vip move VIP` at a quiet time; the VIP may then come back",
	})
	AddressStray = declare(Addresses, Kind{
		Code: "address_stray", Severity: Critical, Impact: NoReserve,
		Meaning: "ADDRESS of the VIP is on an interface of this host, which is not its active node. skein blocks replies for it",
		Remedy:  "remove it, and whatever added it",
	})
	AddressConflict = declare(Addresses, Kind{
		Code: "address_conflict", Severity: Critical, Impact: ClientsSuffer,
		Meaning: "address conflict: a host outside the cluster uses a VIP",
		Remedy:  "find that machine; the alarm has its MAC",
	})
	HandoverUnavailable = declare(Addresses, Kind{
		Code: "handover_unavailable", Severity: Warning, Impact: Advice,
		Meaning: "established connections do not survive when an address moves here. The kernel lacks nftables, or refused the rules",
		Remedy:  "load `nf_tables`; [why](../handbook/failover.md#switchover)",
	})
	HandoverBlocked = declare(Addresses, Kind{
		Code: "handover_blocked", Severity: Warning, Impact: Advice,
		Meaning: "connections were reset after a move, because the network drops forwarded packets. It ends after a day, or when they arrive in a later move",
		Remedy:  "turn off [port security](../handbook/pauses.md#port-security), or set `failover_after`",
	})
	SpreadUnavailable = declare(Addresses, Kind{
		Code: "spread_unavailable", Severity: Warning, Impact: NoReserve,
		Meaning: "this node takes no part in spread. The kernel is too old, or the agent may not load eBPF programs",
		Remedy:  "see [what spread needs](../guides/spread.md#requirements)",
	})
	HandshakesFail = declare(Addresses, Kind{
		Code: "handshakes_fail", Severity: Critical, Impact: NoReserve, About: VIP,
		Meaning: "this node gives up its share of VIP, because it [completes no handshakes](../guides/spread.md#a-node-that-clients-cannot-use)",
		Remedy:  "check its firewall and its routes to the clients",
	})
	SpreadPathBroken = declare(Addresses, Kind{
		Code: "spread_path_broken", Severity: Warning, Impact: NoReserve,
		Meaning: "the test packets of NODE do not arrive here. The network drops foreign source addresses, or the MTUs differ. One of the two nodes takes no new connections",
		Remedy:  "see [what spread needs](../guides/spread.md#requirements)",
	})
	ProviderNotConfirmed = declare(Addresses, Kind{
		Code: "provider_not_confirmed", Severity: Critical, Impact: ClientsSuffer, About: VIP,
		Delay:   15 * time.Second, // Every move raises it until the provider has followed.
		Meaning: "the [provider](../guides/providers.md) does not confirm that ADDRESS is on this node. It is an event after 15 s",
		Remedy:  "read the provider's response in the alarm",
	})
	ProviderUnusable = declare(Addresses, Kind{
		Code: "provider_unusable", Severity: Critical, Impact: NoReserve, About: VIP,
		Meaning: "this node could not take ADDRESS. The provider refuses its credentials, or does not respond",
		Remedy:  "correct the token or the script",
	})
	RoutesNotSet = declare(Addresses, Kind{
		Code: "routes_not_set", Severity: Critical, Impact: ClientsSuffer,
		Meaning: "the kernel refuses an `ip_route` of a VIP. skein keeps trying",
		Remedy:  "fix the route, or the host's network",
	})
	PreferUnknown = declare(Addresses, Kind{
		Code: "prefer_unknown", Severity: Warning, Impact: Advice, About: VIP,
		Meaning: "an entry of the VIP's `prefer` is neither the name nor an address of a node",
		Remedy:  "correct the entry, or start that node",
	})
	VRRPNotActive = declare(Addresses, Kind{
		Code: "vrrp_not_active", Severity: Warning, Impact: Advice, About: VIP,
		Meaning: "the VIP is not on this node's link, because another router of the VRRP group is active",
		Remedy:  "the address comes when that router stops",
	})
	VRRPAddressesDiffer = declare(Addresses, Kind{
		Code: "vrrp_addresses_differ", Severity: Critical, Impact: ClientsSuffer, About: VIP,
		Meaning: "another router of its VRRP group has other addresses. That router keeps the address",
		Remedy:  "configure the same addresses on both",
	})
	VRRPAuthFailed = declare(Addresses, Kind{
		Code: "vrrp_auth_failed", Severity: Critical, Impact: ClientsSuffer, About: VIP,
		Meaning: "VRRP authentication fails",
		Remedy:  "write the same `password` or `auth_hmac` on both",
	})
	VRRPBadTTL = declare(Addresses, Kind{
		Code: "vrrp_bad_ttl", Severity: Warning, Impact: Advice, About: VIP,
		Meaning: "a router of its VRRP group is ignored, because its advertisements arrive with a TTL other than 255. Both may hold the address",
		Remedy:  "delete `unicast_ttl` from keepalived's configuration",
	})
)

// The facts about BGP.
var (
	BGPChangeFailed = declare(BGP, Kind{
		Code: "bgp_change_failed", Severity: Critical, Impact: NoReserve,
		Meaning: "the BGP session has not returned with the new settings",
		Remedy:  "[correct them, or the router](../guides/bgp.md#changing-a-session)",
	})
	BFDDown = declare(BGP, Kind{
		Code: "bfd_down", Severity: Warning, Impact: NoReserve,
		Meaning: "BFD with PEER is not up",
		Remedy:  "switch BFD on at the router, and open its port",
	})
	BGPSpeakerDown = declare(BGP, Kind{
		Code: "bgp_speaker_down", Severity: Critical, Impact: ClientsSuffer, WhileServing: true,
		Meaning: "the BGP speaker does not run. The agent starts another",
		Remedy:  "read the agent's log",
	})
	BGPTableFailed = declare(BGP, Kind{
		Code: "bgp_table_failed", Severity: Critical, Impact: ClientsSuffer, WhileServing: true,
		Meaning: "the kernel refuses the routes for a [routing daemon](../guides/bgp.md#hosts-that-run-bird-or-frr)",
		Remedy:  "give the agent CAP_NET_ADMIN",
	})
)

// The facts about guards and heartbeats.
var (
	GuardDown = declare(Guards, Kind{
		Code: "guard_down", Severity: Critical, Impact: NoReserve,
		HiddenBy: []*Kind{LogEmpty}, // Without a log, the guard has no members.
		Meaning:  "the guard is not running, so this node cannot hold a VIP",
		Remedy:   "`systemctl status skein-guard` on that host",
	})
	ARPGateMissing = declare(Guards, Kind{
		Code: "arp_gate_missing", Severity: Warning, Impact: Advice,
		Meaning: "the ARP gate does not work, because the kernel has no nftables",
		Remedy:  "load `nf_tables`; [why](../handbook/failover.md#split-brain)",
	})
	GuardOperationFailed = declare(Guards, Kind{
		Code: "guard_operation_failed", Severity: Warning, Impact: Advice,
		Meaning: "the guard cannot set a sysctl, open the ARP gate or announce a VIP",
		Remedy:  "set the sysctl on the host, or let the firewall pass loopback traffic and ARP",
	})
	VIPChangeNotApplied = declare(Guards, Kind{
		Code: "vip_change_not_applied", Severity: Warning, Impact: NoReserve, About: VIP,
		Meaning: "this node cannot set the VIP up as configured, and [keeps serving it](config-vip.md#changing-a-vip) in another form",
		Remedy:  "correct the VIP or the host before the next restart",
	})
	GuardRefusedSettings = declare(Guards, Kind{
		Code: "guard_refused_settings", Severity: Warning, Impact: NoReserve,
		Meaning: "the guard refused new settings. It [keeps the previous ones](limits.md#a-stored-configuration-above-a-limit)",
		Remedy:  "apply a smaller configuration, read its log, or [restart it](../handbook/upgrade.md#3-restart-the-guards) if it is older than its agent",
	})
	GuardIgnoresSetting = declare(Guards, Kind{
		Code: "guard_ignores_setting", Severity: Warning, Impact: Advice,
		Meaning: "the guard is older than its agent and does not know SETTING",
		Remedy:  "[restart the guard](../handbook/upgrade.md#3-restart-the-guards)",
	})
	GuardOutdated = declare(Guards, Kind{
		Code: "guard_outdated", Severity: Warning, Impact: Advice,
		Meaning: "the guard runs an older release than its agent, so failovers lack the newer fixes",
		Remedy:  "run `skein cluster upgrade`, or [restart the guard](../handbook/upgrade.md#3-restart-the-guards)",
	})
	HeartbeatsNotSent = declare(Guards, Kind{
		Code: "heartbeats_not_sent", Severity: Warning, Impact: Advice,
		Meaning: "heartbeats cannot be sent from ADDRESS",
		Remedy:  "fix `advertise` or `heartbeat` in `node.hcl`, or the firewall",
	})
	HeartbeatsUnreadable = declare(Guards, Kind{
		Code: "heartbeats_unreadable", Severity: Warning, Impact: NoReserve,
		Meaning: "heartbeats of NODE cannot be read, because the guards' versions are too far apart",
		Remedy:  "upgrade and restart the older guard",
	})
	HeartbeatLinkDown = declare(Guards, Kind{
		Code: "heartbeat_link_down", Severity: Warning, Impact: Advice,
		Meaning: "heartbeats of NODE do not arrive over link N. Another link works",
		Remedy:  "fix the network of that link",
	})
	HeavyPacketLoss = declare(Guards, Kind{
		Code: "heavy_packet_loss", Severity: Critical, Impact: NoReserve,
		Meaning: "a pair loses 10 % or more of its heartbeats on the network of a VIP. Either host may be the cause",
		Remedy:  "check both links",
	})
	HeartbeatLoss = declare(Guards, Kind{
		Code: "heartbeat_loss", Severity: Warning, Impact: Advice,
		HiddenBy: []*Kind{PacketLoss}, Mutual: true,
		Meaning: "2 % or more of NODE's heartbeats are lost on link N, and no single node is the cause",
		Remedy:  "check the network between the two",
	})
	PeerUnreachable = declare(Guards, Kind{
		Code: "peer_unreachable", Severity: Warning, Impact: NoReserve,
		HiddenBy: OutOfLog, Mutual: true,
		Meaning: "heartbeats of NODE arrive, but TCP connections to it have failed. The cluster works until a third node fails",
		Remedy:  "open 7940/tcp both ways",
	})
	ClusterPortClosed = declare(Guards, Kind{
		Code: "cluster_port_closed", Severity: Warning, Impact: NoReserve,
		Meaning: "the other nodes cannot open new connections to this one. Established ones may work until a restart",
		Remedy:  "open 7940/tcp, 7940/udp and 7941/udp for them",
	})
	AdvertiseAddressMissing = declare(Guards, Kind{
		Code: "advertise_address_missing", Severity: Warning, Impact: NoReserve,
		Meaning: "other nodes cannot reach this one, because the host lacks the address in `advertise`",
		Remedy:  "add the address, or fix `node.hcl`",
	})
)
