package haproxy

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file reads what `tcp-check` and `http-check` have in common.

// checkRules returns the steps of the section's check. Its own steps replace those of `defaults`,
// and so does its own `option httpchk`.
func (t *site) checkRules() []line {
	all := map[string][]line{"tcp-check": t.talk, "httpchk": t.httpRules}[t.asks.word(1)]
	own := t.section.own(all)
	if len(own) > 0 || t.asks.word(1) == "httpchk" && len(t.section.own([]line{t.asks})) > 0 {
		return own
	}
	return all
}

// unusedRules notes the steps that belong to another kind of check than the section has.
func (t *site) unusedRules() {
	used := t.checkRules()
	for _, l := range t.section.own(slices.Concat(t.talk, t.httpRules)) {
		if !slices.ContainsFunc(used, func(o line) bool { return place(o) == place(l) }) {
			t.r.note(hidden(l), draft.Dropped, "haproxy does not use it, because another kind of check or none is selected", "")
		}
	}
}

// hidden returns l for the report, without the password of an AUTH.
func hidden(l line) line {
	if before, _, has := strings.Cut(strings.ToUpper(l.raw), "AUTH"); has {
		l.raw = l.raw[:min(len(before)+4, len(l.raw))] + " ..."
	}
	return l
}

// valueOf returns the word behind another one, or "".
func valueOf(words []string, word string) string {
	if i := slices.Index(words, word); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

// connection is how a check connects to a server.
type connection struct {
	port, sni       string
	secure, proxied bool
}

// connectionOf returns how a server is checked without a `connect` step. With a port or an address
// of its own, a check inherits neither TLS nor the PROXY header from the traffic.
func connectionOf(s *server) connection {
	inherits := s.port == "" && s.checkAt == ""
	return connection{s.port, s.checkName, s.secureCheck || s.secure && inherits && !s.plainCheck,
		s.checkProxy || s.proxy != "" && inherits}
}

// connect reads a `connect` step, which uses the server's options only with `default`.
func (t *site) connect(l line, usual connection) connection {
	c := connection{port: usual.port}
	if slices.Contains(l.words, "default") {
		c = usual
	}
	for i := 2; i < len(l.words); i++ {
		switch w, next := l.words[i], l.word(i+1); w {
		case "default":
		case "ssl":
			c.secure = true
		case "send-proxy":
			c.proxied = true
		case "linger":
			t.r.note(l, draft.Dropped, "skein decides itself how a check ends its connection", "")
		case "comment":
			t.r.note(l, draft.Dropped, whyCheckLog, "")
			i++
		case "sni":
			c.sni = next
			i++
		case "alpn", "proto":
			if next != "http/1.1" && next != "h1" {
				t.r.note(l, draft.Changed, "a check does not use `"+w+" "+next+"`", "")
			}
			i++
		default:
			if _, isPort := number(next); w != "port" || !isPort {
				t.r.note(l, draft.Decide, "the connection of a check cannot have `"+w+"` with this value", "")
			} else {
				c.port = next
			}
			if w != "via-socks4" {
				i++
			}
		}
	}
	return c
}

const whyCheckLog = "skein describes the result of a check in its own words"

// expectation is an `expect` step.
type expectation struct {
	line
	how, what string
	turned    bool     // It has a "!".
	others    []string // These further options each had a value.
}

func expectationOf(words []string) (e expectation) {
	for ; len(words) > 0; words = words[min(2, len(words)):] {
		if words[0] == "!" {
			e.turned, words = true, words[1:]
		}
		switch {
		case len(words) < 2:
			e.others = append(e.others, words...)
		case e.how == "" && !slices.Contains(reportingOptions, words[0]) && words[0] != "min-recv":
			e.how, e.what = words[0], words[1]
		default:
			e.others = append(e.others, words[0])
		}
	}
	return e
}

// reportingOptions change only what haproxy logs about a check.
var reportingOptions = strings.Fields("comment ok-status error-status tout-status on-success on-error status-code")

// expect reads an `expect` step, and notes its options.
func (t *site) expect(l line) expectation {
	e := expectationOf(l.from(2))
	e.line = l
	for _, w := range e.others {
		switch {
		case w == "ok-status" && strings.HasSuffix(strings.ToUpper(valueOf(l.words, w)), "OKC"):
			t.r.note(l, draft.Changed, "a check has only two results, and this one means that the server is up", "")
		case slices.Contains(reportingOptions, w):
			t.r.note(l, draft.Dropped, whyCheckLog, "")
		case w == "min-recv":
			t.r.note(l, draft.Changed, "the check waits for the text until its timeout, whatever `min-recv` says", "")
		default:
			e.how = ""
		}
	}
	return e
}

// text returns the text that `string` or `rstring` looks for. It is empty for a pattern, and for
// another kind of rule.
func (e expectation) text() string {
	if e.how == "string" && !e.turned {
		return e.what
	}
	expr, err := syntax.Parse(e.what, syntax.Perl)
	if e.how == "rstring" && !e.turned && err == nil && expr.Op == syntax.OpLiteral && expr.Flags&syntax.FoldCase == 0 {
		return string(expr.Rune)
	}
	return ""
}

func (e expectation) binary() bool { return strings.HasSuffix(e.how, "binary") }

// expectBytes adds to an expect block what the rules demand of the bytes of a response.
func (t *site) expectBytes(b *draft.Block, rules []expectation) {
	found := map[string][]string{}
	for _, e := range rules {
		word, what := "body", e.what
		if plain := (expectation{how: e.how, what: e.what}).text(); plain != "" {
			what = plain
		} else if expr, fits := draft.Expression(e.what); fits && (e.how == "rstring" || e.how == "rbinary") {
			word, what = "regex", expr
		} else if e.how != "binary" {
			t.r.note(e.line, draft.Decide, "a check cannot expect this", "write `status`, `headers`, `body` or `regex` in `expect`")
			continue
		}
		if e.turned {
			word = "not_" + word
		} else if word == "body" && found[word] != nil {
			word, what = "regex", regexp.QuoteMeta(what)
		}
		found[word] = append(found[word], what)
	}
	for _, word := range sorted(found) {
		b.Set(word, draft.OneOrList(found[word]))
	}
}

// step is a part of a check that connects, sends and expects, in this order. Each may be missing.
type step struct {
	connect, send line
	expects       []expectation
}

// binary reports whether the texts of a step are hexadecimal.
func (s step) binary() bool {
	return strings.HasPrefix(s.send.word(1), "send-binary") || s.send.no == 0 && slices.ContainsFunc(s.expects, expectation.binary)
}

// steps groups the rules of the check. There is at least one step.
func (t *site) steps() []step {
	all := []step{{}}
	for _, l := range t.checkRules() {
		last := all[len(all)-1]
		used := last.send.no > 0 || last.expects != nil
		switch kind := l.word(1); {
		case kind == "comment":
			t.r.note(l, draft.Dropped, whyCheckLog, "")
		case kind == "connect":
			if used || last.connect.no > 0 {
				all = append(all, step{})
			}
			all[len(all)-1].connect = l
		case strings.HasPrefix(kind, "send"):
			if used {
				all = append(all, step{})
			}
			all[len(all)-1].send = l
		case kind == "expect":
			e := t.expect(l)
			if used && e.binary() != last.binary() {
				all = append(all, step{})
			}
			all[len(all)-1].expects = append(all[len(all)-1].expects, e)
		default:
			t.r.note(l, draft.Decide, "skein has no such step of a check", "")
		}
	}
	return all
}
