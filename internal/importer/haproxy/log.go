package haproxy

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/importer/draft"
)

// logging makes the `log` block, from the first target that gets the lines of requests.
func (r *reader) logging() {
	var to string
	var from line
	for _, l := range r.usedLogs {
		switch _, level := facilityOf(l); {
		case level != "" && level != "info" && level != "debug":
			r.note(l, draft.Dropped, "this level has no requests; skein's own messages go to the journal", "")
		case to == "":
			to, from = logTarget(l.word(1)), l
			if to == "" {
				r.note(l, draft.Decide, "skein cannot write its log there", "write `to` of the `log` block: a file, \"syslog\", or \"syslog://ADDRESS:PORT\"")
			}
		case !slices.Equal(l.words, from.words):
			r.note(l, draft.Changed, "skein writes one access log, so these lines go to "+to, "let the syslog daemon copy them")
		}
	}
	if to == "" {
		return
	}
	r.noteLogWords(from, to)
	groups := r.logGroups()
	for i, group := range groups {
		b := r.logBlock(from, to, group)
		if i > 0 {
			b.Name, b.Above = draft.Name(group[0].name), nil
		}
		for _, t := range group {
			if len(groups) > 1 {
				b.Only = append(b.Only, t.name)
			}
		}
		r.draft.Logs = append(r.draft.Logs, b)
	}
	for _, f := range r.silent {
		f.Rest.Set("log", "false")
	}
}

const onlyErrors = "dontlog-normal"

// logGroups returns the frontends that log alike. Beyond the limit of logs, the last group is mixed.
func (r *reader) logGroups() (groups [][]*site) {
	style := func(t *site) string { return fmt.Sprint(formatOf(t.logFormat), t.options[onlyErrors].no > 0) }
	for _, t := range r.logged {
		i := slices.IndexFunc(groups, func(g []*site) bool { return style(g[0]) == style(t) })
		if i < 0 {
			if len(groups) < limits.Logs {
				groups = append(groups, nil)
			}
			i = len(groups) - 1
		}
		groups[i] = append(groups[i], t)
	}
	return groups
}

func (r *reader) logBlock(from line, to string, group []*site) *draft.Block {
	b := &draft.Block{Place: place(from), Kind: "log", Above: from.above}
	b.Set("to", draft.Quote(to))
	if !r.ownLogFormat(b, group) {
		r.builtInLogFormat(b, group)
	}
	r.logOnlyErrors(b, group)
	if strings.HasPrefix(to, "syslog") {
		facility, _ := facilityOf(from)
		if facility != "" && facility != "local0" {
			b.Set("facility", draft.Quote(strings.Replace(facility, "auth2", "authpriv", 1)))
		}
		b.Set("tag", draft.Quote(orElse(r.logTag, "haproxy")))
		if header := r.syslogHeader(from); header != "local" || to != "syslog" {
			b.Set("syslog_header", draft.Quote(header))
		}
	}
	return b
}

// syslogHeaders are the values of `format` in a `log` line that skein has too.
var syslogHeaders = []string{"local", "rfc3164", "rfc5424"}

func (r *reader) syslogHeader(l line) string {
	if format := l.word(slices.Index(l.words, "format") + 1); slices.Contains(syslogHeaders, format) {
		return format
	}
	if r.logsHostname {
		return "rfc3164"
	}
	return "local"
}

// logOnlyErrors converts `option dontlog-normal` if all frontends of a log have it.
func (r *reader) logOnlyErrors(b *draft.Block, group []*site) {
	if !slices.ContainsFunc(group, func(t *site) bool { return t.options[onlyErrors].no == 0 }) {
		b.Set("when", `status >= 500 || cause != "none" || retries > 0 || status >= 400 && server.name == ""`)
		return
	}
	for _, t := range group {
		if l := t.options[onlyErrors]; l.no > 0 {
			r.note(l, draft.Changed, "there are too many kinds of logs, so the access log has all requests", "write `when` in the `log` block, with `frontend` and `status`")
		}
	}
}

// useLogs records where the requests of a frontend are logged, and how.
func (t *site) useLogs() {
	r := t.r
	for _, l := range t.logs {
		if l.word(1) == "global" {
			r.usedLogs = append(r.usedLogs, r.logs...)
		} else {
			r.usedLogs = append(r.usedLogs, l)
		}
	}
	if t.logs == nil {
		return
	}
	r.logged = append(r.logged, t)
	if l := t.options["httplog"]; l.word(2) == "clf" {
		r.commonLog = l
	}
	if tag := t.logTag.word(1); r.logTag == "" {
		r.logTag = tag
	} else if tag != "" && tag != r.logTag {
		r.note(t.logTag, draft.Changed, "the access log has one tag, which is "+r.logTag, "")
	}
}

// logOptions stand between the target of a `log` line and its facility, each with a value.
var logOptions = []string{"len", "format", "sample", "profile"}

func facilityOf(l line) (facility, level string) {
	i := 2
	for slices.Contains(logOptions, l.word(i)) {
		i += 2
	}
	return l.word(i), l.word(i + 1)
}

func logTarget(s string) string {
	switch {
	case s == "stdout" || s == "stderr" || strings.HasPrefix(s, "fd@"):
		return "stdout"
	case path.IsAbs(strings.TrimPrefix(s, "unix@")):
		return "syslog"
	}
	s = strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(s, "udp@"), "ipv4@"), "ipv6@")
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		host, port = strings.Trim(s, "[]"), "514"
	}
	if host == "localhost" {
		host = "127.0.0.1"
	}
	a, err := netip.ParseAddr(host)
	if err != nil {
		return ""
	}
	return "syslog://" + net.JoinHostPort(a.String(), port)
}

// mostCaptured is how many headers a line of the log can show.
const mostCaptured = 8

// capture has the log show a header. side is "request" or "response".
func (r *reader) capture(l line, side, name string) {
	r.caveat(l, draft.Caveat{
		Why: "all frontends log the captured headers of all, and `len` does not shorten them",
		Way: "check programs that read captures by their position",
	})
	switch have := r.captured[side]; {
	case name == "" || slices.ContainsFunc(have, func(c string) bool { return strings.EqualFold(c, name) }):
	case len(have) == mostCaptured:
		r.note(l, draft.Changed, fmt.Sprintf("the access log shows at most %d headers of a %s", mostCaptured, side), "")
	default:
		r.captured[side] = append(have, name)
	}
}

// noteLogWords reports the words of a `log` line that were not used.
func (r *reader) noteLogWords(l line, to string) {
	for i := 2; slices.Contains(logOptions, l.word(i)); i += 2 {
		used := to == "stdout" && l.word(i+1) == "raw" || to != "stdout" && slices.Contains(syslogHeaders, l.word(i+1))
		if option := l.word(i) + " " + l.word(i+1); !used {
			r.note(l, draft.Changed, "`"+option+"` was not used", "")
		}
	}
	if to == "syslog" && !strings.HasSuffix(l.word(1), "/dev/log") {
		r.note(l, draft.Changed, "skein writes to the socket /dev/log", "")
	}
}
