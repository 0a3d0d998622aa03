package haproxy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// proxies makes frontends and backends of the sections, in their order.
func (r *reader) proxies(all []*section) {
	var sites []*site
	for _, s := range all {
		if !slices.Contains(proxies, s.kind) {
			continue
		}
		sites = append(sites, r.read(s))
	}
	r.all = sites
	named := map[string]bool{}
	for _, t := range sites {
		for _, name := range t.backendNames() {
			named[name] = named[name] || name != t.name || t.kind == "frontend"
		}
	}
	for _, t := range sites {
		s := t.section
		if t.shared = s.kind == "listen" && named[s.name]; t.shared && len(t.binds) == 0 && !strings.Contains(t.word(2), ":") {
			s.kind = "backend"
		}
		if s.kind == "backend" || len(t.servers) > 0 {
			r.sites[s.name] = t
			r.names[s.name] = draft.Unique(draft.Name(s.name), r.taken)
			if r.names[s.name] != s.name {
				r.note(s.line, draft.Changed, "a name can only have letters, digits, - _ and .", "it is "+r.names[s.name]+" now")
			}
		}
	}
	for _, t := range sites {
		t.upgrade()
		t.bufferInBackends()
		t.keepCookiesPrivate()
	}
	for _, t := range sites {
		t.followFrontends()
	}
	if len(r.resolvers) > 0 {
		r.draft.SetResolver(r.resolvers) // HAProxy's files are read first.
	}
	r.defaults(all)
	for _, t := range sites {
		if t.kind != "backend" {
			r.frontend(t)
		}
		if r.sites[t.name] == t {
			r.draft.Parts = append(r.draft.Parts, t.backendOf())
		}
	}
	for _, t := range sites {
		if t.kind == "backend" {
			t.refusedInBackend()
		}
	}
}

// bufferInBackends passes `option http-buffer-request` of a frontend on to its backends.
func (t *site) bufferInBackends() {
	const option = "http-buffer-request"
	for _, name := range t.backendNames() {
		if l, to := t.options[option], t.r.sites[name]; l.no > 0 && (to == nil || to.options[option].no == 0) {
			t.r.note(l, draft.Changed, "skein buffers requests for a backend: those that this frontend names have `buffer_requests`", "")
			if to != nil {
				to.options[option] = l
			}
		}
	}
}

// backendNames are the backends that a section names.
func (t *site) backendNames() (names []string) {
	if t.to.no > 0 {
		names = append(names, t.to.word(1))
	}
	for _, ru := range t.rules {
		if ru.words[0] == "use_backend" {
			names = append(names, ru.word(1))
		}
	}
	return names
}

// defaults makes a block of the time-outs that the first `defaults` has. What counts for a section is written there where it differs.
func (r *reader) defaults(all []*section) {
	i := slices.IndexFunc(all, func(s *section) bool { return s.kind == "defaults" })
	if i < 0 {
		return
	}
	t := r.read(all[i])
	times := draft.Times{}
	for word, to := range map[string][]string{"client": {"client"}, "server": {"server", "response"}, "connect": {"connect"}, "http-request": {"headers"}, "http-keep-alive": {"idle"}, "tunnel": {"tunnel"}} {
		for _, w := range to {
			if d := t.times[word]; d > 0 {
				times[w] = d
			}
		}
	}
	r.draft.Defaults = &draft.Defaults{Above: append(slices.Clone(all[i].above), t.loose...), Times: times}
	if r.onePage = sharedPages(all); r.onePage {
		r.pagesOf(&r.draft.Defaults.Rest, t.pages)
	}
}

// backend is our name of a backend that the file names.
func (r *reader) backend(name string) (string, error) {
	if n := r.names[name]; n != "" {
		return n, nil
	}
	return "", &impossible{fmt.Sprintf("there is no backend %q", name), "give the file that has it too"}
}

// yields reports whether t has nothing to serve, and a section that has binds the address of l too.
// HAProxy permits that, and the kernel shares the connections between the two.
func (t *site) yields(l line, all []*site) bool {
	serves := func(s *site) bool { return len(s.servers) > 0 || s.backendNames() != nil }
	address := func(l line) string { return strings.TrimPrefix(strings.TrimPrefix(l.word(1), "*"), "0.0.0.0") }
	return !serves(t) && len(t.rules) == 0 && slices.ContainsFunc(all, func(other *site) bool {
		return serves(other) && slices.ContainsFunc(other.binds, func(o line) bool { return address(o) == address(l) })
	})
}

