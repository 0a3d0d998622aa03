package haproxy

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// drafted are a section's rules in the order in which they count. What cannot be carried over is noted, and left out.
func (t *site) drafted() (rules []draft.Rule) {
	if t.closed {
		rules = one("closed", draft.Equal("scheme", "https"), draft.Respond{Status: 403})
	}
	if c := t.compressed(); len(c) > 0 {
		rules = append(rules, draft.Rule{When: draft.Always, Do: draft.Change{Compression: c}})
	}
	passed := map[string]draft.Cond{} // who is past the rest of the rules of a kind
	for _, ru := range t.rules {
		l := ru.line
		if failsMonitor(l) { // see monitor
			t.loose = append(t.loose, l.above...)
			continue
		}
		if t.tcp && needsHTTP(l) {
			t.ignoredInTCP(l)
			continue
		}
		t.now, t.counting = l, !t.tcp || ru.phase == phaseBackend
		when, err := t.when(l.words)
		kind, passes := t.passes(l)
		if ru.phase == phaseOption {
			kind = ""
		}
		if past, some := passed[kind]; some && err == nil && !passes {
			when = draft.And(when, draft.Not(past))
		}
		if passes && err == nil {
			if past, some := passed[kind]; some {
				when = draft.Or(past, when)
			}
			passed[kind] = when
			t.loose = append(t.loose, l.above...)
			continue
		}
		if err == nil && when.IsNever() {
			continue
		}
		var made []draft.Rule
		direct := len(t.proxies) == 0
		if err == nil {
			made, err = t.rule(l, when)
		}
		if direct && len(t.proxies) > 0 {
			t.beforeSetSrc(rules)
		}
		for _, m := range made {
			if m.When.AsksFor(draft.Authenticated) {
				err = &impossible{"a condition cannot check whether a user has logged in", "write `auth` in the frontend or a route"}
			} else if m.When.AsksFor(draft.Surplus) {
				err = whyCounted
			} else if m.When.AsksFor(draft.Answered) {
				err = &impossible{"this condition on the response was not converted", "write `when` in `response_headers`"}
			}
		}
		if _, some := passed[kind]; err != nil && !some {
			if made = t.byResponse(l); made != nil {
				err = nil
			}
		}
		if err != nil {
			past, some := passed[kind]
			if !some {
				past = draft.Never
			}
			rules = append(rules, t.unconverted(l, err, past)...)
			continue
		}
		if kind == "use_backend" && strings.Contains(l.word(1), "%[") {
			t.skipLaterBackends(l, passed)
		}
		if len(made) == 0 {
			t.loose = append(t.loose, l.above...)
			continue
		}
		for i := range made {
			made[i].Place, made[i].Said = place(l), l.raw
			made[i].ServersOnly = l.word(0) == "http-response" || strings.HasPrefix(l.word(0), "rsp")
			if i == 0 {
				made[i].Above = append(slices.Clone(l.above), made[i].Above...)
			}
		}
		rules = append(rules, made...)
	}
	return eachForItsPaths(rules)
}

func needsHTTP(l line) bool {
	word := strings.ToLower(l.words[0])
	return word != "use_backend" && !strings.HasPrefix(word, "tcp-")
}

// ignoredInTCP notes a rule for requests in a section that has none.
func (t *site) ignoredInTCP(l line) {
	t.loose = append(t.loose, l.above...)
	switch {
	case slices.ContainsFunc(t.backendNames(), func(n string) bool { return t.r.sites[n] != nil && !t.r.sites[n].tcp }):
		t.r.note(l, draft.Decide, "it needs `mode http`, which only some of the backends have", "use a separate port or address for those")
	case t.moded:
		t.r.note(l, draft.Changed, "haproxy ignores it in `mode tcp`, so it is left out", "")
	default:
		t.r.note(l, draft.Decide, "it needs `mode http`, and no line says the mode", "give the file with the `defaults` too")
	}
}

