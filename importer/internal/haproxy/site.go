package haproxy

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// site is what a frontend, backend or listen says, with what `defaults` says before it.
type site struct {
	monitoring bool // the condition of a `monitor fail` is being read
	counting   bool // that of another rule is, which may count servers
	decodes    bool // The condition that is being read has the converter url_dec.
	admits     bool // The test that is being read lets clients in.
	refuses    bool // It keeps clients out.
	sniffs     bool // Comparisons may ask for the protocol of a connection.
	tracking   bool // The condition of a `track-sc` is being read.
	tolerant   bool // comparisons that cannot be converted are no errors
	missesKey  bool // The condition that is being read is for requests that the line's map lacks.
	now        line // the rule that is being read

	*section
	r        *reader
	own      bool // the line that is read is its own, and none of `defaults`
	tcp      bool
	moded    bool         // a line says its mode
	shared   bool         // a listen that other sections use as a backend
	made     []draft.Rule // of a listen: its rules, as its frontend has them
	times    map[string]time.Duration
	options  map[string]line
	balance  line
	binds    []line
	acls     map[string][]line
	rules    []rule
	to       line // default_backend
	servers  []line
	chosen   []line                   // These are its `use-server` rules.
	defaults []string                 // default-server
	before   map[draft.Place][]string // what that has said above each server
	loose    []string                 // comments of what is no line of its own in the end

	cookie, table, stick, retries, retryOn, maxconn line
	app                                             line // use-fcgi-app
	script                                          line // external-check command
	hashFactor                                      line
	asks                                            line   // the last option that says how servers are probed: it alone counts
	httpRules                                       []line // `http-check`
	disableOn404                                    line
	talk                                            []line // `tcp-check`
	pages                                           []line
	reuse                                           line // http-reuse
	stats                                           []line
	ownStats                                        bool
	logs                                            []line
	logTag, logFormat                               line
	responding                                      bool // Conditions may read the response.
	compression                                     []line
	refused                                         []refusal
	filters                                         map[string]line     // of bandwidths, by name
	everybody                                       []string            // limits that count for all clients
	proxies                                         []string            // who says in X-Forwarded-For who the client is
	lastForwarded                                   bool                // The client is the last address there, even if that is a proxy.
	accepted                                        map[string][]string // networks that no later rule refuses, by ruleSet
	passing                                         []draft.Cond        // No later rule of `tcp-request content` refuses these connections.
	client                                          line                // the option that names another header for the client's address
	id                                              line                // unique-id-header
	closed                                          bool                // to clients by TLS, who cannot be asked who they are
}

// rule is a line that counts in its turn. haproxy has phases: all of one count before those of the next, whatever their order in the file.
type rule struct {
	phase int
	line
}

func byPhase(a, b rule) int { return a.phase - b.phase }

const (
	phaseConnection    = iota
	phaseAfterResponse // These rules also apply to the responses that later rules make.
	phaseMonitor
	phaseBlock
	phaseRequest
	phaseOption // Options add their headers, also after `http-request allow`.
	phaseOldRequest
	phaseStats
	phaseRedirect
	phaseBackend
)

// read takes in all lines that count for the section.
func (r *reader) read(s *section) *site {
	t := &site{section: s, r: r, tcp: true, times: map[string]time.Duration{}, options: map[string]line{}, acls: map[string][]line{}, filters: map[string]line{}, accepted: map[string][]string{}, before: map[draft.Place][]string{}}
	lines := s.effective()
	for i, l := range lines {
		if t.own = i >= len(lines)-len(s.lines); !t.own {
			l.above = nil
		}
		t.take(l)
	}
	if t.client.no > 0 && !t.tcp {
		i := slices.Index(t.client.words, "header")
		t.rules = append(t.rules, rule{phaseOption, line{no: t.client.no, file: t.client.file, raw: t.client.raw, words: []string{"http-request", "set-header", t.client.word(i + 1), "%[src]"}}})
	}
	if t.id.no > 0 && !t.tcp {
		t.rules = append(t.rules, rule{phaseOption, line{no: t.id.no, file: t.id.file, raw: t.id.raw, words: []string{"http-request", "set-header", t.id.word(1), "%[unique-id]"}}})
	}
	// A frontend may inherit the option from its defaults, but haproxy asks only the backend.
	if l := t.options["checkcache"]; l.no > 0 && !t.tcp && s.kind != "frontend" {
		t.rules = append(t.rules, privateCookies(l))
	}
	if t.stats != nil && !t.tcp {
		l := t.stats[0]
		t.rules = append(t.rules, rule{phaseStats, line{no: l.no, file: l.file, raw: "stats", words: []string{"stats"}}})
	}
	if t.table.no > 0 {
		r.counts[s.name] = t.table
	}
	t.orderAfterResponse()
	slices.SortStableFunc(t.rules, byPhase)
	return t
}