// noteClosedPorts reports a frontend that is left out, because it has no server.
func (t *site) noteClosedPorts() {
	shared := 0
	for _, l := range t.binds {
		if t.yields(l, t.r.all) {
			shared++
			t.r.note(l, draft.Changed, "this frontend has no server, so skein gives all connections to the other frontend "+
				"with this address; haproxy shares them between the two", "")
		}
	}
	if shared == 0 || shared < len(t.binds) {
		t.r.note(t.section.line, draft.Changed, draft.NoListener.Why, "")
	}
}

// frontend makes the part of a section that faces clients.
func (r *reader) frontend(t *site) {
	f := &draft.Frontend{Original: t.name, Place: place(t.section.line), Above: t.section.above, Name: draft.Unique(draft.Name(t.name), r.frontends), TCP: t.tcp, Times: draft.Times{}}
	f.AppendsClient = t.appendsClient()
	bounds := t.bindings()
	sniffs := t.byProtocol(f)
	f.Rules = append(t.drafted(), f.Rules...)
	t.made = slices.Clone(f.Rules)
	if !sniffs {
		f.Backend = t.last()
		t.forSilentClients(f)
	}
	f.AboveLast = t.to.above
	if f.Backend == "" && !slices.ContainsFunc(f.Rules, func(r draft.Rule) bool { _, change := r.Do.(draft.Change); return !change }) {
		t.noteClosedPorts()
		return
	}
	if f.Backend == "" && t.servesStats() && onlyStatistics(t.section) {
		if !f.Rules[len(f.Rules)-1].When.IsAlways() {
			r.caveat(t.line, noOtherPath)
		}
	} else if f.Backend == "" && !t.tcp { // as haproxy answers what no rule has taken
		f.Rules = append(f.Rules, draft.Rule{Place: place(t.section.line), Name: "nothing", When: draft.Always, Do: draft.Respond{Status: 503}})
	}
	if bounds = t.free(bounds); len(bounds) == 0 {
		r.note(t.section.line, draft.Decide, "it has no port left", "give it another port, or delete it")
		return
	}
	if t.servesStats() {
		r.draft.Node.Statistics = cmp.Or(r.draft.Node.Statistics, bounds[0].listeners[0].Address)
	}
	maps.Copy(f.Times, t.clientTimes())
	t.frontendOptions(f)
	t.noteAppendedClient()
	t.noteReusedConnections()
	t.refusals(f)
	byPort := t.tcp && slices.ContainsFunc(f.Rules, func(ru draft.Rule) bool { return ru.When.AsksFor("port") })
	if byPort {
		bounds = eachPort(bounds)
		r.note(t.section.line, draft.Changed, "its rules depend on the port, so there is a frontend for each port", "")
	} else if t.tcp {
		t.tcpRules(f)
	}
	if !t.tcp {
		pages := t.pages
		if r.onePage {
			pages = t.section.own(pages)
		}
		r.pagesOf(&f.Rest, pages)
	}
	for i, b := range bounds {
		part := *f
		if byPort {
			part.Name = draft.Unique(f.Name+"-"+strconv.Itoa(b.listeners[0].Port), r.frontends)
			f.Above = nil
		} else if i > 0 {
			part.Name, part.Above = draft.Unique(f.Name+"-"+strconv.Itoa(i+1), r.frontends), nil
			r.note(line{no: b.listeners[0].Line, file: b.listeners[0].File, raw: t.lineAt(b.listeners[0].Place)}, draft.Changed,
				"all ports of a frontend have the same options, so this one became frontend "+part.Name, "")
		}
		part.Listeners, part.Rules = b.listeners, slices.Clone(f.Rules)
		if part.Rest.Items = slices.Clone(f.Rest.Items); byPort && !t.onPort(&part, b.listeners[0].Port) {
			continue
		}
		shared := part.Rest.Items
		part.Rest.Items = append([]draft.Item{{Above: t.loose}}, b.options...)
		t.loose = nil
		if len(b.proxied) > 0 {
			r.proxied(&part, b.proxied[0], t.refused)
			t.noteProxied(b.proxied[0], byPort)
		}
		t.secureRedirect(&part)
		part.Rest.Items = append(part.Rest.Items, shared...)
		r.draft.Parts = append(r.draft.Parts, &part)
	}
}

