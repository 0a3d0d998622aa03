package keepalived

import (
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// differences are the words of global_defs and of instances that somebody would miss.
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
}

// differs notes what is lost with a line, and reports whether anything is.
func (r *reader) differs(n node) bool {
	for _, d := range differences {
		if strings.Contains(" "+d.words+" ", " "+strings.ToLower(n.words[0])+" ") {
			r.note(n, d.kind, d.why, d.way)
			return true
		}
	}
	return false
}
