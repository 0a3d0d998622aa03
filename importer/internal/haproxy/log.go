package haproxy

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/internal/base/limits"
)

// logging makes a `log` block for each target and format. Frontends that log alike share it.
func (r *reader) logging() {
	names, logged := map[string]bool{}, map[string]bool{}
	blocks := map[string]*draft.Block{} // by their texts
	for _, t := range r.logged {
		for _, l := range t.logTargets() {
			b := t.logBlock(l)
			if b == nil {
				continue
			}
			text := b.Text()
			if blocks[text] == nil {
				if len(blocks) == limits.Logs {
					r.note(t.line, draft.Decide, fmt.Sprintf("skein has at most %d logs, so one of this frontend is left out", limits.Logs), "give more frontends the same format and captures")
					continue
				}
				if len(blocks) == 0 {
					b.Above = l.above
				} else {
					b.Name = draft.Unique(draft.Name(t.name), names)
				}
				blocks[text], r.draft.Logs = b, append(r.draft.Logs, b)
			}
			standin.Add(&blocks[text].Only, t.name)
			logged[t.name] = true
		}
	}
	for _, b := range blocks {
		if len(b.Only) == len(logged) {
			b.Only = nil
		}
	}
	for _, p := range r.draft.Parts {
		if f, is := p.(*draft.Frontend); is && len(blocks) > 0 && f.Original != "" && !logged[f.Original] {
			f.Rest.Set("log", "false")
		}
	}
}

// logTargets returns the `log` lines of a frontend, with those of `global` in their place.
func (t *site) logTargets() (all []line) {
	for _, l := range t.logs {
		if l.word(1) == "global" {
			all = append(all, t.r.logs...)
		} else {
			all = append(all, l)
		}
	}
	return all
}

// logBlock returns the log of a frontend for one target, or nil if it gets no requests.
func (t *site) logBlock(l line) *draft.Block {
	r, to := t.r, logTarget(l.word(1))
	facility, _ := facilityOf(l)
	switch {
	case !logsRequests(l):
		r.note(l, draft.Dropped, "this level has no requests; skein's own messages go to the journal", "")
		return nil
	case to == "":
		r.note(l, draft.Decide, "skein cannot write its log there", "write `to` of the `log` block: a file, \"syslog\", or \"syslog://ADDRESS:PORT\"")
		return nil
	}
	r.noteLogWords(l, to)
	b := &draft.Block{Place: place(l), Kind: "log"}
	b.Set("to", draft.Quote(to))
	if needsBuiltIn().MatchString(t.logFormat.raw) {
		t.builtInLogFormat(b)
	} else {
		t.ownLogFormat(b)
	}
	if t.options["dontlog-normal"].no > 0 {
		b.Set("when", `status >= 500 || retries > 0 || status != 401 && (cause != "none" || status >= 400 && server.name == "")`)
	}
	if strings.HasPrefix(to, "syslog") {
		if facility != "" && facility != "local0" {
			b.Set("facility", draft.Quote(strings.Replace(facility, "auth2", "authpriv", 1)))
		}
		b.Set("tag", draft.Quote(cmp.Or(t.logTag.word(1), r.logTag, "haproxy")))
		if header := r.syslogHeader(l); header != "local" || to != "syslog" {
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

// logOptions stand between the target of a `log` line and its facility, each with a value.
var logOptions = []string{"len", "format", "sample", "profile"}

func facilityOf(l line) (facility, level string) {
	i := 2
	for slices.Contains(logOptions, l.word(i)) {
		i += 2
	}
	return l.word(i), l.word(i + 1)
}

func logsRequests(l line) bool {
	_, level := facilityOf(l)
	return level == "" || level == "info" || level == "debug"
}

func logTarget(s string) string {
	switch {
	case s == "stdout" || s == "stderr" || strings.HasPrefix(s, "fd@"):
		return "stdout"
	case path.IsAbs(strings.TrimPrefix(s, "unix@")):
		return "syslog"
	}
	s = withoutFamily(s, "udp")
	host, port, err := net.SplitHostPort(bracketed(s))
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
	return "syslog://" + net.JoinHostPort(a.String(), orElse(port, "514"))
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
