package draft

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Times are time-outs by the words of the language.
type Times map[string]time.Duration

// usual are skein's own, where no block says anything; `server_idle` of `defaults` is a backend's `idle`.
var usual = Times{
	"headers": 10 * time.Second, "client": time.Minute, "idle": 75 * time.Second, "handshake": 10 * time.Second,
	"connect": 5 * time.Second, "response": time.Minute, "server": time.Minute, "server_idle": 30 * time.Second,
}

// Words of a frontend's and a backend's time-outs, in the order in which they are written.
var (
	clientTimes = []string{"headers", "client", "idle", "handshake"}
	serverTimes = []string{"connect", "response", "server", "tunnel", "idle"}
)

// MostTime is the longest time-out that the language takes.
const MostTime = 168 * time.Hour

// block writes those of t that differ from what counts without it.
func (t Times) block(words []string, backend bool, d *Defaults) *Block {
	b := &Block{Kind: "timeouts"}
	for _, w := range words {
		v := t[w]
		key := w
		if backend && w == "idle" {
			key = "server_idle"
		}
		base := usual[key]
		if d != nil && d.Times[key] != 0 {
			base = d.Times[key]
		}
		if v == 0 {
			v = usual[key] // the program's `defaults` do not count for this one
		}
		if v != 0 && v != base {
			b.Set(w, Quote(Duration(v)))
		}
	}
	return b
}

// chosen adds an idle time of TCP to b although it is the default, because the original has set it.
// Otherwise `skein check` would warn that none was chosen.
func (t Times) chosen(b *Block, word string, tcp bool) *Block {
	if tcp && t[word] == usual[word] && !slices.ContainsFunc(b.Items, func(i Item) bool { return i.Word == word }) {
		b.Set(word, Quote(Duration(t[word])))
	}
	return b
}

// dropDefaultTimes deletes the default timeouts that have no effect in a configuration for TCP, and
// `tunnel` if a backend must not inherit it.
func (d *Draft) dropDefaultTimes() {
	if d.Defaults == nil {
		return
	}
	if !slices.ContainsFunc(d.Parts, func(p Part) bool { f, is := p.(*Frontend); return is && (!f.TCP || f.UDP) }) {
		delete(d.Defaults.Times, "idle")
	}
	if !slices.ContainsFunc(d.Parts, func(p Part) bool { b, is := p.(*Backend); return is && !b.TCP && b.Servers != nil }) {
		delete(d.Defaults.Times, "response")
	}
	if slices.ContainsFunc(d.Parts, func(p Part) bool { b, is := p.(*Backend); return is && b.Servers != nil && b.Times["tunnel"] == 0 }) {
		delete(d.Defaults.Times, "tunnel")
	}
}

// Duration writes a time as short as it can be said: "1h30m", "500ms".
func Duration(d time.Duration) string {
	var b strings.Builder
	for _, u := range []struct {
		unit time.Duration
		name string
	}{{time.Hour, "h"}, {time.Minute, "m"}, {time.Second, "s"}, {time.Millisecond, "ms"}} {
		if n := d / u.unit; n > 0 {
			fmt.Fprintf(&b, "%d%s", n, u.name)
			d -= n * u.unit
		}
	}
	if b.Len() == 0 {
		return "1ms"
	}
	return b.String()
}
