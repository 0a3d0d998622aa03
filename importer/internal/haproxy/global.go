package haproxy

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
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
	case word == "ssl-default-bind-options":
		r.defaultBindOptions(l)
	case slices.Contains(environmentWords, word): // The lexer has applied it.
	case strings.HasPrefix(word, "lua-load"):
		r.note(l, draft.Decide, "skein does not run Lua", "replace the scripts by routes, headers and limits, or let a server do it")
	default:
		r.unconverted(l, "global", word, l.word(1))
	}
}

// defaultBindOptions reads the options that every `bind` with `ssl` has.
func (r *reader) defaultBindOptions(l line) {
	modern, strict := onlyTLS13(l.words), slices.Contains(l.words, "strict-sni")
	r.onlyTLS13 = r.onlyTLS13 || modern
	r.strictSNI = r.strictSNI || strict
	for i, word := range l.words {
		r.differs(l, "bind", word, l.word(i+1))
	}
	if !modern && !strict {
		r.unconverted(l, "global", "ssl-default-bind-options", "")
	}
}

// resolver reads a `resolvers` section.
func (r *reader) resolver(s *section) {
	hasServers := slices.ContainsFunc(s.lines, func(l line) bool { return l.word(0) == "nameserver" })
	for _, l := range s.lines {
		switch word := l.word(0); {
		case word == "parse-resolv-conf" && hasServers:
			r.note(l, draft.Changed, "skein asks only the `nameserver` lines", "add those of /etc/resolv.conf to `servers` of the `resolver` block")
			continue
		case word == "hold" && l.word(1) != "valid":
			r.caveat(l, ownHold)
			continue
		case word != "nameserver":
			r.note(l, draft.Dropped, "skein has its own times and sizes for DNS, and keeps the last addresses if a lookup fails", "")
			continue
		}
		address, unset := r.lex.expand(l.word(2))
		r.unset(l, unset)
		address = bracketed(withoutFamily(withoutFamily(address, "udp"), "tcp"))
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
