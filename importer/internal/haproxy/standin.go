package haproxy

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// StandIn makes c a harmless copy of the proxies, userlists and error pages of the files.
func StandIn(c *standin.Copy, files []draft.File, opts draft.Options) {
	w := &copier{Copy: c, r: newReader(&draft.Draft{}, opts)}
	w.out.WriteString("global\nmaxconn 200\nnbthread 1\n")
	var lines []line
	for _, f := range files {
		more, _ := w.r.lex.lines(f.Name, f.Text)
		lines = append(lines, w.r.branches(more)...)
	}
	all := w.r.sections(lines)
	w.pools(all)
	for _, s := range all {
		if s.kind == "global" {
			w.r.logs = append(w.r.logs, slices.DeleteFunc(slices.Clone(s.lines), func(l line) bool { return l.word(0) != "log" })...)
			if slices.ContainsFunc(s.lines, func(l line) bool { return l.word(0) == experimental }) {
				w.write([]string{experimental})
			}
		}
	}
	for _, s := range all {
		if !slices.Contains(proxies, s.kind) &&
			!slices.Contains([]string{"defaults", "userlist", "http-errors"}, s.kind) {
			for _, l := range s.lines {
				if scripts().MatchString(l.words[0]) || s.kind == "global" && affectsTraffic(l) {
					c.Omit(place(l), l.raw)
				}
			}
			if s.kind != "global" {
				c.Omit(place(s.line), s.raw)
			}
			continue
		}
		if onlyStatistics(s) {
			c.Omit(place(s.line), s.line.raw)
			continue
		}
		member, listeners := []string{"users", standin.User}, len(w.Listeners)
		w.header(s)
		if t := w.sites[s]; t != nil && len(t.servers) > 0 {
			w.write([]string{"retries", "0"}) // HAProxy would pause for a second before each further attempt.
		}
		for _, l := range s.lines {
			if s.kind == "userlist" && l.word(0) == "group" { // The copy's only user is in the first group.
				w.write(append([]string{"group", l.word(1)}, member...))
				member = nil
			} else if words := w.copied(s, l); words != nil {
				w.write(words)
			}
		}
		if t := w.sites[s]; s.kind == "backend" && t.ownStats && len(t.servers) == 0 { // It stands in for the page.
			w.write([]string{"server", "stats", w.Server(s.name)})
		}
		if t := w.sites[s]; t != nil && t.binds != nil && !t.tcp {
			w.logs(t)
			if l, routes := t.routeBySNI(); routes {
				c.Omit(place(l), "HTTP/2 connections that browsers reuse for another name, at "+l.raw)
			}
		}
		if t := w.sites[s]; t != nil {
			w.timeouts(t, w.Listeners[listeners:])
		}
		if s.kind == "userlist" {
			w.write([]string{"user", standin.User, "insecure-password", standin.Password})
		}
	}
	c.Text = w.out.String()
}

// header writes the first line of a section. The address that old files have there becomes a
// `bind`, because HAProxy no longer accepts it.
func (w *copier) header(s *section) {
	if w.sites[s] == nil || !strings.Contains(s.word(2), ":") {
		w.write(s.words)
		return
	}
	w.write(s.words[:2])
	if words := w.bind(s, line{no: s.no, file: s.file, raw: s.raw, words: []string{"bind", s.word(2)}}); words != nil {
		w.write(words)
	}
}

// experimental is the word of `global` without which haproxy refuses some rules that are copied.
const experimental = "expose-experimental-directives"

// affectsTraffic reports whether a line of `global` may change what clients or servers get. The
// environment is left out: it may have passwords, and acts only through other lines.
func affectsTraffic(l line) bool {
	word := strings.ToLower(l.words[0])
	if slices.Contains(environmentWords, word) {
		return false
	}
	why := harmless["global "+word]
	return why == whyTLS || why == "" && !slices.Contains(strings.Fields("log log-tag stats no crt-base ca-base hard-stop-after grace insecure-setuid-wanted"), word)
}

// pools reads the sections, and copies each backend for the comparison in which servers fail.
func (w *copier) pools(all []*section) {
	w.sites = map[*section]*site{}
	for _, s := range all {
		if slices.Contains(proxies, s.kind) {
			if w.sites[s] = w.r.read(s); s.kind != "frontend" {
				w.r.sites[s.name] = w.sites[s]
			}
		}
	}
	for _, s := range all {
		t := w.sites[s]
		if t == nil || len(t.servers) == 0 {
			continue
		}
		if p, ok := w.pool(t, w.r.sites); ok {
			w.Pools = append(w.Pools, p)
		} else {
			w.Omit(place(s.line), "the checks and failures of "+s.raw)
		}
	}
}

