package haproxy

import (
	"cmp"
	"time"

	"github.com/skeinlb/skein/importer/standin"
)

// timeouts records those that are in force in a section with these listeners, as HAProxy's manual
// derives them.
func (w *copier) timeouts(t *site, listeners []standin.Listener) {
	add := func(at standin.Timeout, word, own string, otherwise ...time.Duration) {
		at.Place, at.Of, at.Word = place(t.line), t.kind+" "+t.name, word
		at.Value, at.Unset = cmp.Or(t.times[own], cmp.Or(otherwise...)), t.times[own] == 0 && word != "tunnel"
		w.Timeouts = append(w.Timeouts, at)
	}
	for _, l := range listeners {
		port := standin.Timeout{Port: l.Address.Port()}
		add(port, "client", "client")
		if !l.TCP {
			add(port, "headers", "http-request", t.times["client"])
			add(port, "idle", "http-keep-alive", t.times["http-request"], t.times["client"])
		}
	}
	if len(t.servers) == 0 {
		return
	}
	server := standin.Timeout{Server: w.Server(t.name)}
	add(server, "connect", "connect")
	add(server, "server", "server")
	add(server, "tunnel", "tunnel", t.times["server"])
	if !t.tcp {
		add(server, "response", "server")
	}
}