// eachForItsPaths restricts rules that change a path by an expression to the paths that it matches, if there are several: a route has one `rewrite`.
func eachForItsPaths(rules []draft.Rule) []draft.Rule {
	var moving []int
	for i, r := range rules {
		if c, is := r.Do.(draft.Change); is && c.MovesPath() {
			moving = append(moving, i)
		}
	}
	for _, i := range moving {
		if expr := rules[i].Do.(draft.Change).Matching; len(moving) > 1 && expr != "" && !rules[i].When.AsksFor("path") {
			rules[i].When = draft.And(rules[i].When, draft.Matches("path", expr))
		}
	}
	return rules
}

// replacing changes the paths that an expression matches.
func replacing(expr string, with draft.Text) draft.Change {
	for i := range with {
		with[i].Plain = groups(with[i].Plain)
	}
	c := change("replace", "["+draft.Quote(expr)+", "+with.String()+"]")
	c.Matching = expr
	return c
}

// passes reports whether a rule lets requests past the other rules of its kind. Connections, about which nothing but their addresses is known, have lists.
func (t *site) passes(l line) (kind string, passes bool) {
	switch word := strings.ToLower(l.words[0]); {
	case word == "use_backend":
		return word, false
	case word == "http-request":
		return word, strings.EqualFold(l.word(1), "allow")
	case word == "tcp-request" && l.word(1) == "content" && !t.tcp:
		return word, l.word(2) == "accept"
	}
	return "", false
}

// one is a rule that does what do says.
func one(name string, when draft.Cond, do draft.Action) []draft.Rule {
	return []draft.Rule{{Name: name, When: when, Do: do}}
}

// rule turns a line into rules; none when skein does by itself what it says.
func (t *site) rule(l line, when draft.Cond) ([]draft.Rule, error) {
	if action := strings.ToLower(l.word(1)); (action == "set-header" || action == "add-header") && strings.Contains(l.word(3), overTLS) {
		return t.byScheme(l, when)
	}
	switch word := strings.ToLower(l.words[0]); word {
	case "use_backend":
		return t.use(l, when)
	case "redirect":
		return t.redirect(l.from(1), when)
	case "stats":
		return t.statsRules(), nil
	case "option":
		t.r.note(l, draft.Decide, "skein cannot refuse or remove headers by the characters of their names; until you decide, all requests get 503",
			"`remove` and `set` of `request_headers` also cover the spellings with _; write them, and delete the route `undecided`")
		return []draft.Rule{draft.Closed(place(l), when)}, nil
	case "block":
		return one("deny", when, draft.Respond{Status: 403}), nil
	case "monitor-uri":
		return t.monitor(l.word(1)), nil
	case "http-request":
		return t.httpRequest(l, when)
	case "http-response", "http-after-response":
		if strings.EqualFold(l.word(1), "set-bandwidth-limit") {
			return t.bandwidth(untilCondition(l.from(2)), when)
		}
		if t.http3() && draft.AnnouncesHTTP3(l.word(2), l.word(3)) {
			return nil, nil // as skein does by itself
		}
		return response(l, when)
	case "tcp-request", "tcp-response":
		return t.tcpRequest(l, when)
	default:
		return t.old(word, l, when)
	}
}

// use is a way to a backend. A backend may be named by the request itself.
func (t *site) use(l line, when draft.Cond) ([]draft.Rule, error) {
	name := l.word(1)
	if strings.Contains(name, "%[") {
		return t.dynamic(name, when)
	}
	to, err := t.r.backend(name)
	if err != nil {
		return nil, err
	}
	return one(routeName(l, name), when, draft.To{Backend: to}), nil
}

// routeName calls a route as the acl that leads there, which says more than the backend does when there is one alone.
func routeName(l line, backend string) string {
	i := slices.IndexFunc(l.words, func(w string) bool { return w == "if" })
	if i > 0 && len(l.words) == i+2 && !strings.HasPrefix(l.words[i+1], "!") {
		return l.words[i+1]
	}
	return backend
}

