// Package nginx reads nginx.conf.
package nginx

import (
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

type reader struct {
	opts      draft.Options
	draft     *draft.Draft
	open      []string                  // These files are being included.
	backends  map[string]*draft.Backend // by their servers and settings
	unused    map[string]*draft.Backend // These upstreams have no passage yet.
	taken     map[string]bool
	frontends map[string]bool
	maps      map[string]directive  // by the variable that they set
	tables    map[string]*draft.Map // those that became maps, by variable and scheme
	textMaps  map[string]string     // They are the values for variables of maps; "" has failed.
	tabled    map[string]bool       // their names
	listed    map[string]string     // userlists by their files; "": nobody is in it
	lists     map[string]bool       // their names
	read      map[string]bool       // files that others include
	top       string                // the file that includes the others
	limited   map[string]bool       // blocks `limit` that were written
	programs  map[string]*program   // backends of `fastcgi_pass`, by all that it says
	zones     map[string]bool       // It is true for a zone that counts for each server apart.
	statuses  map[string]string     // These are the answers of limits, by their names.

	services map[string]string // blocks `forward_auth`, by all that they say
	copying  map[string]bool   // those with `copy_headers`, by name

	upstreamsOf map[string]directive // by name, for those

	connZones map[string]map[string]string // the names of each zone's limits, by their texts

	logs     map[string]*draft.Block // by the arguments of `access_log`
	mainLogs []*draft.Block          // These stand outside the sites.

	hasUsualTypes bool // The block that is being read includes mime.types.
	servesFiles   bool // A line names a directory of files.

	done map[directiveID]bool // directives that some places have, and others cannot
}

func newReader(d *draft.Draft, opts draft.Options) *reader {
	return &reader{opts: opts, draft: d, backends: map[string]*draft.Backend{}, taken: map[string]bool{}, frontends: map[string]bool{}, maps: map[string]directive{}, tables: map[string]*draft.Map{}, textMaps: map[string]string{}, tabled: map[string]bool{}, listed: map[string]string{}, lists: map[string]bool{}, read: map[string]bool{}, unused: map[string]*draft.Backend{}, limited: map[string]bool{}, zones: map[string]bool{}, statuses: map[string]string{}, programs: map[string]*program{}, done: map[directiveID]bool{}, copying: map[string]bool{}, services: map[string]string{}, upstreamsOf: map[string]directive{},
		connZones: map[string]map[string]string{}}
}

// Import adds what the files say to d.
func Import(d *draft.Draft, files []draft.File, opts draft.Options) {
	r := newReader(d, opts)
	tops := r.together(files, func(all []directive) []directive {
		r.noteSkippedTries(all)
		return r.plainIdioms(tried(r.resolveSets(all)))
	})
	if d.Budget.Err() != nil {
		return
	}
	whole := directive{inner: tops}
	r.servesFiles = len(every(whole, "root"))+len(every(whole, "alias")) > 0
	for _, top := range tops {
		switch top.name() {
		case "http":
			r.http(top)
		case "stream":
			r.stream(top)
		case "mail":
			r.note(top, draft.Decide, "skein has no mail proxy", "forward the ports with tcp frontends")
		case "events":
			r.ignored(top)
		default:
			r.unconverted(top)
		}
	}
}

func (r *reader) note(d directive, kind draft.Kind, why, way string) {
	const mostWords = 100 // A line can have a note for each of its words.
	what := d.written
	if what == "" {
		what = strings.Join(d.words[:min(len(d.words), mostWords)], " ")
	}
	r.draft.Notes.Add(draft.Note{Place: place(d), Kind: kind, What: what, Why: why, Way: way})
}

func place(d directive) draft.Place { return draft.Place{File: d.file, Line: d.no} }

// upstreams makes the backends that have a name. Those that nothing leads to stay too.
func (r *reader) upstreams(block directive, tcp bool) {
	clear(r.upstreamsOf) // `http` and `stream` each have their own.
	clear(r.unused)
	for _, m := range block.all("map") {
		r.maps[m.arg(2)] = m
	}
	for _, g := range block.all("geo") {
		if len(g.words) == 2 { // by the client's address
			r.maps[g.arg(1)] = g
		}
	}
	for _, u := range block.all("upstream") {
		r.upstreamsOf[u.arg(1)] = u
		if forPrograms(block, u.arg(1)) {
			if !leads(block, "fastcgi_pass", u.arg(1)) {
				r.note(u, draft.Dropped, "skein supports only HTTP and FastCGI to servers", "")
			}
			continue
		}
		r.unused[u.arg(1)] = r.newBackend(u.arg(1), u, tcp)
	}
}

// fill gives b the servers of an upstream, and what that says of them.
func (r *reader) fill(b *draft.Backend, u directive, tcp bool) {
	b.Above = u.above
	taken := map[string]bool{}
	for _, s := range u.inner {
		switch s.name() {
		case "server":
			b.Servers = append(b.Servers, r.server(s, taken))
		case "least_conn":
			b.Rest.Set("balance", `"least_conn"`, s.above...)
			if tcp {
				r.caveat(s, halfClosed)
			}
		case "random":
			b.Rest.Set("balance", `"random"`, s.above...)
		case "ip_hash":
			r.caveat(s, draft.OwnHash)
			b.Rest.Set("balance", `"source_hash"`, s.above...)
		case "hash":
			r.hash(s, b, tcp)
		case "check":
			b.Rest.Add(s.check(u))
		case "check_http_send", "check_http_expect_alive", "check_keepalive_requests", "check_fastcgi_param", "session_sticky":
			if s.name() == "session_sticky" {
				r.note(s, draft.Changed, "skein sets its own cookie", "")
				b.Rest.Add(&draft.Block{Kind: "sticky", Name: "cookie"})
			}
		case "sticky":
			r.note(s, draft.Changed, "skein sets its own cookie", "")
			c := &draft.Block{Kind: "sticky", Name: "cookie"}
			c.Set("name", draft.Quote(orElse(s.arg(2), "SKEIN")))
			b.Rest.Add(c)
		case "keepalive", "keepalive_timeout": // The passage has them.
		case "keepalive_requests":
			r.note(s, draft.Changed, "skein uses a connection to a server for any number of requests", "")
		default:
			r.unconverted(s)
		}
	}
	if len(b.Servers) == 0 {
		b.Closed = draft.Respond{Status: 502}
	}
}

// forPrograms reports whether only FastCGI and its kin lead to an upstream.
func forPrograms(block directive, name string) bool {
	to := func(word string) bool { return leads(block, word, name) }
	return (to("fastcgi_pass") || to("uwsgi_pass") || to("scgi_pass")) && !to("proxy_pass") && !to("grpc_pass")
}

func leads(block directive, word, name string) bool {
	return slices.ContainsFunc(every(block, word), func(d directive) bool {
		return strings.TrimPrefix(d.arg(1), "http://") == name || strings.Contains(d.arg(1)+"/", "://"+name+"/")
	})
}

// check reads how Tengine, or nginx with its module, probes the servers of an upstream.
func (d directive) check(upstream directive) *draft.Block {
	said := map[string]string{"type": "tcp", "interval": "30000", "rise": "2", "fall": "5", "timeout": "1000"}
	for _, w := range d.words[1:] {
		if word, value, ok := strings.Cut(w, "="); ok {
			said[word] = value
		}
	}
	b := &draft.Block{Kind: "check", Name: "tcp"}
	if said["type"] == "http" {
		b.Name = "http"
		question := strings.Fields(upstream.last("check_http_send").arg(1))
		if len(question) > 1 && strings.HasPrefix(question[1], "/") {
			if question[0] != "GET" {
				b.Set("method", draft.Quote(question[0]))
			}
			b.Set("path", draft.Quote(question[1]))
		} else {
			b.Set("path", `"/"`)
		}
		var good []string
		for _, w := range upstream.last("check_http_expect_alive").words[1:] {
			good = append(good, strings.TrimPrefix(w, "http_"))
		}
		if len(good) > 0 {
			b.Add(&draft.Block{Kind: "expect", Items: []draft.Item{{Word: "status", Value: draft.OneOrList(good)}}})
		}
	}
	if said["type"] == "ssl_hello" {
		b.Set("tls", "true")
	}
	milliseconds := func(word string, least, most time.Duration) time.Duration {
		n, _ := strconv.Atoi(said[word])
		return min(max(time.Duration(n)*time.Millisecond, least), most)
	}
	interval := milliseconds("interval", 100*time.Millisecond, time.Hour)
	b.Set("interval", draft.Quote(draft.Duration(interval)))
	if timeout := milliseconds("timeout", 10*time.Millisecond, time.Hour); timeout != time.Second || interval != time.Second {
		b.Set("timeout", draft.Quote(draft.Duration(timeout)))
	}
	for _, w := range []struct{ word, usual string }{{"rise", "2"}, {"fall", "3"}} {
		if said[w.word] != w.usual {
			b.Number(w.word, said[w.word])
		}
	}
	b.Number("port", said["port"])
	return b
}

func orElse(s, other string) string {
	if s == "" {
		return other
	}
	return s
}

func (r *reader) hash(s directive, b *draft.Backend, tcp bool) {
	t, err := textWith(r.textMap, s.arg(1))
	if err != nil || len(t) != 1 || t[0].Value == "" || tcp && t[0].Value != "client" {
		r.note(s, draft.Decide, "a hash can have only one part of the request", "`hash { key = path }`")
		return
	}
	r.caveat(s, draft.OwnHash)
	if t[0].Value == "client" {
		b.Rest.Set("balance", `"source_hash"`)
		return
	}
	b.Rest.Set("balance", `"hash"`)
	h := &draft.Block{Kind: "hash"}
	h.Set("key", decoded(t[0].Value))
	b.Rest.Add(h)
}

// server writes a server of an upstream. Its port is 80 unless it says another.
func (r *reader) server(s directive, taken map[string]bool) *draft.Block {
	host, port, err := net.SplitHostPort(s.arg(1))
	if err != nil {
		host, port = strings.Trim(s.arg(1), "[]"), "80"
	}
	socket, isSocket := strings.CutPrefix(strings.TrimSuffix(s.arg(1), ":"), "unix:")
	kind, name := "server", host
	if isSocket {
		name = strings.TrimSuffix(path.Base(socket), ".sock")
	} else if a, err := netip.ParseAddr(host); err == nil {
		host = draft.Reached(a).String()
		name = "s" + strconv.Itoa(len(taken)+1)
	} else {
		name, _, _ = strings.Cut(host, ".")
		kind = "servers" // nginx uses every address of a name.
		if strings.EqualFold(host, "localhost") {
			r.note(s, draft.Changed, "as in nginx, each address of localhost is a server; `skein status` reports one on which nothing listens",
				"write 127.0.0.1 or [::1] if the program listens on only one")
		}
	}
	b := &draft.Block{Place: place(s), Kind: kind, Name: draft.Unique(draft.Name(name), taken), Above: s.above}
	if isSocket {
		b.Set("address", draft.Quote("unix:"+path.Clean(socket)))
	} else {
		b.Set("address", draft.Quote(net.JoinHostPort(strings.ToLower(host), port)))
	}
	for _, w := range s.words[min(2, len(s.words)):] {
		key, value, _ := strings.Cut(w, "=")
		switch key {
		case "weight":
			if value != "1" {
				b.Number("weight", value)
			}
		case "backup":
			b.Set("backup", "true")
		case "max_conns":
			if value != "0" {
				b.Number("max_connections", value)
				r.note(s, draft.Changed, "while all servers are full, requests wait in a queue; nginx uses a backup, or refuses them", "`queue { length = 0 }` in the backend refuses them")
			}
		case "down", "drain":
			b.Set("weight", "0")
		case "max_fails", "fail_timeout": // The passage has them.
		case "slow_start":
			r.note(s, draft.Changed, "the server gets its whole share at once", "write `slow_start` in the backend")
		case "service":
			r.note(s, draft.Decide, "skein looks up the addresses of this name, not its SRV records", "write `servers` with the whole name of the records")
		case "resolve":
			r.note(s, draft.Dropped, "skein always follows the changes of a name", "")
		default:
			r.note(s, draft.Changed, "skein has no `"+key+"` of a server", "")
		}
	}
	return b
}
