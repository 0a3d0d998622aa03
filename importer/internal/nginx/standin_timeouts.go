package nginx

import (
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/standin"
)

// timeout records the longest of some directives in the blocks, of which the last is the innermost.
// usual is nginx's default.
func (w *copier) timeout(t standin.Timeout, blocks []directive, word string, usual time.Duration, names ...string) {
	t.Word, t.Unset = word, true
	for _, name := range names {
		value := usual
		for _, b := range blocks {
			if d, ok := duration(b.last(name).arg(1)); ok {
				value, t.Unset = d, false
			}
		}
		t.Value = max(t.Value, value)
	}
	if word == "tunnel" { // The import treats a written default as none.
		t.Unset = t.Value == usual
	}
	if t.Value > 0 { // `keepalive_timeout 0` is no timeout, but the end of keep-alive.
		w.Timeouts = append(w.Timeouts, t)
	}
}

// clientTimeouts records those that are in force on a port of a server.
func (w *copier) clientTimeouts(server directive, port uint16) {
	t, blocks := standin.Timeout{Place: place(server), Of: "the server", Port: port}, []directive{w.http, server}
	w.timeout(t, blocks, "headers", time.Minute, "client_header_timeout")
	w.timeout(t, blocks, "client", time.Minute, "client_body_timeout", "send_timeout")
	w.timeout(t, blocks, "idle", 75*time.Second, "keepalive_timeout")
}

// serverTimeouts records those that are in force for a `proxy_pass` or `fastcgi_pass`.
func (w *copier) serverTimeouts(pass directive) {
	name := socketPath().FindString(pass.arg(1))
	if m := serverURL().FindStringSubmatch(pass.arg(1)); name == "" && m != nil && !strings.HasSuffix(m[2], ":") {
		name = m[2]
	}
	if name == "" || slices.ContainsFunc(w.around, func(b directive) bool { return b.last("return").name() != "" }) {
		return // A variable chooses the server, or no request gets there.
	}
	module := strings.TrimSuffix(pass.name(), "pass")
	t := standin.Timeout{Place: place(pass), Of: pass.name() + " " + name, Server: w.Server(name)}
	w.timeout(t, w.around, "connect", time.Minute, module+"connect_timeout")
	w.timeout(t, w.around, "response", time.Minute, module+"read_timeout")
	w.timeout(t, w.around, "server", time.Minute, module+"read_timeout", module+"send_timeout")
	if pass.name() == "proxy_pass" {
		w.timeout(t, w.around, "tunnel", time.Minute, "proxy_read_timeout")
	}
}