// httpRequest is a rule of `http-request`.
func (t *site) httpRequest(l line, when draft.Cond) ([]draft.Rule, error) {
	args := untilCondition(l.from(2))
	arg := func(i int) string {
		if i < len(args) {
			return args[i]
		}
		return ""
	}
	if when.AsksFor(draft.Surplus) {
		return t.denyMore(l, args, when)
	}
	switch action := strings.ToLower(l.word(1)); action {
	case "deny", "tarpit":
		return t.denial(l, action, args, when), nil
	case "reject", "silent-drop":
		return one("drop", when, draft.Drop{Silent: action == "silent-drop"}), nil
	case "set-bandwidth-limit":
		return t.bandwidth(args, when)
	case "redirect":
		return t.redirect(l.from(2), when)
	case "return":
		return t.answer(l, args, when)
	case "set-header", "add-header", "replace-header", "replace-value", "del-header":
		if strings.EqualFold(arg(0), "Connection") || strings.EqualFold(arg(0), "Keep-Alive") {
			t.r.note(l, draft.Dropped, whyKeep, "")
			return nil, nil
		}
		return t.requestHeader(l, action, args, when)
	case "use-service":
		if arg(0) != "prometheus-exporter" {
			return nil, &impossible{"skein has no service " + arg(0), "let a server do it"}
		}
		t.r.caveat(l, fewerMetrics)
		return one("metrics", when, draft.To{Backend: t.r.service(l, &draft.Block{Kind: "haproxy", Name: "metrics"})}), nil
	case "set-path", "set-pathq", "set-uri":
		if search, with, ok := substituted(arg(0)); ok {
			t.noteQuery(l, search, false)
			t.noteLostSlash(l, search, with)
			return one("", when, replacing(search, draft.Plain(with))), nil
		}
		to, err := text(arg(0))
		if action != "set-path" && !slices.ContainsFunc(to, func(p draft.Piece) bool { return strings.Contains(p.Plain, "?") || strings.Contains(p.Value, "uri") }) {
			to = append(to, draft.Plain("?")...) // This removes the query.
		}
		return one("", when, change("path", to.String())), err
	case "replace-path", "replace-pathq", "replace-uri":
		t.noteQuery(l, arg(0), true)
		t.noteLostSlash(l, arg(0), arg(1))
		with, err := text(arg(1))
		return one("", when, replacing(draft.Whole(arg(0)), with)), err
	case "set-query":
		q, err := text(arg(0))
		return one("", when, change("path", append(append(draft.Value("path"), draft.Plain("?")...), q...).String())), err
	case "auth":
		return t.auth(l, args, when)
	case "set-priority-class":
		return priority(arg(0), when)
	case "set-priority-offset":
		return nil, &impossible{"requests with the same priority are served in their order of arrival", "write `priority` in a route"}
	case "cache-use":
		return t.cache(arg(0), when)
	case "set-nice":
		t.r.note(l, draft.Dropped, "skein does not need this", "")
		return nil, nil
	case "set-src":
		return nil, t.believed(l, arg(0), when)
	case "track-sc0", "track-sc1", "track-sc2":
		t.r.note(l, draft.Dropped, "a `limit` does its own counting", "")
		return nil, nil
	case "sc-inc-gpc0", "sc-inc-gpc1":
		return nil, whyCounted
	default:
		if t.r.differs(l, "http-request", action, "") {
			return nil, nil
		}
		if name, is := assigned(l); is && t.r.vars[name] != "" {
			return nil, nil // its value stands where the variable stood
		}
		return nil, &impossible{"skein has no `http-request " + action + "`", ""}
	}
}

var (
	characterClass = draft.Pattern(`\[[^]]*\]`)
	aboutQuery     = draft.Pattern(`\\\?|[=&]`)
	capturesRest   = draft.Pattern(`\.[*+]\)[)?$]*$`)
)

