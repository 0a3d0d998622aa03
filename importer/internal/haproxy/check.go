package haproxy

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// checkOf writes how servers are probed, nil when none is.
func (t *site) checkOf(all []*server) *draft.Block {
	t.unusedRules()
	servers := slices.DeleteFunc(slices.Clone(all), func(s *server) bool { return !s.checked })
	if len(servers) == 0 {
		t.unchecked(all)
		return nil
	}
	b := &draft.Block{Kind: "check", Name: "tcp"}
	steps, kind := t.steps(), t.asks.word(1)
	connections := t.connections(steps, servers)
	first, c := servers[0], connections[0]
	// Only a step can have its own TLS name, or leave out the PROXY header of the traffic.
	usual := len(connections) == 1 && c.sni == "" && (c.proxied || !c.inheritsHeader(first))
	switch {
	case kind == "httpchk":
		b.Name = "http"
		fallthrough
	case kind == "tcp-check" && !(usual && t.redisCheck(b, steps)):
		t.dialogue(b, steps, connections, first, usual)
	case kind != "tcp-check":
		t.programCheck(b)
		if !usual && t.asks.no > 0 || c.sni != "" {
			t.r.note(first.line, draft.Changed, "this kind of check has the TLS name and the PROXY header of the traffic", "")
		}
		usual = true
	}
	if i := slices.IndexFunc(all, func(s *server) bool { return !s.checked }); i >= 0 {
		t.r.note(all[i].line, draft.Changed, "some servers of the backend have `check`; skein checks all of them", "")
	}
	if t.rhythm(b, servers, len(connections)); usual {
		t.checkConnection(b, c, first)
	}
	return b
}

// dialogue writes the steps of a check. Unless the connection is usual, they have its settings.
func (t *site) dialogue(b *draft.Block, steps []step, connections []connection, first *server, usual bool) {
	for i, s := range steps {
		inner := &draft.Block{Kind: "step"}
		if len(steps) == 1 && usual && (b.Name == "http" || s.send.no == 0 || s.expects != nil) {
			inner = b
		}
		if !usual && (i == 0 || s.connect.no > 0) {
			c := connections[0]
			connections = connections[1:]
			inner.Number("port", c.port)
			if c.secure != first.secure || c.sni != "" {
				inner.Set("tls", strconv.FormatBool(c.secure))
			}
			if c.sni != "" {
				inner.Set("sni", draft.Quote(c.sni))
			}
			if c.proxied != c.inheritsHeader(first) {
				inner.Set("proxy_header", strconv.FormatBool(c.proxied))
			}
			if len(inner.Items) == 0 && b.Name == "tcp" {
				inner.Set("connect", "true")
			}
		}
		if b.Name == "http" {
			t.httpCheck(inner, s, i == 0)
		} else {
			t.exchange(inner, s)
		}
		if inner != b {
			b.Add(inner)
		}
	}
}

// unchecked notes what differs in a backend without checks.
func (t *site) unchecked(servers []*server) {
	if t.asks.no > 0 {
		t.r.note(t.asks, draft.Dropped, "no server has `check`, so haproxy does not check them, and neither does skein", "write a `check` block: without one, a server counts as healthy until requests fail")
	}
	if i := slices.IndexFunc(servers, func(s *server) bool { return s.backup }); i >= 0 {
		t.r.note(servers[i].line, draft.Changed, "without `check`, haproxy never finds a server down; skein uses this backup when connections to the others fail", "write a `check` block, or delete the backup")
	}
}

// connections returns how the check connects in each step that does.
func (t *site) connections(steps []step, servers []*server) (all []connection) {
	for i, s := range steps {
		if i > 0 && s.connect.no == 0 {
			continue
		}
		each, own := make([]connection, len(servers)), true
		for n, server := range servers {
			if each[n] = connectionOf(server); s.connect.no > 0 {
				each[n] = t.connect(s.connect, each[n])
			}
			if !each[n].secure || "str("+each[n].sni+")" == server.sni {
				each[n].sni = ""
			}
			own = own && each[n].atPortOf(server)
		}
		for n := range each {
			if own {
				each[n].port = ""
			}
			if each[n] != each[0] {
				t.r.note(servers[n].line, draft.Decide, "all servers of a backend are checked alike, with one port, TLS name and PROXY header; until you decide, as "+servers[0].name+" is",
					"let the servers respond to the same check")
			}
		}
		all = append(all, each[0])
	}
	return all
}

func (c connection) atPortOf(s *server) bool {
	return c.port == "" || strings.HasSuffix(s.address, ":"+c.port)
}

// inheritsHeader reports whether skein's check sends the PROXY header of the traffic by default.
func (c connection) inheritsHeader(s *server) bool {
	return s.proxy != "" && c.atPortOf(s) && s.checkAt == ""
}

// checkConnection writes the port, TLS and PROXY header of a check.
func (t *site) checkConnection(b *draft.Block, c connection, first *server) {
	b.Number("port", c.port)
	if t.asks.word(1) == "ssl-hello-chk" {
		if c.secure {
			t.r.note(t.asks, draft.Changed, "haproxy sends this hello inside the check's own TLS, "+
				"where no server responds to it; skein makes one handshake", "")
		}
		c.secure = true
	}
	switch {
	case b.Name == "script":
		return
	case c.secure && b.Name == "tcp": // Without steps, only this makes a handshake.
		b.Set("tls", "true")
	case c.secure == first.secure:
	case b.Name == "mysql", b.Name == "postgres":
		t.r.note(first.line, draft.Decide, "the check of a database uses TLS as the traffic does", "write `check \"tcp\"` with `tls`")
	default:
		b.Set("tls", strconv.FormatBool(c.secure))
	}
	if c.proxied && !c.inheritsHeader(first) {
		b.Set("proxy_header", "true")
	}
}