// last is the backend for what no rule has taken.
func (t *site) last() string {
	if t.to.no == 0 {
		if t.r.sites[t.name] == t && len(t.servers) > 0 {
			return t.r.names[t.name]
		}
		return ""
	}
	if to := t.r.sites[t.to.word(1)]; t.tcp && to != nil && to.refusesEverybody() {
		return "" // A tcp frontend closes the connections that no route takes.
	}
	name, err := t.r.backend(t.to.word(1))
	if err != nil {
		t.r.note(t.to, draft.Decide, err.Error(), "give the file that has it too")
	}
	return name
}

// free leaves out listeners that another section has. haproxy lets both listen, and the kernel chooses between them.
func (t *site) free(all []*bound) []*bound {
	mine := map[string]*draft.Listener{}
	for _, b := range all {
		left := make([]draft.Listener, 0, len(b.listeners)) // with room for all: mine points into it
		for _, l := range b.listeners {
			key := l.Address + " " + strconv.Itoa(l.Port)
			if other := t.r.listens[key]; other != nil && other != t.section {
				t.r.note(line{no: l.Line, file: l.File, raw: t.raw}, draft.Decide, fmt.Sprintf("%[2]s %[3]q already has port %[1]d", l.Port, other.kind, other.name), "give it another port, or make one frontend of both")
				continue
			}
			t.r.listens[key] = t.section
			if first := mine[key]; first != nil {
				if l.TLS && !first.TLS {
					t.r.note(line{no: l.Line, file: l.File, raw: t.lineAt(l.Place)}, draft.Changed, fmt.Sprintf("port %d is listed twice, once without TLS; it now has TLS", l.Port), "")
					*first = l
				}
				continue
			}
			left = append(left, l)
			mine[key] = &left[len(left)-1]
		}
		b.listeners = left
	}
	return slices.DeleteFunc(all, func(b *bound) bool { return len(b.listeners) == 0 })
}

// idleLimit returns `timeout client` or `timeout server`. Without one, HAProxy waits for ever.
func (t *site) idleLimit(side string) time.Duration { return cmp.Or(t.times[side], draft.MostTime) }

// clientTimes are a frontend's time-outs.
func (t *site) clientTimes() draft.Times {
	times := draft.Times{"client": t.idleLimit("client")}
	if d := t.times["http-request"]; d > 0 {
		times["headers"] = d
	}
	if d := t.times["http-keep-alive"]; d > 0 {
		times["idle"] = d
	}
	return times
}

func (t *site) frontendOptions(f *draft.Frontend) {
	if n, ok := number(t.maxconn.word(1)); ok && n > 0 && t.kind != "backend" {
		f.Rest.Set("max_connections", strconv.Itoa(n))
	}
	if t.closesClients() && !t.tcp {
		f.Rest.Set("keepalive_requests", "1")
	}
	if len(t.proxies) > 0 && !t.tcp {
		b := &draft.Block{Kind: "list", Name: draft.Unique(f.Name+"-proxies", t.r.lists)}
		b.SetNetworks(t.proxies)
		t.r.draft.Parts = append(t.r.draft.Parts, b)
		f.Rest.Set("trusted", draft.Quote(b.Name))
		if t.lastForwarded {
			f.Rest.Set("client_header", `"X-Forwarded-For"`)
		}
	}
	if len(t.everybody) > 0 {
		f.Rest.Set("limit", draft.OneOrList(t.everybody))
	}
	t.r.logged = append(t.r.logged, t)
}