// noteQuery notes a replacement for which it matters that HAProxy's expression sees the query too.
// whole says that the parts which it does not match are lost.
func (t *site) noteQuery(l line, expr string, whole bool) {
	const why = "skein applies the expression to the path alone, and keeps the query"
	switch {
	case strings.HasSuffix(l.word(1), "-path"):
	case aboutQuery().MatchString(characterClass().ReplaceAllString(expr, "")):
		t.r.note(l, draft.Decide, why, "write a route with a condition on `query`, and `rewrite { path = ... }`")
	case whole && !capturesRest().MatchString(expr):
		t.r.note(l, draft.Changed, why, "")
	}
}

// stripsName matches an expression and a replacement that remove the beginning of a path, and
// leave a rest that need not begin with a slash.
var stripsName = draft.Pattern(`^\^?/[\w/.-]*(\(\.[*+]\)\??\$? \\1| )$`)

// noteLostSlash notes a replacement of which HAProxy may make a request that servers refuse.
func (t *site) noteLostSlash(l line, expr, with string) {
	if stripsName().MatchString(expr + " " + with) {
		t.r.note(l, draft.Changed, "if the new path does not begin with a slash, skein adds one; haproxy sends an invalid request",
			"make sure that access rules also cover such paths, as /apiadmin for /api/admin")
	}
}

// denial is the answer of `deny` and `tarpit`, which may say what `return` does. Clients are refused even if skein cannot say that.
func (t *site) denial(l line, action string, args []string, when draft.Cond) []draft.Rule {
	args = slices.Clone(args)
	if i := slices.Index(args, "deny_status"); i >= 0 {
		args[i] = "status"
	}
	rules, err := t.answer(l, args, when)
	if err != nil {
		t.r.note(l, draft.Changed, "clients get the status alone: "+err.Error(), "")
		rules = one("", when, draft.Respond{})
	}
	do := rules[0].Do.(draft.Respond)
	if do.Status = status(args, "status", 403); action == "tarpit" {
		do.Status, do.Delay = status(args, "status", 500), t.tarpit()
	}
	rules[0].Name, rules[0].Do = action, do
	return rules
}

// believed has the frontend find its clients in X-Forwarded-For, where the proxies in front write them.
func (t *site) believed(l line, from string, when draft.Cond) error {
	const way = "write the proxies in front of skein into `trusted`, and another header into `client_header`"
	nets, inside, ok := when.Networks()
	if when.IsAlways() {
		nets, inside, ok = []string{"0.0.0.0/0", "::/0"}, true, true
		t.r.note(l, draft.Changed, "as in haproxy, every client of this port can claim another address", "write the addresses of the proxies in front into the list")
	}
	if !strings.Contains(strings.ToLower(from), "(x-forwarded-for") || !ok || !inside || t.kind == "backend" {
		return &impossible{"only a frontend's rule for X-Forwarded-For is converted", way}
	}
	switch m := numberedHeader().FindStringSubmatch(from); {
	case m == nil || m[2] == "-1":
		t.lastForwarded = true
	case m[2] != "1":
		return &impossible{"skein does not count the addresses in X-Forwarded-For", way}
	case !when.IsAlways():
		t.r.note(l, draft.Changed, "the client is the last address in X-Forwarded-For that is not trusted", "")
	}
	t.proxies = append(t.proxies, nets...)
	return nil
}

