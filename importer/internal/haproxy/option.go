package haproxy

import (
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// programChecks ask a program in its own language: with the kind of check that does the same, or "".
var programChecks = map[string]string{
	"mysql-check": "mysql", "pgsql-check": "postgres", "redis-check": "redis", "smtpchk": "smtp", "ldap-check": "ldap",
	"tcp-check": "tcp", "ssl-hello-chk": "tcp", "spop-check": "", "external-check": "script",
}

// option takes in an `option`.
func (t *site) option(l line) {
	name := strings.ToLower(l.word(1))
	if slices.Contains(closingOptions, name) {
		maps.DeleteFunc(t.options, func(other string, _ line) bool { return slices.Contains(closingOptions, other) })
	}
	t.options[name] = l
	if _, asks := programChecks[name]; asks || name == "httpchk" {
		t.asks = l
	}
	switch name {
	case "httpchk":
	case "forwardfor":
		t.r.noteUnknownOptions(l, l.from(2), "if-none", "except header")
		if hasExceptions(l) {
			t.r.note(l, draft.Changed, "skein sets X-Forwarded-For for all clients, and removes the one that they send", "write the proxies in front of skein into `trusted`")
		}
		if i := slices.Index(l.words, "header"); i > 0 && l.word(i+1) != "" && !strings.EqualFold(l.word(i+1), "X-Forwarded-For") {
			t.client = l
		}
	case "forwarded":
		t.r.note(l, draft.Changed, "servers get the client's address in X-Forwarded-For, and the scheme in X-Forwarded-Proto", "write `request_headers { set = { Forwarded = \"for=${client};proto=${scheme}\" } }` for servers that need this header")
	case "originalto":
		t.r.note(l, draft.Decide, "servers do not get the address that the client connected to", "")
	case "http_proxy", "transparent":
		t.r.note(l, draft.Decide, "skein is not a forward proxy", "")
	case "httplog", "tcplog", "httpslog":
		t.logFormat = line{} // The last of these lines counts.
	case "allbackups", "redispatch", "http-buffer-request", "abortonclose", "dontlog-normal", "dontlognull",
		"httpclose", "forceclose", "http-server-close": // They are read from t.options, or say what skein does.
	case "http-restrict-req-hdr-names":
		t.rules = slices.DeleteFunc(t.rules, func(r rule) bool { return r.word(1) == name })
		if l.word(2) != "preserve" {
			t.rules = append(t.rules, rule{phaseBlock, l})
		}
	default:
		if _, asks := programChecks[name]; !asks {
			t.r.unconverted(l, "option", name, "")
		}
	}
}

// closingOptions say which connections end after a response. The last one of a section counts.
var closingOptions = []string{"httpclose", "forceclose", "http-server-close", "http-keep-alive"}

// closesServers reports whether two clients never share a connection to a server of t.
func (t *site) closesServers() bool {
	closes := func(s *site) bool { return s.closesClients() || s.options["http-server-close"].no > 0 }
	return t.reuse.word(1) == "never" || closes(t) || slices.ContainsFunc(t.r.all, func(f *site) bool {
		return closes(f) && slices.Contains(f.backendNames(), t.name)
	})
}

func (t *site) closesClients() bool { return t.options["httpclose"].no+t.options["forceclose"].no > 0 }

// appendsClient reports whether `option forwardfor` adds to what the rules leave of X-Forwarded-For.
func (t *site) appendsClient() bool {
	l := t.options["forwardfor"]
	return l.no > 0 && l.no != t.client.no && !slices.Contains(l.words, "if-none")
}

// hasExceptions reports whether an `option forwardfor` leaves some requests alone.
func hasExceptions(l line) bool {
	return slices.Contains(l.words, "except") || slices.Contains(l.words, "if-none")
}

// noteAppendedClient notes that the servers behind the frontend t get the X-Forwarded-For of a
// proxy in front, with or without one more address. skein needs `trusted` for that.
func (t *site) noteAppendedClient() {
	if t.tcp || len(t.proxies) > 0 {
		return
	}
	sections := []*site{t}
	for _, name := range t.backendNames() {
		if to := t.r.sites[name]; to != nil {
			sections = append(sections, to)
		}
	}
	var appending []line
	overwrites := map[*site]bool{}
	for _, s := range sections {
		if l := s.options["forwardfor"]; s.appendsClient() && !hasExceptions(l) {
			appending = append(appending, l)
		}
		for _, r := range s.rules {
			if r.word(0) != "http-request" || !strings.EqualFold(r.word(2), "X-Forwarded-For") {
				continue
			}
			if r.word(1) == "add-header" {
				appending = append(appending, r.line)
			} else if len(untilCondition(r.words)) == len(r.words) {
				overwrites[s] = true // No client's value passes this rule.
			}
		}
	}
	passes := func(s *site) bool { return !overwrites[s] && (s != t || len(t.servers) > 0) }
	if !overwrites[t] && slices.ContainsFunc(sections, passes) {
		t.r.caveat(append(appending, t.line)[0], draft.ProxyInFront)
	}
}