// privateCookies returns the rule that takes the place of the line `option checkcache`.
func privateCookies(l line) rule {
	const private = "http-response add-header Cache-Control private if { res.hdr(set-cookie) -m found }"
	return rule{phaseOption, line{no: l.no, file: l.file, raw: l.raw, words: strings.Fields(private)}}
}

// keepCookiesPrivate repeats a backend's `option checkcache` in a frontend that changes
// Cache-Control, because haproxy checks a response after the frontend's rules.
func (t *site) keepCookiesPrivate() {
	const option = "checkcache"
	changesHeader := func(r rule) bool {
		return r.word(0) == "http-response" && strings.EqualFold(r.word(2), "Cache-Control")
	}
	hasRule := t.kind != "frontend" && t.options[option].no > 0
	if t.tcp || hasRule || !slices.ContainsFunc(t.rules, changesHeader) {
		return
	}
	for _, name := range t.backendNames() {
		// If the name is an expression, the frontend's defaults stand in for the backend.
		if l := cmp.Or(t.r.sites[name], t).options[option]; l.no > 0 {
			t.rules = append(t.rules, privateCookies(l))
			slices.SortStableFunc(t.rules, byPhase)
			return
		}
	}
}

// orderAfterResponse puts the `http-after-response` rules before those that respond, unless they
// have to follow an `http-response` for the same header.
func (t *site) orderAfterResponse() {
	const after = "http-after-response"
	phase := phaseAfterResponse
	for _, a := range t.rules {
		if !t.tcp && a.word(0) == after && slices.ContainsFunc(t.rules, func(b rule) bool {
			return b.word(0) == "http-response" && strings.Contains(strings.ToLower(strings.Join(a.from(2), " ")), strings.ToLower(b.word(2)))
		}) {
			phase = phaseOption
			t.r.note(a.line, draft.Changed, "an `http-response` has the same header, so the responses of `http-request` rules get no `"+after+"`", "write `response_headers` in their routes")
		}
	}
	for i, a := range t.rules {
		if a.word(0) == after {
			t.rules[i].phase = phase
		}
	}
}

// take takes in one line.
func (t *site) take(l line) {
	word := strings.ToLower(l.words[0])
	for _, taken := range []func(string, line) bool{t.setting, t.serverSide, t.ruled} {
		if taken(word, l) {
			return
		}
	}
	t.other(word, l)
}

// keep remembers a line, and its comments for the block as a whole.
func (t *site) keep(at *line, l line) bool {
	*at = l
	t.loose = append(t.loose, l.above...)
	return true
}