// beforeSetSrc adapts the rules above `set-src`, whose `src` is the address that has connected.
func (t *site) beforeSetSrc(rules []draft.Rule) {
	for _, r := range rules {
		if r.When.AsksFor("client") && !strings.Contains(r.Said, "-response ") {
			t.r.note(line{no: r.Line, file: r.File, raw: r.Said}, draft.Decide, "before `set-src`, haproxy compares the proxy in front, and skein the client in X-Forwarded-For",
				"compare `peer` in its condition, or restrict the proxies in a firewall")
		}
		c, _ := r.Do.(draft.Change)
		for _, f := range slices.Concat(c.Request.Set, c.Request.Add) {
			if i := slices.Index(f.Value, draft.Piece{Value: "client"}); i >= 0 && !strings.EqualFold(f.Name, "X-Forwarded-For") {
				f.Value[i].Value = "peer"
			}
		}
	}
}

// denyMore is a rule that refuses clients who do too much.
func (t *site) denyMore(l line, args []string, when draft.Cond) ([]draft.Rule, error) {
	switch action := strings.ToLower(l.word(1)); action {
	case "deny", "return", "tarpit":
		word, usual := "deny_status", 403
		if action == "return" {
			word, usual = "status", 200
		} else if action == "tarpit" {
			usual = 500
		}
		n := status(args, word, status(args, "status", usual))
		return t.limited(l, when, func(b *draft.Block) {
			if n >= 400 && n != 429 {
				b.Set("status", strconv.Itoa(n))
			}
			if action == "tarpit" {
				b.Set("delay", draft.Quote(draft.Duration(t.tarpit())))
			}
		})
	case "reject", "silent-drop":
		return t.limited(l, when, dropped(action == "silent-drop"))
	}
	return nil, whyCounted
}

// dropped has a limit answer the surplus with nothing.
func dropped(silent bool) func(*draft.Block) {
	return func(b *draft.Block) {
		b.Set("drop", draft.Quote(map[bool]string{true: "silent", false: "reset"}[silent]))
	}
}

var regsub = draft.Pattern(`^%\[(?:path|pathq|url),regsub\((.*)\)\]$`)

// substituted reads %[path,regsub(SEARCH,REPLACE)], which changes a part of the path.
func substituted(s string) (search, with string, ok bool) {
	m := regsub().FindStringSubmatch(s)
	if m == nil || strings.Contains(m[1], "%[") {
		return "", "", false
	}
	args := strings.Split(strings.ReplaceAll(m[1], `\,`, "\x00"), ",")
	for i, a := range args {
		args[i] = strings.ReplaceAll(strings.Trim(a, `'"`), "\x00", ",")
	}
	if len(args) == 1 {
		args = append(args, "")
	}
	if len(args) > 2 && strings.Contains(args[2], "g") && !strings.HasPrefix(args[0], "^") || len(args) > 3 {
		return "", "", false // it changes every part that matches
	}
	if len(args) > 2 && strings.Contains(args[2], "i") {
		args[0] = "(?i)" + args[0]
	}
	return args[0], args[1], true
}

// tarpit is how long those wait who are tarpitted.
func (t *site) tarpit() time.Duration {
	d := cmp.Or(t.times["tarpit"], t.times["connect"], time.Hour)
	return min(max(d, 100*time.Millisecond), time.Hour)
}

// priority reads the class of `set-priority-class int(10)`.
func priority(class string, when draft.Cond) ([]draft.Rule, error) {
	n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(class, "int("), ")"))
	if err != nil {
		return nil, &impossible{"a priority has to be a number, and cannot depend on the request", "write a route with `when` and `priority` for each"}
	}
	n = min(max(n, -mostPriority), mostPriority) // as haproxy does
	return one("", when, draft.Change{Priority: &n}), nil
}

const mostPriority = 2047

func change(word, value string) draft.Change {
	return draft.Change{Rewrite: []draft.Item{{Word: word, Value: value}}}
}

// groups writes the groups of an expression as skein does: \1 is $1.
func groups(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '\\' && i+1 < len(s) && s[i+1] >= '0' && s[i+1] <= '9':
			b.WriteByte('$')
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String()
}

// untilCondition are the words before `if` or `unless`.
func untilCondition(words []string) []string {
	if i := slices.IndexFunc(words, func(w string) bool { return w == "if" || w == "unless" }); i >= 0 {
		return words[:i]
	}
	return words
}