// programCheck writes how a program is asked in its own language.
func (t *site) programCheck(b *draft.Block) {
	l := t.asks
	if l.no == 0 {
		return
	}
	switch name := strings.ToLower(l.word(1)); programChecks[name] {
	case "tcp":
	case "script":
		t.externalCheck(b)
	case "":
		t.r.note(l, draft.Changed, "the check finds out whether the port is open, not whether the program works", "")
	default:
		b.Name = programChecks[name]
		rest := l.from(2)
		if len(rest) > 1 && rest[0] == "user" && (b.Name == "mysql" || b.Name == "postgres") {
			b.Set("user", draft.Quote(rest[1]))
			rest = rest[2:]
		} else if b.Name == "mysql" {
			t.r.note(l, draft.Changed, "without a user, the check only connects, and does not read the greeting", "write `user` in the check")
		}
		if len(rest) > 0 && b.Name == "smtp" {
			t.r.note(l, draft.Changed, "the check greets with `EHLO skein-check`", "")
		} else if len(rest) > 0 {
			t.r.note(l, draft.Dropped, "the check uses the current protocol, and needs no `"+strings.Join(rest, " ")+"`", "")
		}
	}
}

// externalCheck writes a check by a script, which gets the address and port of the server as haproxy passes them.
func (t *site) externalCheck(b *draft.Block) {
	program := t.script.word(2)
	if !filepath.IsAbs(program) {
		t.r.note(t.asks, draft.Decide, "there is no `external-check command` with an absolute path, so the check only finds out whether the port is open", "write a `script` in node.hcl, and `check \"script\"` with its name")
		return
	}
	script := &draft.Block{Kind: "script", Name: draft.Name(filepath.Base(program))}
	script.Set("command", draft.List([]string{program, "NOT_USED", "NOT_USED", "$SKEIN_ADDRESS", "$SKEIN_PORT"}))
	if t.r.user != "" {
		script.Set("user", draft.Quote(t.r.user))
	}
	b.Name = "script"
	b.Set("name", draft.Quote(t.r.draft.AddScript(script)))
	t.r.note(t.script, draft.Changed, "the script gets the server's name, address and port, and runs without a chroot; it is in the text for node.hcl", "")
}

// rhythm writes when servers are probed. haproxy waits for an answer until the next probe is due,
// or for `timeout check` on each connection.
func (t *site) rhythm(b *draft.Block, servers []*server, connections int) {
	first, interval := servers[0], 2*time.Second
	if d := first.times["inter"]; d > 0 {
		interval = min(max(d, 100*time.Millisecond), time.Hour)
	}
	t.agree(servers, "`inter`", func(s *server) string { return s.times["inter"].String() })
	if interval != 2*time.Second {
		b.Set("interval", draft.Quote(draft.Duration(interval)))
	}
	t.agree(servers, "`downinter`", func(s *server) string { return s.times["downinter"].String() })
	if d := first.times["downinter"]; d > 0 && d != interval {
		b.Set("interval_down", draft.Quote(draft.Duration(min(max(d, 100*time.Millisecond), time.Hour))))
	}
	timeout := interval
	if d := t.times["check"]; d > 0 {
		timeout = min(d*time.Duration(connections), time.Hour)
	}
	if timeout != time.Second || interval != time.Second {
		b.Set("timeout", draft.Quote(draft.Duration(max(timeout, 10*time.Millisecond))))
	}
	if n, ok := number(t.agree(servers, "`rise`", func(s *server) string { return s.rise })); ok && n != 2 {
		b.Set("rise", strconv.Itoa(min(max(n, 1), 100)))
	}
	if n, ok := number(t.agree(servers, "`fall`", func(s *server) string { return s.fall })); ok && n != 3 {
		b.Set("fall", strconv.Itoa(min(max(n, 1), 100)))
	}
}

// agentOf writes which program says how much a server wants to do; nil: none.
func (t *site) agentOf(servers []*server) *draft.Block {
	i := slices.IndexFunc(servers, func(s *server) bool { return s.agent.asked && s.agent.port != "" })
	if i < 0 {
		for _, s := range servers {
			if s.agent != (agent{}) {
				t.r.note(s.line, draft.Dropped, "an agent needs both `agent-check` and `agent-port`", "")
			}
		}
		return nil
	}
	t.agree(servers, "`agent-check`", func(s *server) string { return fmt.Sprint(s.agent) })
	a := servers[i].agent
	b := &draft.Block{Kind: "agent"}
	b.Number("port", a.port)
	if d, ok := duration(a.interval); ok && d != 2*time.Second {
		b.Set("interval", draft.Quote(draft.Duration(min(max(d, 100*time.Millisecond), time.Hour))))
	}
	if a.send != "" {
		b.Set("send", draft.Quote(a.send))
	}
	return b
}
