package haproxy

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
)

// kind is the column "type".
type kind int

const (
	frontendRow kind = iota
	backendRow
	serverRow
)

// The states of servers and backends.
const (
	up      = "UP"
	down    = "DOWN"
	drain   = "DRAIN"
	maint   = "MAINT"
	noCheck = "no check"
)

// row is a frontend, a backend or a server, as HAProxy shows it. An import may have made several
// objects of it, whose counts add up.
type row struct {
	rowKey
	iid, sid int
	status   string
	counts   map[string]int64  // by column
	values   map[string]string // The columns that are no numbers.
	times    [plan.NumSpans]time.Duration

	members []member // of a server
}

type rowKey struct {
	proxy, name string
	kind        kind
}

// member is one of the servers that a row stands for.
type member struct {
	backend *config.Backend
	*config.Server
	admin     plan.Admin
	weight    int  // in force
	weightSet bool // It was set at run time.
	initial   int  // in HAProxy's file
}

// parked reports whether the server has weight 0 in the place of HAProxy's `disabled`.
func (m member) parked() bool { return !m.weightSet && m.Weight == 0 && m.initial > 0 }

func (m member) key() string { return m.backend.Name + "/" + m.Name }

// state returns the status without its remark, as in "DRAIN (agent)".
func (r *row) state() string {
	if r.status == noCheck || r.status == "OPEN" {
		return up
	}
	state, _, _ := strings.Cut(r.status, " ")
	return state
}

func (r *row) running() bool { return r.state() == up || r.state() == drain }

// table has all rows, in the order of HAProxy: for each proxy its frontend, servers and backend.
type table struct {
	settings *config.HAProxy
	stats    engine.Stats
	weighted map[[2]string]bool // These servers have got a weight at run time.
	rows     []*row

	byKey   map[rowKey]*row
	proxies map[string]int // their ids
	servers map[string]int // how many each proxy has
}

func (a *Adapter) table() *table { return a.tableOf("") }

// tableOf returns a table that has at least the rows of one proxy, with the ids that they have in
// the whole table. Only the whole table resolves an id, so it is returned for one, and for "".
func (a *Adapter) tableOf(proxy string) *table {
	a.reading.Lock()
	defer a.reading.Unlock()
	c := cmp.Or(a.from.Served.Get(), &config.Config{})
	var wanted func(backend string) bool
	if _, err := strconv.Atoi(strings.TrimPrefix(proxy, "#")); err != nil && proxy != "" {
		wanted = backendsOf(settingsOf(c), proxy)
	}
	weighted := map[[2]string]bool{}
	if a.from.Admins != nil {
		for _, s := range a.from.Admins() {
			if s.Weight >= 0 {
				weighted[[2]string{s.Backend, s.Server}] = true
			}
		}
	}
	t := newTable(c, a.from.Stats(wanted), weighted, a.from.Verdicts(), time.Now())
	if wanted != nil { // The rows of other proxies may lack a part of their counts.
		t.rows = t.within([]string{proxy})
	}
	a.recent.add(t.rows, time.Now(), a.started, wanted == nil)
	return t
}

// backendsOf returns a function that reports whether a backend adds to the rows of a proxy.
func backendsOf(settings *config.HAProxy, proxy string) func(backend string) bool {
	withServers := map[string]bool{}
	for key, name := range settings.Servers {
		if strings.HasPrefix(name, proxy+"/") {
			backend, _, _ := strings.Cut(key, "/")
			withServers[backend] = true
		}
	}
	return func(backend string) bool {
		return cmp.Or(settings.Backends[backend], backend) == proxy || withServers[backend]
	}
}

// newTable leaves out what c and stats do not both have. They differ while a change is applied.
func newTable(c *config.Config, stats engine.Stats, weighted map[[2]string]bool, verdicts healthcheck.Verdicts, now time.Time) *table {
	t := &table{settings: settingsOf(c), stats: stats, weighted: weighted, byKey: map[rowKey]*row{}, proxies: map[string]int{}, servers: map[string]int{}}
	frontends, counted, streams := map[string]*config.Frontend{}, map[string]*engine.BackendStats{}, map[string]bool{}
	for _, f := range c.Frontends {
		frontends[f.Name] = f
		streams[f.Backend] = f.Mode != config.HTTP
		for _, p := range f.Passages {
			for _, name := range p.Backends() {
				streams[name] = true
			}
		}
	}
	for i := range stats.Backends {
		counted[stats.Backends[i].Name] = &stats.Backends[i]
	}
	for i, f := range stats.Frontends {
		if conf := frontends[f.Name]; conf != nil {
			t.addFrontend(conf, &stats.Frontends[i])
		}
	}
	for _, b := range c.Backends {
		switch {
		case b.HAProxy != nil:
		case counted[b.Name] != nil:
			t.addBackend(b, counted[b.Name], !streams[b.Name], verdicts, now)
		default:
			t.skipBackend(b)
		}
	}
	t.sumUpBackends()
	order := [...]int{frontendRow: 0, serverRow: 1, backendRow: 2}
	slices.SortStableFunc(t.rows, func(a, b *row) int { return cmp.Or(a.iid-b.iid, order[a.kind]-order[b.kind]) })
	return t
}