// tcpRules keeps the rules that a tcp frontend can have.
func (t *site) tcpRules(f *draft.Frontend) {
	f.Rules = slices.DeleteFunc(f.Rules, func(ru draft.Rule) bool {
		if t.leadsNowhere(ru) {
			t.dropTCPRule(f, ru, "a tcp frontend cannot refuse clients by a backend without servers")
			return true
		}
		if _, mapped := ru.Do.(draft.Mapped); t.decrypts() && (mapped || ru.When.AsksFor("sni") || ru.When.AsksFor("alpn")) {
			t.dropTCPRule(f, ru, "a tcp frontend cannot both terminate TLS and choose by the name in the handshake")
			return true
		}
		_, to := ru.Do.(draft.To)
		if _, mapped := ru.Do.(draft.Mapped); mapped && ru.When.IsAlways() {
			return false
		}
		change, changes := ru.Do.(draft.Change)
		if changes && ru.When.IsAlways() || (to || changes && change.Priority != nil) && (ru.When.FitsTCP() || ru.When.About("sni", "alpn", "protocol")) {
			return false
		}
		t.dropTCPRule(f, ru, "a tcp frontend can choose a backend only by addresses, healthy servers, and whole names in the TLS handshake")
		return true
	})
	if f.Backend == "" && len(f.Rules) > 0 {
		if to, is := f.Rules[len(f.Rules)-1].Do.(draft.To); is && f.Rules[len(f.Rules)-1].When.IsAlways() {
			f.Backend, f.Rules = to.Backend, f.Rules[:len(f.Rules)-1]
		}
	}
}

func (t *site) lineAt(p draft.Place) string {
	for _, l := range t.lines {
		if l.no == p.Line {
			return l.raw
		}
	}
	return t.raw
}

// secureRedirect makes `redirect = "https"` of the rule that sends everybody there, in a frontend that has both.
func (t *site) secureRedirect(f *draft.Frontend) {
	plain := slices.ContainsFunc(f.Listeners, func(l draft.Listener) bool { return !l.TLS })
	secure := slices.ContainsFunc(f.Listeners, func(l draft.Listener) bool { return l.TLS })
	for i, ru := range f.Rules {
		if plain && secure {
			if status, is := toHTTPS(ru); is && i == 0 {
				f.Rest.Set("redirect", `"https"`, ru.Above...)
				if status != 308 {
					f.Rest.Set("redirect_status", strconv.Itoa(status))
				}
				f.Rules = f.Rules[1:]
				return
			}
			continue
		}
		f.Rules[i].When = ru.When.Known(`scheme == "https"`, secure) // there is one kind of listener alone
	}
}

// backendOf makes the part of a section that faces servers.
func (t *site) backendOf() *draft.Backend {
	b := &draft.Backend{Original: t.name, Place: place(t.section.line), Name: t.r.names[t.name], TCP: t.tcp, Times: draft.Times{}, Closed: draft.Respond{Status: 503}}
	b.AppendsClient = t.appendsClient()
	if t.kind == "backend" {
		b.Above = t.section.above
		b.Rules = t.drafted()
		t.backendPages(b)
	} else {
		b.Rules = t.asBackend()
	}
	servers := t.redirecting(b, t.serversOf())
	b.Rest.Items = []draft.Item{{Above: t.loose}}
	b.Rest.Add(t.programs())
	single := t.oneWriter(b, servers)
	if !single {
		t.balanced(b)
		t.sticky(b, servers)
	}
	b.Rest.Add(t.secured(servers))
	if p := t.agree(servers, "the PROXY protocol", func(s *server) string { return s.proxy }); p != "" {
		b.Rest.Set("proxy_protocol", draft.Quote(p))
	}
	if t.agree(servers, "HTTP/2", func(s *server) string { return strconv.FormatBool(s.http2) }) == "true" && !t.tcp {
		b.Rest.Set("http2", "true")
		t.r.note(servers[0].line, draft.Changed, "WebSockets and other upgrades reach these servers by HTTP/1.1", "")
	} else if !t.tcp && t.closesServers() && !slices.ContainsFunc(t.users(), isTCP) {
		b.Rest.Set("reuse_connections", "false")
	}
	if !t.tcp {
		b.Rest.Set("rewrite_redirects", "false")
	}
	backups := slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return !s.backup })
	if _, all := t.options["allbackups"]; !all && !single && (len(backups) > 1 || len(backups) == 1 && backups[0].size > 1) {
		b.Rest.Set("backups", `"first"`)
	}
	check := t.trackedCheck(servers)
	if check == nil {
		check = t.checkOf(servers)
	}
	if check == nil && single {
		check = &draft.Block{Kind: "check", Name: "tcp"}
		t.r.note(t.stick, draft.Changed, "skein checks all of them, because the nodes have to agree that a server has failed", "")
	}
	if t.agree(servers, "`on-marked-down`", func(s *server) string { return strconv.FormatBool(s.closes) }) == "true" {
		if check != nil || t.agentOf(servers) != nil {
			b.Rest.Set("on_down", `"close"`)
		} else {
			t.r.note(servers[0].line, draft.Dropped, "`on-marked-down`: without a check, haproxy never finds a server down", "")
		}
	}
	if len(servers) > 0 && t.asksPatroni(check) {
		check.Set("standby_path", `"/replica"`)
		bearPauses(check, servers[0])
	}
	b.Rest.Add(check)
	b.Rest.Add(t.agentOf(servers))
	if len(servers) > 0 {
		t.agree(servers, "`slowstart`", func(s *server) string { return s.times["slowstart"].String() })
		if d := servers[0].times["slowstart"]; d > 0 && single {
			t.r.note(servers[0].line, draft.Dropped, "`slowstart`: one server gets all clients at once", "")
		} else if d > 0 {
			b.Rest.Set("slow_start", draft.Quote(draft.Duration(min(max(d, 100*time.Millisecond), time.Hour))))
		}
	}
	t.serverTimes(b)
	t.limits(b)
	taken := map[string]bool{}
	for _, s := range servers {
		if sb := t.serverBlock(s, taken); sb != nil {
			b.Servers = append(b.Servers, sb)
		}
	}
	if !t.followsSentinels(check, servers) {
		t.useServers(b)
	}
	return b
}

