package haproxy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine/plan"
)

// columns are those of HAProxy 2.6, without those of its modules. Tools count on their order.
var columns = strings.Fields(`pxname svname qcur qmax scur smax slim stot bin bout dreq dresp ereq econ eresp
	wretr wredis status weight act bck chkfail chkdown lastchg downtime qlimit pid iid sid throttle lbtot
	tracked type rate rate_lim rate_max check_status check_code check_duration hrsp_1xx hrsp_2xx hrsp_3xx
	hrsp_4xx hrsp_5xx hrsp_other hanafail req_rate req_rate_max req_tot cli_abrt srv_abrt comp_in comp_out
	comp_byp comp_rsp lastsess last_chk last_agt qtime ctime rtime ttime agent_status agent_code
	agent_duration check_desc agent_desc check_rise check_fall check_health agent_rise agent_fall
	agent_health addr cookie mode algo conn_rate conn_rate_max conn_tot intercepted dcon dses wrew connect
	reuse cache_lookups cache_hits srv_icur src_ilim qtime_max ctime_max rtime_max ttime_max eint
	idle_conn_cur safe_conn_cur used_conn_cur need_conn_est uweight agg_server_status
	agg_server_check_status agg_check_status`)

// formula matches where a spreadsheet would begin to calculate, also one that splits at semicolons.
var formula = regexp.MustCompile(`(^|;) *([=+@-])`)

// cell keeps a text within its column, also for the many tools that only split at commas. A part
// of it may come from a server, so it must neither control a terminal nor become a formula.
func cell(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == ',':
			return ';'
		case r == '"':
			return '\''
		case unicode.IsControl(r):
			return ' '
		}
		return r
	}, text)
	if !strings.ContainsAny(text, "=+@-") {
		return text
	}
	return formula.ReplaceAllString(text, "$1'$2")
}

func writeCSV(w io.Writer, rows []*row) {
	fmt.Fprintf(w, "# %s,\n", strings.Join(columns, ","))
	var line []byte
	for _, r := range rows {
		r.values["pxname"], r.values["svname"], r.values["status"] = r.proxy, r.name, r.status
		r.counts["pid"], r.counts["iid"], r.counts["sid"], r.counts["type"] = 1, int64(r.iid), int64(r.sid), int64(r.kind)
		line = line[:0]
		for _, column := range columns {
			if n, has := r.counts[column]; has {
				line = strconv.AppendInt(line, n, 10)
			}
			line = append(append(line, cell(r.values[column])...), ',')
		}
		line = append(line, '\n')
		w.Write(line) // The connection is closed after an error.
	}
}

func (s *session) showStat(ctx context.Context, args []string) error {
	proxy := ""
	if len(args) >= 3 {
		proxy = args[0]
	}
	t := s.tableOf(proxy)
	rows, options := slices.Clone(t.rows), args
	if len(args) >= 3 {
		iid, err := strconv.Atoi(args[0])
		if err != nil && t.proxies[args[0]] == 0 {
			return refusal("No such proxy.")
		}
		iid, options = cmp.Or(t.proxies[args[0]], iid), args[3:]
		kinds, _ := strconv.Atoi(args[1])
		sid, _ := strconv.Atoi(args[2])
		rows = slices.DeleteFunc(rows, func(r *row) bool {
			return iid != -1 && r.iid != iid || kinds&(1<<r.kind) == 0 || r.kind == serverRow && sid != -1 && r.sid != sid
		})
	}
	if slices.Contains(options, "typed") || slices.Contains(options, "json") || slices.Contains(options, "domain") || slices.Contains(options, "resolvers") {
		return unknown(append([]string{"show stat"}, args...))
	}
	s.countElsewhere(ctx, rows)
	writeCSV(s.out, selected(rows, options, s.level >= operatorLevel))
	return nil
}

// countElsewhere gives the servers that are taken out of service the sessions of all nodes. A
// deployment waits for 0 there, and may ask a node that has no traffic. The figure is empty while a
// living node does not report its own.
func (s *session) countElsewhere(ctx context.Context, rows []*row) {
	leaving := map[string]*row{}
	var part document.Selection
	for _, r := range rows {
		for _, m := range r.members {
			if m.admin != plan.Enabled || m.weight == 0 && m.initial > 0 && !m.parked() {
				leaving[m.key()], part.Backends = r, append(part.Backends, m.backend.Name)
			}
		}
	}
	if len(leaving) == 0 || s.cluster == nil {
		return
	}
	status, err := s.cluster.StatusOf(ctx, part)
	if err != nil || slices.ContainsFunc(status.Nodes, func(n document.NodeStatus) bool { return n.Alive && !n.Reachable && n.Role == "balancer" }) {
		for _, r := range leaving {
			delete(r.counts, "scur")
		}
		return
	}
	for _, r := range leaving {
		r.counts["scur"] = 0
	}
	for _, b := range status.Backends {
		for _, server := range b.Servers {
			if r := leaving[b.Name+"/"+server.Name]; r != nil {
				r.counts["scur"] += server.Active
			}
		}
	}
}

