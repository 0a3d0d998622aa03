package haproxy

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/skeinlb/skein/importer/draft"
)

// exchange writes what a step of `tcp-check` sends and expects.
func (t *site) exchange(b *draft.Block, s step) {
	if s.binary() {
		b.Set("hex", "true")
	}
	if s.send.no > 0 {
		b.Set("send", t.sent(s.send))
	}
	inner := &draft.Block{Kind: "expect"}
	t.expectBytes(inner, s.expects)
	b.Add(inner)
}

// login matches a command whose last word is a password.
var login = draft.Pattern(`(?i)^((?:auth|pass|\S+ login) (?:\S+ )?)(\S+)(\r?\n)$`)

// sent returns what a line sends, with a secret for its password.
func (t *site) sent(l line) string {
	text := l.word(2)
	if len(l.words) == 5 && l.word(3) == "comment" {
		t.r.note(hidden(l), draft.Dropped, whyCheckLog, "")
	} else if len(l.words) != 3 || !utf8.ValidString(text) {
		t.r.note(hidden(l), draft.Decide, "skein sends only the first word, as UTF-8", "write `send` in the check, for other bytes with `hex`")
	}
	if strings.HasSuffix(l.word(1), "-lf") {
		text = t.constant(l, text)
	}
	m := login().FindStringSubmatch(text)
	if m == nil {
		return draft.Quote(text)
	}
	return slices.Concat(draft.Plain(m[1]), draft.Value(t.checkPassword(l, m[1], m[2])), draft.Plain(m[3])).String()
}

// constant returns the text of a format that has no values.
func (t *site) constant(l line, format string) string {
	if strings.Contains(strings.ReplaceAll(format, "%%", ""), "%") {
		t.r.note(hidden(l), draft.Decide, "what a check sends cannot have values", "write a constant text")
	}
	return strings.ReplaceAll(format, "%%", "%")
}

// plain returns what a step sends, and the one text that it may expect. It reports false for any
// other step.
func (s step) plain() (send, expect string, is bool) {
	if len(s.expects) > 0 {
		expect = s.expects[0].text()
	}
	return s.send.word(2), expect, s.send.word(1) == "send" && len(s.send.words) == 3 &&
		(len(s.expects) == 0 || len(s.expects) == 1 && expect != "")
}

func (t *site) checkPassword(l line, command, password string) string {
	return t.r.draft.Secret(place(l), "tcp-check send "+command+"...", t.name+"-check", password)
}

// redisSteps are the steps that check "redis" stands for: what is sent, and what may be expected.
var redisSteps = [][2]*regexp.Regexp{
	{regexp.MustCompile(`(?i)^ping\r?\n$`), regexp.MustCompile(`^\+?PONG\s*$`)},
	{regexp.MustCompile(`(?i)^(quit|auth( [^\s"']+){1,2})\r?\n$`), regexp.MustCompile(`^(\+?OK\s*)?$`)},
	{regexp.MustCompile(`(?i)^info( replication)?\r?\n$`), regexp.MustCompile(`^role:(master|slave)\s*$`)},
}

// redisCheck makes b a check "redis" if that does all that a dialogue does.
func (t *site) redisCheck(b *draft.Block, steps []step) bool {
	asks := false
	for _, s := range steps {
		send, expect, plain := s.plain()
		i := slices.IndexFunc(redisSteps, func(r [2]*regexp.Regexp) bool {
			return plain && r[0].MatchString(send) && r[1].MatchString(expect)
		})
		if i < 0 {
			return false
		}
		asks = asks || i == 2 || i == 0 && len(steps) > 1
	}
	if !asks {
		return false
	}
	b.Name = "redis"
	for _, s := range steps {
		send, expect, _ := s.plain()
		if strings.EqualFold(strings.Fields(send)[0], "AUTH") {
			t.redisLogin(b, s.send)
		}
		if role, is := strings.CutPrefix(strings.TrimSpace(expect), "role:"); is {
			t.r.caveat(s.send, asksRole)
			b.Set("role", draft.Quote(map[string]string{"master": "primary", "slave": "standby"}[role]))
		}
	}
	return true
}

// redisLogin writes the user and the password of a line that sends AUTH.
func (t *site) redisLogin(b *draft.Block, l line) {
	words := strings.Fields(l.word(2))
	if len(words) > 2 {
		b.Set("user", draft.Quote(words[1]))
	}
	b.Set("password", t.checkPassword(l, "AUTH ", words[len(words)-1]))
}