// asBackend are the rules of a listen for requests that another frontend sends there: all but `use_backend`.
func (t *site) asBackend() (rules []draft.Rule) {
	for _, re := range t.refused {
		if t.shared && re.word(1) == "content" {
			t.r.note(re.line, draft.Decide, "it does not apply to clients of the other frontends that use these servers", "write the list in those frontends too")
		}
	}
	if t.tcp {
		return nil
	}
	if t.shared && len(t.everybody) > 0 {
		rules = one("", draft.Always, draft.Change{Limits: t.everybody})
	}
	for _, ru := range t.made {
		switch ru.Do.(type) {
		case draft.To, draft.Mapped:
		default:
			rules = append(rules, ru)
		}
	}
	return rules
}

func (t *site) serverTimes(b *draft.Backend) {
	if d := t.times["connect"]; d > 0 {
		b.Times["connect"] = d
	}
	b.Times["server"] = t.idleLimit("server")
	if !t.tcp {
		b.Times["response"] = b.Times["server"]
	}
	if d := t.times["tunnel"]; d > 0 {
		b.Times["tunnel"] = d
	}
	if d := t.times["queue"]; d > 0 {
		q := &draft.Block{Kind: "queue"}
		q.Set("timeout", draft.Quote(draft.Duration(min(max(d, time.Millisecond), draft.MostTime))))
		b.Rest.Add(q)
	}
}

// limits writes how much a backend takes on, and how often a request is tried.
func (t *site) limits(b *draft.Backend) {
	retries := &draft.Block{Kind: "retries"}
	if n, ok := number(t.retries.word(1)); ok && t.retries.no > 0 && n != 3 { // which haproxy does by itself, as skein does two
		retries.Set("attempts", strconv.Itoa(min(n, 10)))
	}
	if t.retryOn.no > 0 {
		var on []string
		for _, w := range t.retryOn.from(1) {
			known := map[string]string{"conn-failure": "connect", "empty-response": "closed", "response-timeout": "timeout", "junk-response": "closed"}[w]
			if strings.HasPrefix(w, "50") && w != "501" {
				known = w
			}
			if w == "all-retryable-errors" {
				on = []string{"connect", "closed", "timeout", "500", "502", "503", "504"}
			}
			if known == "" && w != "all-retryable-errors" && w != "none" {
				t.r.note(t.retryOn, draft.Changed, "skein does not try another server after `"+w+"`", "")
			}
			if known != "" && !slices.Contains(on, known) {
				on = append(on, known)
			}
		}
		if len(on) > 0 {
			retries.Set("on", draft.OneOrList(on))
		} else { // skein's default would repeat requests that HAProxy does not.
			retries = &draft.Block{Kind: "retries"}
			retries.Set("attempts", "0")
		}
	}
	b.Rest.Add(retries)
}
