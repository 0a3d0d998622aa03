package keepalived

import (
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// differences are the words that somebody would miss.
var differences = []struct {
	words    string
	kind     draft.Kind
	why, way string
}{
	{"notify_fifo vrrp_notify_fifo lvs_notify_fifo notify_fifo_script vrrp_notify_fifo_script lvs_notify_fifo_script", draft.Decide,
		"skein writes no events to a FIFO", "write a `hook` in node.hcl"},
	{"startup_script shutdown_script", draft.Decide, "skein does not run it", "add it to the unit, with `systemctl edit skein`"},
	{"net_namespace net_namespace_ipvs", draft.Decide, "skein stays in the network namespace of its unit", ""},
	{"notify_deleted notify_master_rx_lower_pri", draft.Changed, "skein has no such event, so the program does not run", ""},
	{"enable_snmp_vrrp enable_snmp_keepalived enable_snmp_checker enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3 enable_traps enable_dbus", draft.Changed,
		"skein has neither SNMP nor D-Bus", "`metrics` in node.hcl is for Prometheus"},
	{"no_accept", draft.Decide, "the services of the host become reachable at this address", "close its ports in the firewall"},
	{"dont_track_primary", draft.Changed, "the address fails over when its interface is down", ""},
	{"use_ipvlan", draft.Changed, "the address is on the interface itself", "check firewall rules that name the other one"},
	{"lvs_timeouts", draft.Changed, "connections have the timeouts of their frontend", ""},
	{"vrf", draft.Decide, "skein does not bind its sockets to a VRF", ""},
	{"down_timer_adverts vrrp_down_timer_adverts", draft.Changed,
		"skein fails over after about 0.1 s of silence", "to wait longer, write `failover_after` in the `cluster` block"},
	{"vrrp_startup_delay", draft.Changed, "skein does not wait for this time after its start", "delay the unit with `systemctl edit skein`"},
	{"garp_group vrrp_garp_interval vrrp_gna_interval garp_interval gna_interval", draft.Changed, "skein does not keep this pause between announcements", ""},
	{"ssl", draft.Changed, "checks by TLS present no client certificate, and do not verify the server", ""},
	{"persistence_granularity", draft.Changed, "each address sticks to its own server, and not to that of its network", ""},
	{"persistence_engine", draft.Decide, "skein does not read SIP, so clients stick by their address and not by their call", ""},
	{"sh-port mh-port", draft.Changed, "the hash is of the client's address, without its port", ""},
}

// differs notes what is lost with a line, and reports whether anything is.
func (r *reader) differs(n node) bool {
	if strings.HasSuffix(n.words[0], "garp_master_refresh") {
		if interval, _ := strconv.Atoi(n.word(1)); interval > 0 && interval < 30 {
			r.note(n, draft.Changed, whyAnnounced, "")
			return true
		}
	}
	for _, d := range differences {
		if strings.Contains(" "+d.words+" ", " "+strings.ToLower(n.words[0])+" ") {
			r.note(n, d.kind, d.why, d.way)
			return true
		}
	}
	return false
}