// onlyStatistics reports whether a section serves haproxy's own pages and nothing else. Their texts
// differ, so they are not compared.
func onlyStatistics(s *section) bool {
	has := func(words ...string) bool {
		return slices.ContainsFunc(s.lines, func(l line) bool { return slices.Contains(words, strings.ToLower(l.words[0])) })
	}
	exports := slices.ContainsFunc(s.lines, func(l line) bool { return slices.Contains(l.words, "prometheus-exporter") })
	return has("bind") && (has("stats") || exports) && !has("server", "server-template", "default_backend", "use_backend", "monitor-uri")
}

// copier writes the lines of a harmless copy.
type copier struct {
	*standin.Copy
	r     *reader
	sites map[*section]*site
	out   strings.Builder
}

var (
	// verbatim matches the lines that are copied, unless risky matches them too.
	verbatim = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(mode|acl|use_backend|default_backend|use-server|redirect|` +
			`http-request|http-response|http-after-response|tcp-request|monitor-uri|monitor|http-error|` +
			`errorfiles?|errorloc(30[23])?|unique-id-(format|header)|timeout|group|disabled|` +
			`capture (request|response) header|declare capture|` +
			`(no )?option (forwardfor|originalto))( |$)`)
	})

	// risky matches scripts, other services, and the counters that many probes would exhaust.
	risky = draft.Pattern(`lua\.|spoe|do-resolve|set-dst|use-service|cache-|track-sc|\bsc-|` +
		`tarpit|silent-drop|bandwidth-limit|\b(sc[0-9]?|src)_|,table_|set-(map|acl)|(add|del)-(map|acl)`)

	// irrelevant matches the lines that do not change what becomes of a request.
	irrelevant = draft.Pattern(`^((no )?log|capture|description|user |email-alert|default-server|` +
		`stick-table|(no )?option (\w*log|log|dontlog|\w*tcpka|contstats|splice-|tcp-smart-))`)

	// scripts matches the first word of a line that loads or starts other code.
	scripts = draft.Pattern(`^(lua-load|external-check|command$)`)

	// payload matches the lines about other protocols than those of the probes.
	payload = draft.Pattern(`\breq[._](len|rdp|ssl_alpn)|\bpayload(_lv)?\(`)

	// namedFile matches a file in the arguments of a map converter.
	namedFile = draft.Pattern(`(\bmap\w*\()([^,)]+)`)
)

// copied returns the words of l in the copy, or nil.
func (w *copier) copied(s *section, l line) []string {
	text := strings.Join(l.words, " ")
	switch word := strings.ToLower(l.words[0]); {
	case word == "bind":
		return w.bind(s, l)
	case word == "server" || word == "server-template":
		words := []string{"server", l.word(1), w.Server(s.name)}
		if word == "server-template" {
			words[1] += "1"
		}
		for _, option := range []string{"backup", "disabled"} {
			if slices.Contains(l.words, option) {
				words = append(words, option)
			}
		}
		return words
	case w.lacksPage(l): // With an empty one, haproxy would send nothing.
		w.Omit(place(l), l.raw)
	case oldTimeouts[word] != "":
		return []string{"timeout", oldTimeouts[word], l.word(1)}
	case word == "compression" && slices.Contains([]string{"algo", "algo-res", "type", "type-res", "minsize-res"}, l.word(1)):
		return l.words
	case verbatim().MatchString(text) && !risky().MatchString(text) && !w.usesOmitted(s, l):
		if payload().MatchString(text) || word == "use-server" {
			w.Omit(place(l), l.raw)
		}
		if l.word(1) == "inspect-delay" { // Every probe may have to wait for it.
			return []string{"tcp-request", "inspect-delay", "500ms"}
		}
		return w.withFiles(l)
	case !irrelevant().MatchString(text) && !pooled().MatchString(text):
		w.Omit(place(l), hidden(l).raw)
	}
	return nil
}

// lacksPage reports whether l names an `errorfile` that cannot be read.
func (w *copier) lacksPage(l line) bool {
	file := valueOf(l.words, "errorfile")
	if l.word(0) == "errorfile" {
		file = l.word(2)
	}
	if file == "" {
		return false
	}
	_, err := w.r.file(l, file)
	return draft.Servable(err) != nil
}

// usesOmitted reports whether the condition of l names an acl that is not in the copy.
func (w *copier) usesOmitted(s *section, l line) bool {
	condition := l.from(len(untilCondition(l.words)))
	return len(condition) > 0 && slices.ContainsFunc(s.lines, func(acl line) bool {
		name := acl.word(1)
		return acl.words[0] == "acl" &&
			(slices.Contains(condition, name) || slices.Contains(condition, "!"+name)) &&
			risky().MatchString(strings.Join(acl.words, " "))
	})
}

func (w *copier) bind(s *section, l line) []string {
	address, unset := w.r.lex.expand(l.word(1))
	secure, proxied := slices.Contains(l.words, "ssl"), slices.Contains(l.words, "accept-proxy")
	t := w.sites[s]
	if t != nil && t.yields(l, slices.Collect(maps.Values(w.sites))) { // Chance would choose the frontend.
		w.Omit(place(l), l.raw)
		return nil
	}
	oneRequest := false
	if t != nil {
		t.upgrade()
		oneRequest = t.leadsToTCP()
	}
	var kept []string
	for one := range strings.SplitSeq(address, ",") {
		found := (&site{section: s, r: w.r}).addresses(l, one, unset)
		if len(found) == 0 || len(unset) > 0 || strings.HasPrefix(one, "quic") {
			w.Omit(place(l), l.raw)
			continue
		}
		if first, _, is := strings.Cut(one[strings.LastIndexByte(one, ':'):], "-"); is {
			w.Omit(place(l), "all ports but the first of "+l.raw)
			one = one[:strings.LastIndexByte(one, ':')] + first
		}
		kept = append(kept, one)
		known := len(w.Listeners)
		w.Listen(draft.Listener{Address: found[0].address, Port: found[0].port, TLS: secure}, proxied)
		if t != nil && len(w.Listeners) > known {
			w.Listeners[known].TCP, w.Listeners[known].OneRequest = t.tcp, oneRequest
		}
	}
	if kept == nil {
		return nil
	}
	words := []string{"bind", strings.Join(kept, ",")}
	if secure {
		words = append(words, "ssl", "crt", w.Certificate())
	}
	if proxied {
		words = append(words, "accept-proxy")
	}
	if oneRequest { // Otherwise haproxy may apply the rules before the request has arrived.
		words = append(words, "defer-accept")
	}
	if slices.ContainsFunc(l.from(2), func(word string) bool { return !slices.Contains(words, word) }) {
		w.Omit(place(l), "the certificates and options of "+l.raw)
	}
	if slices.Contains(l.words, "verify") || slices.Contains(l.words, "crt-list") {
		w.Omit(place(l), "the client certificates of "+l.raw)
	}
	return words
}

// withFiles returns the words of l with copies of the files that they name, and records its values.
func (w *copier) withFiles(l line) []string {
	words := slices.Clone(l.words)
	fetch, how := "", ""
	file := func(name string) string {
		text, _ := w.r.file(l, name) // The import has reported a missing one.
		for entry := range strings.Lines(text) {
			if f := strings.Fields(entry); len(f) > 0 && !strings.HasPrefix(f[0], "#") {
				w.mention(fetch, how, f[0])
			}
		}
		return w.File(name, text)
	}
	for i := 1; i < len(words); i++ {
		switch word, before := words[i], l.words[i-1]; {
		case slices.Contains([]string{"-f", "file", "lf-file", "errorfile"}, before) && i > 1,
			l.words[0] == "errorfile" && i == 2:
			if words[i] = file(word); before != "-f" {
				standin.Add(&w.Pages, words[i])
			}
		case l.words[0] == "monitor-uri":
			w.URI(word)
		case word == "}":
			fetch = ""
		case strings.HasSuffix(before, "{") || l.words[0] == "acl" && i == 2:
			fetch, how = word, ""
			w.mention(fetch, how, "1")
		case before == "-m":
			how = word
		case l.words[0] == "capture" && l.word(1) == "request" && i == 3 && !strings.EqualFold(word, "host"):
			w.Value("header", word, word+"-value")
		case before == "set-header" || before == "del-header":
			w.Value("header", word, "1")
		case fetch != "" && !strings.HasPrefix(word, "-"):
			w.mention(fetch, how, word)
		}
		if m := namedFile().FindStringSubmatch(words[i]); m != nil {
			outer := fetch
			fetch = strings.TrimPrefix(words[i], "%[")
			words[i], fetch = strings.Replace(words[i], m[0], m[1]+file(m[2]), 1), outer
		}
	}
	return words
}

// mention records a value that a fetch is compared with.
func (w *copier) mention(fetch, how, value string) {
	fetch, _, _ = strings.Cut(fetch, ",")
	base, arg, _ := strings.Cut(strings.TrimSuffix(fetch, ")"), "(")
	p := pattern{how: how}
	operand, _ := operandOf(base, arg, &p)
	values := []string{value}
	if p.how == "reg" {
		values = standin.Examples(value)
	}
	kind, name, _ := strings.Cut(strings.TrimSuffix(operand, `"]`), `["`)
	for _, v := range values {
		switch w.Client(v); {
		case kind == "header" || kind == "cookie" || kind == "query":
			w.Value(kind, name, v)
		case v == "1":
		case kind == "path" || kind == "uri":
			w.Path(v)
		case kind == "host" || kind == "sni":
			w.Host(v)
		case kind == "method":
			standin.Add(&w.Methods, v)
		}
	}
}

var quoting = strings.NewReplacer(`\`, `\\`, " ", `\ `, "#", `\#`, `"`, `\"`, "'", `\'`,
	"\n", `\n`, "\r", `\r`, "\t", `\t`)

func (w *copier) write(words []string) {
	for _, word := range words {
		w.out.WriteString(orElse(quoting.Replace(word), `""`) + " ")
	}
	w.out.WriteString("\n")
}
