package haproxy

import (
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// Why words of haproxy have no counterpart. Nothing is lost without them.
const (
	whyUnit     = "this is set in the unit file of the service"
	whyThreads  = "skein always runs one event loop for each processor"
	whyTuned    = "skein needs no settings for speed and memory"
	whyTLS      = "skein uses TLS 1.2 and 1.3 with forward secrecy and authenticated ciphers; `tls_options { profile = \"old\" }` permits older clients"
	whyStats    = "`skein status`, `skein top` and the metrics show this"
	whyItself   = "skein always does this"
	whyKeep     = "skein keeps or closes connections as each side requests"
	whyPolitely = "skein uses the names of servers in the configuration"
)

var globalWords = map[string]string{
	"daemon": whyUnit, "user": whyUnit, "group": whyUnit, "uid": whyUnit, "gid": whyUnit, "chroot": whyUnit, "pidfile": whyUnit, "master-worker": whyUnit,
	"ulimit-n": whyUnit, "nbproc": whyThreads, "nbthread": whyThreads, "cpu-map": whyThreads, "thread-groups": whyThreads, "thread-group": whyThreads, "cpu-policy": whyThreads,
	"stats": whyStats, "ssl-default-bind-ciphers": whyTLS, "ssl-default-bind-ciphersuites": whyTLS, "ssl-default-bind-options": whyTLS, "ssl-default-bind-curves": whyTLS,
	"ssl-default-server-ciphers": whyTLS, "ssl-default-server-ciphersuites": whyTLS, "ssl-dh-param-file": whyTLS,
	"ssl-server-verify": "", "spread-checks": whyItself, "node": whyItself, "description": whyItself, "debug": whyUnit, "quiet": whyUnit,
	"hard-stop-after": "`skein node drain` and a stop have their own time limit", "external-check": "node.hcl names the programs that may check servers", "insecure-fork-wanted": whyUnit,
	"server-state-file": whyItself, "server-state-base": whyItself, "presetenv": "", "setenv": "", "unsetenv": "", "resetenv": "", "numa-cpu-mapping": whyThreads, "zero-warning": whyUnit,
	"limited-quic": whyTuned, "set-dumpable": whyUnit, "expose-experimental-directives": whyUnit, "busy-polling": whyTuned,
	"noepoll": whyTuned, "nopoll": whyTuned, "nosplice": whyTuned, "nogetaddrinfo": whyTuned, "noreuseport": whyTuned, "strict-limits": whyUnit, "localpeer": "nodes always share sticky tables",
}

// global reads a line of `global`.
func (r *reader) global(l line) {
	word := strings.ToLower(l.words[0])
	why, known := globalWords[word]
	switch {
	case r.differs(l, "global", word, ""):
	case word == "log":
		r.logs = append(r.logs, l)
	case word == "user":
		r.user = l.word(1)
		r.note(l, draft.Dropped, why, "")
	case word == "crt-base":
		r.certBase = l.word(1)
	case word == "ca-base":
		r.caBase = l.word(1)
	case word == "maxconn":
		r.note(l, draft.Dropped, "the limit is the number of file descriptors of the process", "`max_connections` in node.hcl sets a lower one")
	case word == "ssl-server-verify":
		r.serverVerify = l.word(1)
	case word == "ssl-default-bind-options" && onlyTLS13(l.words):
		r.onlyTLS13 = true
	case word == "setenv" || word == "presetenv":
		name, value := l.word(1), l.word(2)
		env := r.lex.env
		r.lex.env = func(n string) (string, bool) {
			if n == name {
				return value, true
			}
			return env(n)
		}
	case strings.HasPrefix(word, "tune.") || strings.HasPrefix(word, "max") || strings.HasPrefix(word, "no") && !known:
		r.note(l, draft.Dropped, whyTuned, "")
	case strings.HasPrefix(word, "lua-"):
		r.note(l, draft.Decide, "skein does not run Lua", "replace the scripts by routes, headers and limits, or let a server do it")
	case known && why != "":
		r.note(l, draft.Dropped, why, "")
	case !known:
		r.note(l, draft.Dropped, "skein has no such option", "")
	}
}

// resolver reads a `resolvers` section.
func (r *reader) resolver(s *section) {
	for _, l := range s.lines {
		if l.words[0] != "nameserver" {
			r.note(l, draft.Dropped, "skein has its own times and sizes for DNS, and keeps the last addresses if a lookup fails", "")
			continue
		}
		address, unset := r.lex.expand(l.word(2))
		r.unset(l, unset)
		address = strings.TrimPrefix(strings.TrimPrefix(address, "udp@"), "tcp@")
		if _, err := netip.ParseAddr(address); err == nil {
			address = net.JoinHostPort(address, "53")
		}
		if a, err := netip.ParseAddrPort(address); err != nil {
			r.note(l, draft.Changed, "it is left out, because a DNS server needs an IP address", "write its address into `servers` of a `resolver` block")
		} else if !slices.Contains(r.resolvers, a.String()) {
			r.resolvers = append(r.resolvers, a.String())
		}
	}
}

// logging makes the `log` block, if one is written at all.
func (r *reader) logging() {
	if !r.everyoneLog || len(r.logs) == 0 {
		return
	}
	var to string
	var from line
	for _, l := range r.logs {
		if to == "" {
			to, from = logTarget(l.word(1)), l
			if to == "" {
				r.note(l, draft.Decide, "skein cannot write its log there", "write `to` of the `log` block: a file, \"syslog\", or \"syslog://ADDRESS:PORT\"")
			}
			continue
		}
		r.note(l, draft.Dropped, "skein writes one access log, and its own messages to standard error", "")
	}
	if to == "" {
		return
	}
	r.draft.Log = &draft.Block{Kind: "log", Above: from.above}
	r.draft.Log.Set("to", draft.Quote(to))
	r.draft.Log.Set("format", `"haproxy"`)
	if len(r.captured) > 0 {
		r.draft.Log.Set("headers", draft.OneOrList(r.captured))
	}
	r.logFields.Write(r.draft.Log)
	for _, f := range r.silent {
		f.Rest.Set("log", "false")
	}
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

// capture has the log show a header of requests.
func (r *reader) capture(name string) {
	if name != "" && len(r.captured) < mostCaptured && !slices.ContainsFunc(r.captured, func(c string) bool { return strings.EqualFold(c, name) }) {
		r.captured = append(r.captured, name)
	}
}
