package haproxy

import (
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// metric is a column under its name in HAProxy's exporter.
type metric struct {
	column, name string
	of           string // the first letters of the kinds that have it
	perUnit      float64
}

var metrics = []metric{
	{"scur", "current_sessions", "fbs", 1}, {"slim", "limit_sessions", "fs", 1}, {"stot", "sessions_total", "fbs", 1},
	{"bin", "bytes_in_total", "fbs", 1}, {"bout", "bytes_out_total", "fbs", 1}, {"req_tot", "http_requests_total", "fb", 1},
	{"conn_tot", "connections_total", "f", 1}, {"dcon", "denied_connections_total", "f", 1}, {"ereq", "request_errors_total", "f", 1},
	{"econ", "connection_errors_total", "bs", 1}, {"eresp", "response_errors_total", "bs", 1}, {"eint", "internal_errors_total", "fbs", 1},
	{"wretr", "retry_warnings_total", "bs", 1}, {"cli_abrt", "client_aborts_total", "b", 1}, {"qcur", "current_queue", "bs", 1},
	{"dreq", "requests_denied_total", "fb", 1}, {"dresp", "responses_denied_total", "fbs", 1},
	{"wredis", "redispatch_warnings_total", "bs", 1}, {"lbtot", "loadbalanced_total", "bs", 1},
	{"srv_abrt", "server_aborts_total", "bs", 1},
	{"connect", "connection_attempts_total", "bs", 1}, {"reuse", "connection_reuses_total", "bs", 1},
	{"weight", "weight", "bs", 1}, {"uweight", "uweight", "bs", 1}, {"throttle", "current_throttle", "s", 1},
	{"act", "active_servers", "b", 1}, {"bck", "backup_servers", "b", 1},
	{"chkfail", "check_failures_total", "s", 1}, {"chkdown", "check_up_down_total", "s", 1}, {"downtime", "downtime_seconds_total", "s", 1},
	{"lastchg", "check_last_change_seconds", "s", 1}, {"check_duration", "check_duration_seconds", "s", 1000},
	{"qtime", "queue_time_average_seconds", "bs", 1000}, {"ctime", "connect_time_average_seconds", "bs", 1000},
	{"rtime", "response_time_average_seconds", "bs", 1000}, {"ttime", "total_time_average_seconds", "bs", 1000},
}

var (
	scopes       = [...]string{frontendRow: "frontend", backendRow: "backend", serverRow: "server"}
	serverStates = []string{down, up, maint, drain, "NOLB"}
)

// exposition writes the text format of Prometheus. The samples of a family must follow each other.
type exposition struct {
	w      io.Writer
	family string
}

func (e *exposition) sample(family, labels, value string) {
	if family != e.family {
		e.family = family
		kind := "gauge"
		if strings.HasSuffix(family, "_total") {
			kind = "counter"
		}
		fmt.Fprintf(e.w, "# HELP haproxy_%s As in the exporter of HAProxy.\n# TYPE haproxy_%[1]s %s\n", family, kind)
	}
	fmt.Fprintf(e.w, "haproxy_%s%s %s\n", family, labels, value)
}

// of writes a sample of a row, perhaps with the name and the value of a further label.
func (e *exposition) of(r *row, name string, value float64, label ...string) {
	labels := fmt.Sprintf("{proxy=%q", r.proxy)
	if r.kind == serverRow {
		labels += fmt.Sprintf(",server=%q", r.name)
	}
	if label != nil {
		labels += fmt.Sprintf(",%s=%q", label[0], label[1])
	}
	e.sample(scopes[r.kind]+"_"+name, labels+"}", strconv.FormatFloat(value, 'f', -1, 64))
}

// writeMetrics obeys the exporter's parameters scope and no-maint.
func writeMetrics(w io.Writer, rows []*row, info []fact, query url.Values) {
	e := &exposition{w: w}
	wanted := func(scope string) bool {
		return !query.Has("scope") || slices.Contains(query["scope"], scope) || slices.Contains(query["scope"], "*")
	}
	for _, f := range info {
		switch {
		case f.metric == "" || !wanted("global"):
		case f.metric == "build_info":
			e.sample("process_"+f.metric, fmt.Sprintf("{version=%q}", f.value), "1")
		default:
			e.sample("process_"+f.metric, "", f.value)
		}
	}
	var byKind [len(scopes)][]*row
	inState := map[[2]string]float64{}
	for _, r := range rows {
		if r.kind == serverRow {
			inState[[2]string{r.proxy, r.state()}]++
		}
		if wanted(scopes[r.kind]) && (r.state() != maint || !query.Has("no-maint")) {
			byKind[r.kind] = append(byKind[r.kind], r)
		}
	}
	for k, rows := range byKind {
		e.rows(kind(k), rows)
	}
	for _, name := range []string{"agg_server_status", "agg_server_check_status"} {
		for _, r := range byKind[backendRow] {
			for _, state := range serverStates {
				e.of(r, name, inState[[2]string{r.proxy, state}], "state", state)
			}
		}
	}
}

func (e *exposition) rows(k kind, rows []*row) {
	for _, m := range metrics {
		for _, r := range rows {
			if n, has := r.counts[m.column]; has && strings.Contains(m.of, scopes[k][:1]) {
				e.of(r, m.name, float64(n)/m.perUnit)
			}
		}
	}
	states := serverStates
	if k != serverRow {
		states = []string{down, up}
	}
	for _, r := range rows {
		for _, state := range states {
			e.of(r, "status", float64(bit(r.state() == state)), "state", state)
		}
	}
	for _, r := range rows {
		for _, column := range statusColumns {
			if n, has := r.counts[column]; has {
				e.of(r, "http_responses_total", float64(n), "code", strings.TrimPrefix(column, "hrsp_"))
			}
		}
	}
}