// row returns a row, which it adds if it is new.
func (t *table) row(proxy, name string, k kind) *row {
	key := rowKey{proxy, name, k}
	if t.byKey[key] == nil {
		r := &row{rowKey: key, iid: t.idOf(proxy), counts: map[string]int64{}, values: map[string]string{}}
		if k == serverRow {
			t.servers[proxy]++
			r.sid = t.servers[proxy]
		}
		t.byKey[key], t.rows = r, append(t.rows, r)
	}
	return t.byKey[key]
}

// idOf returns the id of a proxy, and gives a new one the next.
func (t *table) idOf(proxy string) int {
	if t.proxies[proxy] == 0 {
		t.proxies[proxy] = len(t.proxies) + 2 // HAProxy's first proxy is that of the socket.
	}
	return t.proxies[proxy]
}

// placeOf returns the proxy and the name under which HAProxy had a server.
func (t *table) placeOf(backend, server string) (proxy, name string) {
	proxy, name, elsewhere := strings.Cut(cmp.Or(t.settings.Servers[backend+"/"+server], server), "/")
	if !elsewhere {
		return cmp.Or(t.settings.Backends[backend], backend), proxy
	}
	return proxy, name
}

// skipBackend takes the ids that the rows of b would take.
func (t *table) skipBackend(b *config.Backend) {
	t.idOf(cmp.Or(t.settings.Backends[b.Name], b.Name))
	if len(t.settings.Servers) == 0 {
		return
	}
	for _, s := range b.Servers {
		proxy, _ := t.placeOf(b.Name, s.Name)
		t.idOf(proxy)
	}
}

// within returns the rows of some proxies; nil stands for all.
func (t *table) within(scope []string) []*row {
	return slices.DeleteFunc(slices.Clone(t.rows), func(r *row) bool { return scope != nil && !slices.Contains(scope, r.proxy) })
}

func (r *row) count(column string, n uint64) { r.counts[column] += int64(n) }

func (r *row) failures(column string, t *plan.Totals, kinds ...plan.Failure) {
	for _, k := range kinds {
		r.count(column, t.Failures[k])
	}
}

// traffic adds the counts that all kinds of rows have.
func (r *row) traffic(t *plan.Totals, http bool) {
	r.count("bin", t.BytesIn)
	r.count("bout", t.BytesOut)
	r.failures("eint", t, plan.Internal)
	r.count("dresp", 0) // No rule denies a response.
	if r.kind != serverRow {
		r.failures("dreq", t, plan.RateLimit, plan.Unauthorized, plan.ClientUnproven, plan.Dropped, plan.Delayed)
	}
	r.values["mode"] = "tcp"
	if http {
		r.values["mode"] = "http"
		r.count("req_tot", t.Requests)
		for class, column := range statusColumns {
			r.count(column, t.Status[class])
		}
	}
	if r.kind == frontendRow {
		return
	}
	r.count("stot", t.Requests)
	r.count("wretr", t.Retries)
	r.count("lbtot", t.Requests)
	r.count("qcur", 0) // All requests wait in the queue of the backend.
	r.failures("srv_abrt", t, plan.ServerClosed)
	r.failures("econ", t, plan.ConnectRefused, plan.ConnectTimeout, plan.ConnectError, plan.NoServer, plan.QueueTimeout, plan.QueueFull)
	r.failures("eresp", t, plan.ServerClosed, plan.ServerMalformed, plan.ResponseTimeout, plan.ServerTimeout)
	for span, times := range t.Times {
		if times != nil {
			r.times[span] += times.Sum
		}
	}
}

var statusColumns = [...]string{"hrsp_other", "hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx"}

func (t *table) addFrontend(conf *config.Frontend, f *engine.FrontendStats) {
	r := t.row(cmp.Or(t.settings.Frontends[f.Name], f.Name), "FRONTEND", frontendRow)
	r.status = "OPEN"
	r.traffic(&f.Totals, f.Mode == config.HTTP)
	r.counts["scur"] += max(f.Open(), 0)
	r.count("stot", f.Connections)
	r.count("conn_tot", f.Connections)
	r.failures("dcon", &f.Totals, plan.Denied)
	r.failures("ereq", &f.Totals, plan.ClientMalformed, plan.HeadersTimeout)
	if own := int64(conf.Caps.Connections); own > 0 {
		r.counts["slim"] += own
	} else {
		r.counts["slim"] = int64(descriptorLimit() / 2) // As Maxconn.
	}
}

var algorithms = map[config.Balance]string{config.RoundRobin: "roundrobin", config.LeastConn: "leastconn", config.SourceHash: "source"}

