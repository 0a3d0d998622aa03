package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// options lists, for directives that take them, the first place of an option, those that are
// converted, and those that only tune nginx. The report names every other one.
var options = map[string]struct {
	from         int
	used, tuning string
}{
	"listen":     {2, "default default_server ssl http2 quic udp proxy_protocol ipv6only", "backlog rcvbuf sndbuf deferred bind reuseport fastopen accept_filter spdy"},
	"access_log": {3, "if", "buffer flush"},
}

// noteUnusedWords reports the words of a converted directive that have no effect on the result.
func (r *reader) noteUnusedWords(d directive) {
	if o, has := options[d.name()]; has {
		for _, word := range d.words[min(o.from, len(d.words)):] {
			switch name, _, _ := strings.Cut(word, "="); {
			case slices.Contains(strings.Fields(o.tuning), name):
				r.note(d, draft.Dropped, "`"+word+"` was not used: it only tunes nginx", "")
			case !slices.Contains(strings.Fields(o.used), name):
				r.note(d, draft.Changed, "`"+word+"` was not used", "")
			}
		}
	}
	if d.name() == "ssl_protocols" && !slices.Contains(d.words, "TLSv1.3") {
		r.caveat(d, draft.Caveat{Why: "skein also admits TLS 1.3"})
	}
}