func status(args []string, word string, other int) int {
	if i := slices.Index(args, word); i >= 0 && i+1 < len(args) {
		if n, ok := number(args[i+1]); ok {
			return n
		}
	}
	return other
}

// requestHeader changes a header of a request. The host is one of its own.
func (t *site) requestHeader(l line, action string, args []string, when draft.Cond) ([]draft.Rule, error) {
	if len(args) == 0 || action != "del-header" && len(args) < 2 {
		return nil, &impossible{"it has no header or no value", ""}
	}
	name := strings.TrimSuffix(args[0], ":")
	if action == "del-header" && (strings.EqualFold(name, "Host") || strings.EqualFold(name, "Connection")) {
		return nil, nil // the next rule sets another one, or it speaks of one connection
	}
	if action == "del-header" && byPattern(args) {
		return nil, whyPattern
	}
	if action == "del-header" {
		return one("", when, draft.Change{Request: draft.Headers{Remove: []string{name}}}), nil
	}
	if strings.HasPrefix(action, "replace-") {
		if strings.EqualFold(name, "Host") {
			return replacedHost(args, when)
		}
		r, err := replacement(action, args)
		if err != nil {
			return nil, err
		}
		if strings.EqualFold(name, "X-Forwarded-For") {
			t.r.note(l, draft.Changed, "skein writes X-Forwarded-For itself, without what the client has sent", "`set` in `request_headers` gives it another value")
			return nil, nil
		}
		return one("", when, draft.Change{Request: draft.Headers{Replace: []draft.Replacement{r}}}), nil
	}
	value, err := text(args[1])
	if err != nil {
		return nil, err
	}
	value = t.r.draft.Credential(place(l), "http-request "+action, t.name, draft.Field{Name: name, Value: value})
	switch lower := strings.ToLower(name); {
	case lower == "host":
		return one("", when, change("host", value.String())), nil
	case action == "add-header":
		return one("", when, draft.Change{Request: draft.Headers{Add: []draft.Field{{Name: name, Value: value}}}}), nil
	}
	return one("", when, draft.Change{Request: draft.Headers{Set: []draft.Field{{Name: name, Value: value}}}}), nil
}

var whyPattern = &impossible{"skein can remove headers only by their names", "write each name into `remove`"}

// byPattern reports whether `del-header` has a part of names: `X-Internal- -m beg`.
func byPattern(args []string) bool { return len(args) > 2 && args[1] == "-m" && args[2] != "str" }

// response changes headers of an answer, for what the request was like.
func response(l line, when draft.Cond) ([]draft.Rule, error) {
	args := untilCondition(l.from(2))
	action := strings.ToLower(l.word(1))
	if action == "cache-store" {
		if !when.IsAlways() {
			return nil, &impossible{"skein caches the responses that the server permits", "let the server send `Cache-Control: no-store` with the others"}
		}
		return nil, nil
	}
	if len(args) == 0 || action != "del-header" && len(args) < 2 {
		return nil, &impossible{"skein has no `http-response " + action + "`", ""}
	}
	var h draft.Headers
	switch action {
	case "replace-header", "replace-value":
		return answered(action, args, when)
	case "del-header":
		if byPattern(args) {
			return nil, whyPattern
		}
		h.Remove = []string{args[0]}
	case "set-header", "add-header":
		value, err := text(args[1])
		if err != nil {
			return nil, err
		}
		f := []draft.Field{{Name: args[0], Value: value}}
		if action == "set-header" {
			h.Set = f
		} else {
			h.Add = f
		}
	default:
		return nil, &impossible{"skein has no `http-response " + action + "`", ""}
	}
	if strings.EqualFold(l.word(0), "http-after-response") {
		h = h.Always()
	}
	return one("", when, draft.Change{Response: h}), nil
}
