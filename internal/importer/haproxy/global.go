package haproxy

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// global reads a line of `global`.
func (r *reader) global(l line) {
	word := strings.ToLower(l.words[0])
	switch {
	case word == "stats" && l.word(1) == "socket":
		r.statsSocket(l)
	case word == "stats":
		r.unconverted(l, word, l.word(1), "")
	case word == "unix-bind":
		r.tools.prefix = l.from(1)
	case word == "log":
		r.logs = append(r.logs, l)
	case word == "log-tag":
		r.logTag = l.word(1)
	case word == "log-send-hostname":
		r.logsHostname = true
		r.unconverted(l, "global", word, "")
	case word == "chroot":
		r.chroot = strings.TrimSuffix(l.word(1), "/")
		r.unconverted(l, "global", word, "")
	case word == "no":
		r.unconverted(l, "global", l.word(1), "")
	case word == "user":
		r.user = l.word(1)
		r.unconverted(l, "global", word, "")
	case word == "crt-base":
		r.certBase = l.word(1)
	case word == "ca-base":
		r.caBase = l.word(1)
	case word == "maxconn":
		r.note(l, draft.Changed, "the limit is the number of file descriptors of the process", "`max_connections` in node.hcl sets a lower one")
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
	case strings.HasPrefix(word, "lua-load"):
		r.note(l, draft.Decide, "skein does not run Lua", "replace the scripts by routes, headers and limits, or let a server do it")
	default:
		r.unconverted(l, "global", word, l.word(1))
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