// setting takes in what concerns clients, or both sides.
func (t *site) setting(word string, l line) bool {
	switch word {
	case "mode":
		t.tcp, t.moded = l.word(1) != "http", true
		if l.word(1) == "health" {
			t.r.note(l, draft.Decide, "skein has no such mode", "a route with `respond { status = 200 }` can respond to health checks")
		}
	case "bind":
		t.binds = append(t.binds, l)
	case "timeout":
		t.time(strings.ToLower(l.word(1)), l.word(2), l)
	case "clitimeout", "srvtimeout", "contimeout":
		t.time(oldTimeouts[word], l.word(1), l)
	case "acl":
		t.acls[l.word(1)] = append(t.acls[l.word(1)], l)
	case "default_backend":
		t.to = l
	case "maxconn":
		return t.keep(&t.maxconn, l)
	case "filter":
		if slices.Contains([]string{"compression", "cache", "fcgi-app"}, l.word(1)) {
			break // other lines say the same
		}
		if l.word(1) != "bwlim-in" && l.word(1) != "bwlim-out" {
			return false
		}
		t.filters[l.word(2)] = l
	case "compression":
		t.loose = append(t.loose, l.above...)
		t.compression = append(t.compression, l)
	case "stats":
		t.statsLine(l)
	case "log":
		t.logs = append(t.logs, l)
	case "log-tag":
		t.logTag = l
	case "no":
		if l.word(1) == "log" {
			t.logs = nil
		}
		t.r.differs(l, "no-option", l.word(2), "")
		delete(t.options, l.word(2))
		if t.asks.word(1) == l.word(2) {
			t.asks = line{}
		}
	case "option":
		t.option(l)
	case "capture":
		t.r.differs(l, "capture", l.word(1), "")
	case "errorfile", "errorloc", "errorloc302", "errorloc303", "errorfiles", "http-error":
		t.pages = append(t.pages, l)
	default:
		return false
	}
	if word != "bind" && word != "acl" && word != "default_backend" {
		t.loose = append(t.loose, l.above...)
	}
	return true
}

// serverSide takes in what concerns servers.
func (t *site) serverSide(word string, l line) bool {
	switch word {
	case "balance":
		return t.keep(&t.balance, l)
	case "use-fcgi-app":
		return t.keep(&t.app, l)
	case "server", "server-template":
		t.servers = append(t.servers, l)
		t.before[place(l)] = slices.Clip(t.defaults)
	case "default-server":
		t.defaults = append(t.defaults, l.from(1)...)
	case "cookie":
		return t.keep(&t.cookie, l)
	case "stick-table":
		t.r.noteUnknownOptions(l, l.from(1), "", "type len size expire peers store srvkey")
		return t.keep(&t.table, l)
	case "stick":
		if t.stick.no > 0 && t.stick.word(2) != l.word(2) && l.word(1) == "on" {
			t.r.note(t.stick, draft.Changed, "a sticky table has one key, which is that of the last rule", "")
		}
		if len(untilCondition(l.words)) < len(l.words) {
			t.r.note(l, draft.Changed, "all requests are sticky, whatever the condition", "")
		}
		return t.keep(&t.stick, l)
	case "http-reuse":
		if l.word(1) == "never" {
			t.r.note(l, draft.Changed, "each request gets a new connection, also the next one of the same client", "")
		}
		return t.keep(&t.reuse, l)
	case "retries":
		return t.keep(&t.retries, l)
	case "retry-on":
		return t.keep(&t.retryOn, l)
	case "http-check":
		switch l.word(1) {
		case "expect", "send", "connect", "comment":
			t.httpRules = append(t.httpRules, l)
		case "disable-on-404":
			t.disableOn404 = l
			t.r.note(l, draft.Changed, "a server that responds with 404 is down, and loses its sticky clients too", "`skein server drain` and an `agent` stop only new clients")
		case "send-state":
			t.r.note(l, draft.Changed, "the check does not send X-Haproxy-Server-State", "")
		default:
			t.r.note(l, draft.Decide, "skein has no such step of a check", "")
		}
	case "dispatch":
		t.servers = append(t.servers, line{no: l.no, file: l.file, raw: l.raw, above: l.above, words: []string{"server", "dispatch", l.word(1)}})
	default:
		return false
	}
	return true
}