// fact is a line of `show info`, with its name in the exporter if it has one.
type fact struct{ name, metric, value string }

func (a *Adapter) info(t *table) []fact {
	sum := map[string]int64{}
	for _, r := range t.rows {
		for _, column := range []string{"scur", "stot", "bout", "rate"} {
			if r.kind == frontendRow {
				sum[column] += r.counts[column]
			}
		}
	}
	var requests, handshakes uint64
	for i := range t.stats.Frontends {
		requests += t.stats.Frontends[i].Requests
		handshakes += t.stats.Frontends[i].Handshakes
	}
	age := int(time.Since(a.started).Seconds())
	return []fact{
		{"Name", "", "HAProxy"}, // Libraries refuse a socket with another name.
		{"Version", "build_info", "2.6.0-skein-" + a.from.Version}, // Tools choose their commands by the number.
		{"Release_date", "", "-"},
		{"Nbthread", "nbthread", fmt.Sprint(len(t.stats.Loops))},
		{"Nbproc", "nbproc", "1"},
		{"Process_num", "relative_process_id", "1"},
		{"Pid", "", fmt.Sprint(os.Getpid())},
		{"Uptime", "", fmt.Sprintf("%dd %dh%02dm%02ds", age/86400, age/3600%24, age/60%60, age%60)},
		{"Uptime_sec", "uptime_seconds", fmt.Sprint(age)},
		{"Ulimit-n", "max_fds", fmt.Sprint(descriptorLimit())},
		{"Maxconn", "max_connections", fmt.Sprint(descriptorLimit() / 2)}, // HAProxy derives it in the same way.
		{"CurrConns", "current_connections", fmt.Sprint(sum["scur"])},
		{"CumConns", "connections_total", fmt.Sprint(sum["stot"])},
		{"CumReq", "requests_total", fmt.Sprint(requests)},
		{"CumSslConns", "ssl_connections_total", fmt.Sprint(handshakes)},
		{"ConnRate", "current_connection_rate", fmt.Sprint(sum["rate"])},
		{"SessRate", "current_session_rate", fmt.Sprint(sum["rate"])},
		// skein has no such pool and no such scheduler, and hatop does not start without the numbers.
		{"Maxpipes", "", "0"}, {"PipesUsed", "", "0"}, {"Tasks", "", "0"}, {"Run_queue", "", "0"},
		{"node", "", a.from.Node},
		{"TotalBytesOut", "bytes_out_total", fmt.Sprint(sum["bout"])},
		{"Start_time_sec", "start_time_seconds", fmt.Sprint(a.started.Unix())},
	}
}

func descriptorLimit() uint64 {
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // It fails only for an unknown resource.
	return files.Cur
}

func (s *session) showInfo(_ context.Context, args []string) error {
	if len(args) > 0 {
		return unknown(append([]string{"show info"}, args...))
	}
	for _, f := range s.info(s.table()) {
		fmt.Fprintf(s.out, "%s: %s\n", f.name, f.value)
	}
	return nil
}

func (s *session) showBackends() {
	fmt.Fprintln(s.out, "# name")
	for _, r := range s.table().rows {
		if r.kind == backendRow {
			fmt.Fprintln(s.out, r.proxy)
		}
	}
}

const stateHeader = "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight " +
	"srv_time_since_last_change srv_check_status srv_check_result srv_check_health srv_check_state srv_agent_state " +
	"bk_f_forced_id srv_f_forced_id srv_fqdn srv_port srvrecord srv_use_ssl srv_check_port srv_check_addr srv_agent_addr srv_agent_port\n"

// showServersState writes "-" for an empty figure, because blanks separate the columns.
func (s *session) showServersState(_ context.Context, args []string) error {
	t := s.tableOf(cmp.Or(args...))
	if len(args) > 0 && t.backend(args[0]) == nil {
		return refusal("Can't find backend.")
	}
	rows := t.rows
	if len(args) > 0 {
		rows = t.within([]string{t.backend(args[0]).proxy})
	}
	s.out.WriteString(stateHeader)
	for _, r := range rows {
		if r.kind != serverRow {
			continue
		}
		const running, forcedMaint, configuredMaint, forcedDrain = 2, 1, 4, 8
		m, address, since := r.members[0], "-", "-"
		admin := map[plan.Admin]int{plan.Disabled: forcedMaint, plan.Drain: forcedDrain}[m.admin]
		if m.parked() {
			admin = forcedMaint | configuredMaint
		}
		if m.Address.IsValid() {
			address = m.Address.Addr().String()
		}
		if n, has := r.counts["lastchg"]; has {
			since = fmt.Sprint(n)
		}
		fmt.Fprintln(s.out, r.iid, r.proxy, r.sid, r.name, address, running*bit(r.running()), admin, r.counts["uweight"], m.initial,
			since, "- - - - - 0 0", cmp.Or(m.Host, "-"), m.Address.Port(), "-", bit(m.backend.TLS != nil), "- - - -")
	}
	return nil
}

func bit(set bool) int {
	if set {
		return 1
	}
	return 0
}