func (t *table) addBackend(conf *config.Backend, b *engine.BackendStats, http bool, verdicts healthcheck.Verdicts, now time.Time) {
	r := t.row(cmp.Or(t.settings.Backends[b.Name], b.Name), "BACKEND", backendRow)
	r.traffic(&b.Totals, http)
	r.counts["scur"] += b.Active
	r.counts["qcur"] += b.Waiting
	r.failures("cli_abrt", &b.Totals, plan.ClientClosed)
	r.values["algo"] = cmp.Or(algorithms[conf.Balance], conf.Balance.String())
	counted := make(map[string]*engine.ServerStats, len(b.Servers))
	for i := range b.Servers {
		counted[b.Servers[i].Name] = &b.Servers[i]
	}
	for _, server := range conf.Servers {
		s := counted[server.Name]
		if s == nil && !server.Lost() {
			continue
		} else if s == nil {
			s = &engine.ServerStats{Weight: server.Weight}
		}
		m := member{backend: conf, Server: server, admin: s.Admin, weight: s.Weight, weightSet: t.weighted[[2]string{b.Name, server.Name}]}
		m.initial = cmp.Or(server.Weight, t.settings.Disabled[m.key()])
		proxy, name := t.placeOf(b.Name, server.Name)
		own := t.row(proxy, name, serverRow)
		own.traffic(&s.Totals, http)
		own.counts["scur"] += s.Active
		for _, r := range []*row{own, r} {
			r.count("connect", s.Connections)
			r.count("reuse", s.Reused)
			r.count("wredis", s.Redispatched)
		}
		// The server in the backend of the same name stands for its copies.
		if own.members != nil && b.Name != proxy {
			own.members = append(own.members, m)
			continue
		}
		own.members = slices.Insert(own.members, 0, m)
		own.describeServer(s, verdicts.Of(healthcheck.Key{Backend: b.Name, Server: server.Name}), now)
	}
}

// describeServer sets the columns that do not add up.
func (r *row) describeServer(s *engine.ServerStats, v healthcheck.Verdict, now time.Time) {
	m := r.members[0]
	r.status = statusOf(m, s, v)
	r.counts["uweight"], r.counts["act"], r.counts["bck"] = int64(m.weight), 1, 0
	if m.parked() {
		r.counts["uweight"] = int64(m.initial)
	}
	r.counts["weight"] = r.counts["uweight"]
	if m.Backup {
		r.counts["act"], r.counts["bck"] = 0, 1
	}
	if m.MaxConnections > 0 {
		r.counts["slim"] = int64(m.MaxConnections)
	}
	if s.Ramp > 0 && s.Ramp < 100 {
		r.counts["throttle"] = int64(s.Ramp)
	}
	if m.Address.IsValid() {
		r.values["addr"] = m.Address.String()
	}
	if !v.Since.IsZero() && m.admin == plan.Enabled {
		r.counts["lastchg"] = int64(now.Sub(v.Since).Seconds())
	}
	check := m.backend.Check
	if check == nil {
		return
	}
	r.counts["check_rise"], r.counts["check_fall"] = int64(check.Rise), int64(check.Fall)
	r.counts["chkfail"], r.counts["chkdown"], r.values["last_chk"] = int64(v.FailuresUp), int64(v.Downs), v.Why
	r.counts["downtime"] = int64(v.Downtime(now).Seconds())
	if v.Up && v.Probed && r.running() {
		r.counts["check_duration"], r.values["check_status"] = v.LastLatency.Milliseconds(), "L7OK"
		if check.Kind == config.CheckTCP && check.Send == "" && check.Steps == nil {
			r.values["check_status"] = "L4OK"
		}
	}
}

func statusOf(m member, s *engine.ServerStats, v healthcheck.Verdict) string {
	switch {
	case m.admin == plan.Disabled, m.parked(), v.Wish.Maint:
		return maint
	case m.Lost():
		return maint + " (resolution)"
	case v.Wish.Down:
		return down + " (agent)"
	case !s.Usable, !s.EjectedUntil.IsZero():
		return down
	case v.Wish.Drain:
		return drain + " (agent)"
	case m.admin == plan.Drain, m.Draining != "":
		return drain
	case m.backend.Check == nil:
		return noCheck
	}
	return up
}

// sumUpBackends gives each backend the number and the weight of its usable servers.
func (t *table) sumUpBackends() {
	spare := map[*row]int64{}
	for _, r := range t.rows {
		if r.kind != serverRow {
			continue
		}
		b := t.row(r.proxy, "BACKEND", backendRow)
		if r.state() == up && r.counts["weight"] > 0 {
			b.counts["act"] += r.counts["act"]
			b.counts["bck"] += r.counts["bck"]
			b.counts["weight"] += r.counts["act"] * r.counts["weight"]
			if spare[b] == 0 || !r.members[0].backend.FirstBackup {
				spare[b] += r.counts["bck"] * r.counts["weight"]
			}
		}
	}
	for _, b := range t.rows {
		if b.kind != backendRow {
			continue
		}
		b.count("act", 0)
		b.count("bck", 0)
		b.counts["weight"] = cmp.Or(b.counts["weight"], spare[b])
		b.counts["uweight"], b.status = b.counts["weight"], up
		if b.counts["weight"] == 0 {
			b.status = down
		}
	}
}
