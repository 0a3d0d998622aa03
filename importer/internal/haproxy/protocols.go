package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file converts the rules of a TCP port that look at the first bytes of a connection. It plays
// them through for each protocol that skein tells apart.

var protocols = []string{"http", "tls", "ssh", "silent", "other"}

// protocolTests are the comparisons that ask for a protocol, and whether they are true for it.
var protocolTests = []struct {
	words    *regexp.Regexp
	protocol string
	is       bool
}{
	{regexp.MustCompile(`^req[._]proto_http$`), "http", true},
	{regexp.MustCompile(`^(req\.)?payload\(0, ?(3\) (-m bin )?535348|4\) (-m bin )?5353482[dD]|7\) (-m bin )?5353482[dD]322[eE]30|` +
		`3\) -m str SSH|4\) -m str SSH-|7\) -m str SSH-2\.0)$`), "ssh", true},
	{regexp.MustCompile(`^req[._]len (eq )?0$`), "silent", true},
	{regexp.MustCompile(`^req[._]len (gt 0|ge 1)$`), "silent", false},
}

// protocolTest returns the condition of a comparison that asks for a protocol.
func protocolTest(words []string) (draft.Cond, bool) {
	for _, p := range protocolTests {
		if c := draft.Equal("protocol", p.protocol); p.words.MatchString(strings.Join(words, " ")) {
			if !p.is {
				c = draft.Not(c)
			}
			return c, true
		}
	}
	return draft.Never, false
}

// choosesByContent reports whether a rule accepts, refuses or leads on a connection by its content.
func choosesByContent(r rule) bool {
	return r.words[0] == "use_backend" ||
		r.words[0] == "tcp-request" && r.word(1) == "content" && (r.word(2) == "accept" || r.word(2) == "reject")
}

// byProtocol gives f a route for each backend that a protocol leads to, and takes the rules that
// these replace from the section. It changes nothing unless it understands all of them.
func (t *site) byProtocol(f *draft.Frontend) bool {
	rules := slices.DeleteFunc(slices.Clone(t.rules), func(r rule) bool { return !choosesByContent(r) })
	i := slices.IndexFunc(t.rules, func(r rule) bool { return r.word(1) == "inspect-delay" })
	if !t.tcp || t.decrypts() || i < 0 || len(rules) == 0 || rules[0].phase != phaseConnection { // Only then does haproxy wait.
		return false
	}
	delay, _ := duration(t.rules[i].word(2))
	t.sniffs = true
	defer func() { t.sniffs = false }()
	conds := make([]draft.Cond, len(rules))
	for n, r := range rules {
		var err error
		if conds[n], err = t.when(r.words); err != nil {
			return false
		}
	}
	if delay <= 0 || !slices.ContainsFunc(conds, func(c draft.Cond) bool { return c.AsksFor("protocol") }) {
		return false
	}
	var made []draft.Rule
	var backends []string
	led := map[string][]string{}
	for _, p := range protocols {
		byName, backend, known := t.destination(p, rules, conds)
		if !known {
			return false
		}
		if made = append(made, byName...); backend != "" {
			if led[backend] == nil {
				backends = append(backends, backend)
			}
			led[backend] = append(led[backend], p)
		}
	}
	for _, b := range backends {
		made = append(made, draft.Rule{Place: f.Place, Name: b, When: draft.Equal("protocol", led[b]...), Do: draft.To{Backend: b}})
	}
	if slices.ContainsFunc(rules, func(r rule) bool { return r.word(2) == "reject" }) {
		t.r.note(rules[0].line, draft.Changed, "skein finds the protocol in the first line, and does not check that a whole request is valid", "")
	}
	for _, r := range append(rules, t.rules[i]) {
		t.loose = append(t.loose, r.above...)
	}
	t.rules = slices.DeleteFunc(t.rules, func(r rule) bool { return choosesByContent(r) || r.word(1) == "inspect-delay" })
	f.Rules, f.Times["handshake"] = made, min(delay, draft.MostTime)
	return true
}

// destination returns the backend for a protocol, which is empty if it is refused, and the rules by
// the TLS name that come first. It reports false if that depends on anything else.
func (t *site) destination(protocol string, rules []rule, conds []draft.Cond) (byName []draft.Rule, backend string, known bool) {
	accepted := false
	for n, r := range rules {
		when := conds[n].Given("protocol", protocol).Known(`sni == "*"`, protocol == "tls")
		if protocol != "tls" {
			when = when.Given("sni", "").Given("alpn", "")
		}
		leads := r.phase == phaseBackend
		to, err := t.r.backend(r.word(1))
		switch {
		case when.IsNever(), accepted && !leads:
		case leads && (err != nil || len(t.r.sites[r.word(1)].servers) == 0):
			return nil, "", false
		case leads && when.IsAlways():
			return byName, to, true
		case leads && when.About("sni", "alpn"):
			byName = append(byName, draft.Rule{Place: place(r.line), Name: routeName(r.line, r.word(1)), When: when, Do: draft.To{Backend: to}})
		case !when.IsAlways():
			return nil, "", false
		case r.word(2) == "reject":
			return nil, "", true
		default:
			accepted = true
		}
	}
	return byName, t.last(), true
}

// forSilentClients adds the route for a client that waits for its server's greeting, on a port that
// chooses by the TLS name. haproxy gives up waiting for that name after `inspect-delay`, and skein
// would close the connection.
func (t *site) forSilentClients(f *draft.Frontend) {
	i := slices.IndexFunc(t.rules, func(r rule) bool { return r.word(1) == "inspect-delay" })
	refuses := func(r rule) bool { return choosesByContent(r) && r.word(2) == "reject" }
	if !t.tcp || t.decrypts() || i < 0 || f.Backend == "" || slices.ContainsFunc(t.rules, refuses) {
		return
	}
	readsHello := false
	for _, r := range f.Rules {
		_, mapped := r.Do.(draft.Mapped)
		if !mapped && !r.When.AsksFor("sni") && !r.When.AsksFor("alpn") {
			continue
		}
		readsHello = true
		if !mapped && !r.When.Known(`sni == "*"`, false).Given("sni", "").Given("alpn", "").IsNever() {
			return // Such a rule would take the client, and the report says if it cannot.
		}
	}
	if delay, _ := duration(t.rules[i].word(2)); readsHello && delay > 0 {
		f.Rules = append(f.Rules, draft.Rule{Place: place(t.rules[i].line), Name: "silent", When: draft.Equal("protocol", "silent"), Do: draft.To{Backend: f.Backend}})
		f.Times["handshake"] = min(delay, draft.MostTime)
	}
}

// decrypts reports whether a port of the section ends TLS. The routes of a TCP frontend see only
// the bytes before that, and pass them on as they are.
func (t *site) decrypts() bool {
	return slices.ContainsFunc(t.binds, func(l line) bool { return slices.Contains(l.words, "ssl") })
}

// getsDecrypted reports whether t, or a frontend that leads to it, terminates TLS.
func (t *site) getsDecrypted() bool {
	return t.decrypts() || t.kind == "backend" && slices.ContainsFunc(t.users(), (*site).decrypts)
}
