package keepalived

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// harmless is the list of keywords that are dropped: without them, clients, servers and operators
// get the same. A keyword of global_defs may have one of processPrefixes before it.
var harmless = []struct{ words, why string }{
	{`state virtual_router_id unicast_src_ip unicast_peer mcast_src_ip mcast_dst_ip mcast_group4 mcast_group6
		preempt debug version native_ipv6 accept strict strict_mode check_unicast_src skip_check_adv_addr
		unicast_ttl unicast_fault_no_peer old_unicast_checksum lower_prio_no_advert higher_prio_send_advert
		log_unknown_vrids`, "the nodes of a cluster find each other by heartbeats"},
	{`garp_master_delay garp_master_repeat garp_master_refresh garp_master_refresh_repeat
		garp_lower_prio_delay garp_lower_prio_repeat garp_extra_if min_garp`, whyAnnounced},
	{`smtp_alert smtp_alert_vrrp smtp_alert_checker smtp_connect_timeout no_email_faults no_checker_emails`,
		"a `notify` block in node.hcl sets which events are mailed"},
	{`enable_script_security dynamic_interfaces reload_check_config include_check`, "skein always does this"},
	{`instance use_pid_dir child_wait_time tmp_config_directory config_save_dir process_name process_names
		priority rt_priority max_auto_priority min_auto_priority_delay no_swap cpu_affinity rlimit_rttime
		netlink_cmd_rcv_bufs netlink_cmd_rcv_bufs_force netlink_monitor_rcv_bufs netlink_monitor_rcv_bufs_force
		process_monitor_rcv_bufs process_monitor_rcv_bufs_force rx_bufs_policy rx_bufs_multiplier
		kernel_rx_buf_size random_seed data_use_instance lvs_id lvs_flush lvs_flush_on_stop
		iptables ipsets namespace_with_ipsets nftables nftables_priority nftables_counters nftables_ifindex`,
		"it concerns only keepalived's own processes and tables"},
	{`snmp_socket snmp_name dbus_service_name startup_script_timeout shutdown_script_timeout default_interface
		vmac_prefix vmac_addr_prefix notify_priority_changes fifo_write_vrrp_states_on_reload rs_init_notifies
		omega regex_no_match regex_options regex_stack regex_min_offset regex_max_offset`,
		"it only adjusts another line, which is reported if the file has it"},
	{`alpha warmup fast_recovery`, "the first check decides whether a server is up"},
	{`global_tracking sync_group_tracking_weight`, "the addresses of a group always move together"},
	{`init_fail`, "a host is unhealthy until the first result of its check"},
	{`sh-fallback mh-fallback`, "the clients of a server that is down always get another one"},
	{`lvs_sync_daemon lvs_sync_daemon_interface lvs_sync_daemon_inteface`,
		"nodes always copy the connections that the kernel forwards"},
	{`nat_mask`, "keepalived ignores it"},
}

var processPrefixes = []string{"", "vrrp_", "checker_", "bfd_", "lvs_"}

// defaults are lines that are harmless with exactly this value.
var defaults = []string{
	"quorum 1", "hysteresis 0", "http_protocol 1.1", "vrrp_garp_interval 0", "vrrp_gna_interval 0",
	"persistence_granularity 255.255.255.255", "down_timer_adverts 3", "vrrp_down_timer_adverts 3",
}

const whyAnnounced = "skein announces an address five times within 5 s, and then every 30 s"

// unconverted notes a line that has no counterpart. It is dropped only if it is known to be
// harmless, because a later keepalived may have any keyword.
func (r *reader) unconverted(n node) {
	if slices.Contains(defaults, strings.Join(n.words, " ")) {
		r.note(n, draft.Dropped, "it changes nothing", "")
		return
	}
	if r.differs(n) {
		return
	}
	for _, h := range harmless {
		for _, prefix := range processPrefixes {
			if slices.Contains(strings.Fields(h.words), strings.TrimPrefix(strings.ToLower(n.words[0]), prefix)) {
				r.note(n, draft.Dropped, h.why, "")
				return
			}
		}
	}
	r.note(n, draft.Changed, "skein has no such option", "")
}