// ruled takes in what counts for some requests.
func (t *site) ruled(word string, l line) bool {
	if forServers(l) {
		t.pages = append(t.pages, l)
		return true
	}
	phase := phaseRequest
	switch word {
	case "tcp-request", "tcp-response":
		phase = phaseConnection
	case "block":
		phase = phaseBlock
	case "monitor-uri": // Only the last one counts.
		phase = phaseMonitor
		t.rules = slices.DeleteFunc(t.rules, func(r rule) bool { return r.phase == phaseMonitor })
	case "http-request", "http-response", "http-after-response", "monitor", "rspadd", "rspdel", "rspidel", "rsprep", "rspirep", "rspdeny", "rspideny":
	case "reqadd", "reqdel", "reqidel", "reqrep", "reqirep", "reqdeny", "reqideny", "reqallow", "reqiallow", "reqpass", "reqipass", "reqtarpit", "reqitarpit":
		phase = phaseOldRequest
	case "redirect":
		phase = phaseRedirect
	case "use_backend":
		phase = phaseBackend
	case "use-server":
		t.chosen = append(t.chosen, l)
		return true
	case "force-persist", "ignore-persist":
		t.r.note(l, draft.Decide, "a rule cannot turn stickiness on or off", "write a backend with only that server, and a route to it")
		return true
	default:
		return false
	}
	t.rules = append(t.rules, rule{phase, l})
	return true
}

// other takes in the remaining keywords.
func (t *site) other(word string, l line) {
	t.loose = append(t.loose, l.above...)
	switch word {
	case "disabled":
		t.r.note(l, draft.Decide, "it is disabled in haproxy, and would be active in skein", "delete the block, or keep it to enable it")
	case "source":
		if len(l.words) == 2 && l.word(1) == "0.0.0.0" {
			t.r.note(l, draft.Dropped, whyItself, "")
			break
		}
		t.r.note(l, draft.Decide, "skein connects to servers from its own address", "for http, servers get the client's address in X-Forwarded-For; for tcp, use `proxy_protocol`")
	case "rate-limit":
		t.r.note(l, draft.Decide, "skein limits each client", "write a `limit` with `rate`, and use it in the frontend")
	case "tcp-check":
		t.talk = append(t.talk, l)
	case "unique-id-header":
		t.id = l
	case "log-format":
		t.logFormat = l
	case "external-check":
		if l.word(1) == "command" {
			t.script = l
		} else {
			t.r.note(l, draft.Changed, "scripts get the usual PATH of root", "set another one in the script")
		}
	case "hash-balance-factor":
		t.hashFactor = l
	case "appsession":
		t.stick, t.table = l, l
		t.stick.words = []string{"stick", "on", "req.cook(" + l.word(1) + ")"}
		t.table.words = []string{"stick-table", "expire", l.word(slices.Index(l.words, "timeout") + 1)}
		t.r.note(l, draft.Changed, "a sticky table learns the cookie with exactly this name; sessions in the URL do not count", "")
	case "filter":
		t.r.note(l, draft.Decide, "skein has no such option", "for traces write `traces { url = \"http://127.0.0.1:4318\" }`")
	default:
		t.r.unconverted(l, "proxy", word, "")
	}
}

// oldTimeouts has the present names of keywords that HAProxy has removed.
var oldTimeouts = map[string]string{"clitimeout": "client", "srvtimeout": "server", "contimeout": "connect"}

// time takes in a time-out. A number without a unit is milliseconds.
func (t *site) time(name, value string, l line) {
	d, ok := duration(value)
	if !ok {
		t.r.note(l, draft.Decide, value+" is not a time", "")
		return
	}
	if d > draft.MostTime || d == 0 {
		t.r.note(l, draft.Changed, "a timeout is at most 168h", "")
		d = draft.MostTime
	}
	if strings.HasSuffix(name, "-fin") {
		t.r.note(l, draft.Changed, "half-closed connections have the timeout of their side", "")
		return
	}
	if !slices.Contains(strings.Fields("client server connect tunnel queue check tarpit http-request http-keep-alive"), name) {
		t.r.note(l, draft.Changed, "skein has no such timeout", "")
	}
	t.times[name] = d
}

// duration reads haproxy's times: "5000", "5s", "1m".
func duration(s string) (time.Duration, bool) {
	units := map[string]time.Duration{"": time.Millisecond, "us": time.Microsecond, "ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	s = strings.TrimSuffix(strings.TrimSuffix(s, "in"), "ec") // "15min" and "5sec" were taken once
	digits := strings.TrimRight(s, "usmhd")
	n, ok := number(digits)
	unit, known := units[s[len(digits):]]
	if !ok || !known || n > 1<<40 {
		return 0, false
	}
	return time.Duration(n) * unit, true
}

// sorted are the keys of a map, for a steady result.
func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
