package nginx

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// This file is about how requests are passed to servers. nginx sets that for each location, and
// skein for a backend. So an upstream becomes one backend for each way in which it is used.

// passage is how one location, or one server of `stream`, uses its upstream.
type passage struct {
	*site
	at       location
	pass     directive // proxy_pass, grpc_pass or fastcgi_pass
	upstream directive // For an address, it has that one server and no name.
}

func (s *site) passage(l location, pass directive, host string) passage {
	u, named := s.r.upstreamsOf[s.r.upstreamName(host)]
	if !named {
		server := directive{no: pass.no, file: pass.file, words: []string{"server", host}}
		u = directive{no: pass.no, file: pass.file, words: []string{"upstream"}, inner: []directive{server}}
	}
	return passage{s, l, pass, u}
}

// upstreamName returns a host in the letter case of its `upstream`, if it has one.
func (r *reader) upstreamName(host string) string {
	if _, exact := r.upstreamsOf[host]; !exact {
		for name := range r.upstreamsOf {
			if strings.EqualFold(name, host) {
				return name
			}
		}
	}
	return host
}

func (p passage) module() string { return strings.TrimSuffix(p.pass.name(), "_pass") }

// setting returns the directive of the passage's module, such as proxy_read_timeout for
// "read_timeout". Its name is empty if none is written.
func (p passage) setting(name string) directive { return p.written(p.at, p.module()+"_"+name) }

// written returns the directive that counts for l. Its name is empty if there is none.
func (s *site) written(l location, name string) directive {
	return directive{inner: s.nearest(l, name)}.last(name)
}

// backendSettings are the parts of a backend that come from a passage.
type backendSettings struct {
	draft.Block
	times draft.Times
}

func (b backendSettings) key() string { return fmt.Sprint(b.Text(), b.times) }

func (b backendSettings) addTo(to *draft.Backend) {
	to.Rest.Items, to.Times = append(to.Rest.Items, b.Items...), b.times
}

// settings returns what nginx does in the passage, whether that is written or its default.
func (p passage) settings(secure bool) (b backendSettings) {
	b.times = p.times()
	switch {
	case p.stream:
		if p.setting("protocol").arg(1) == "on" {
			b.Set("proxy_protocol", `"v1"`)
		}
	case p.module() == "grpc":
		b.Set("http2", "true")
	case p.module() == "proxy":
		if p.upstream.last("keepalive").name() == "" {
			b.Set("reuse_connections", "false")
		}
		if p.setting("request_buffering").arg(1) != "off" {
			b.Set("buffer_requests", "true")
		}
		if p.setting("ignore_client_abort").arg(1) != "on" {
			b.Set("abort_on_close", "true")
		}
	}
	if !p.stream && p.module() != "grpc" && p.setting("buffering").arg(1) != "off" && p.setting("max_temp_file_size").arg(1) != "0" {
		b.Set("buffer_responses", "true")
	}
	if !p.stream {
		b.Set("rewrite_redirects", "false")
	}
	if secure {
		b.Add(p.tls())
	}
	if p.servers() > 1 && !p.udp {
		reasons := p.reasons()
		b.Add(p.retries(reasons))
		b.Add(p.outlier(reasons))
	}
	return b
}

func timeOf(d directive, otherwise time.Duration) time.Duration {
	if t, ok := duration(d.arg(1)); ok && t > 0 {
		return min(t, draft.MostTime)
	}
	return otherwise
}

func (p passage) times() draft.Times {
	if p.udp {
		return draft.Times{"server": 10 * time.Minute}
	}
	t := draft.Times{"connect": timeOf(p.setting("connect_timeout"), 0)}
	if p.stream {
		t["server"] = timeOf(p.setting("timeout"), 10*time.Minute)
		return t
	}
	read := timeOf(p.setting("read_timeout"), time.Minute)
	t["response"], t["server"] = read, max(read, timeOf(p.setting("send_timeout"), time.Minute))
	t["idle"] = timeOf(p.upstream.last("keepalive_timeout"), 0)
	client := timeOf(p.written(location{}, "send_timeout"), time.Minute)
	if (read != time.Minute || client < read) && p.module() == "proxy" { // Otherwise the client's timeout would end a WebSocket.
		t["tunnel"] = read
	}
	return t
}

// servers returns how many servers the upstream may have. A name may stand for several.
func (p passage) servers() (n int) {
	const perName = 3
	for _, s := range p.upstream.all("server") {
		_, notAddress := netip.ParseAddr(strings.Trim(s.arg(1), "[]"))
		_, notWithPort := netip.ParseAddrPort(s.arg(1))
		if notAddress == nil || notWithPort == nil || strings.HasPrefix(s.arg(1), "unix:") {
			n++
		} else {
			n += perName
		}
	}
	return n
}

// nextUpstream has skein's reasons for a retry, by nginx's.
var nextUpstream = map[string][]string{
	"error": {"connect", "closed"}, "timeout": {"connect", "timeout"},
	"http_500": {"500"}, "http_502": {"502"}, "http_503": {"503"}, "http_504": {"504"},
}

// reasons returns the failures after which nginx tries the next server.
func (p passage) reasons() (all []string) {
	d := p.setting("next_upstream")
	switch {
	case slices.Contains(d.words, "off"):
		return nil
	case p.stream:
		return []string{"connect"}
	case d.name() == "":
		return []string{"connect", "closed", "timeout"}
	}
	for _, w := range d.words[1:] {
		if w == "non_idempotent" {
			p.r.note(d, draft.Changed, "skein never repeats a POST or PATCH that has reached a server", "")
		} else if nextUpstream[w] == nil {
			p.r.note(d, draft.Changed, "skein does not try another server after `"+w+"`", "")
		}
		for _, reason := range nextUpstream[w] {
			standin.Add(&all, reason)
		}
	}
	return all
}

func (p passage) retries(reasons []string) *draft.Block {
	const usualAttempts, mostAttempts = 2, 10
	attempts := max(p.servers()-1, usualAttempts)
	if tries, _ := strconv.Atoi(p.setting("next_upstream_tries").arg(1)); tries > 0 {
		attempts = min(attempts, tries-1)
	}
	if reasons == nil {
		attempts = 0
	}
	b := &draft.Block{Kind: "retries"}
	if attempts != usualAttempts {
		b.Set("attempts", strconv.Itoa(min(attempts, mostAttempts)))
	}
	if attempts > 0 && slices.ContainsFunc(p.upstream.all("server"), func(s directive) bool { return slices.Contains(s.words, "backup") }) {
		b.Set("on_backups", "true")
	}
	if attempts > 0 && !p.stream {
		b.Set("on", draft.OneOrList(reasons))
		b.Set("budget", "1")
	}
	return b
}

// outlier converts max_fails and fail_timeout. Errors and timeouts always count for them, and a
// status only if it is a reason to try the next server.
func (p passage) outlier(reasons []string) *draft.Block {
	of := func(s directive) (int, time.Duration) {
		fails, _ := strconv.Atoi(orElse(s.option("max_fails"), "1"))
		window, _ := duration(orElse(s.option("fail_timeout"), "10s"))
		return fails, window
	}
	servers := p.upstream.all("server")
	fails, window := of(servers[0])
	for _, s := range servers[1:] {
		if f, w := of(s); f != fails || w != window {
			p.r.note(s, draft.Changed, "`max_fails` and `fail_timeout` of the first server apply to all", "")
		}
	}
	if fails == 0 || window == 0 {
		return nil
	}
	counted := []string{"connect"}
	if !p.stream {
		counted = append(counted, "closed", "timeout")
	}
	for _, reason := range reasons {
		standin.Add(&counted, reason)
	}
	pause := draft.Quote(draft.Duration(min(max(window, 100*time.Millisecond), time.Hour)))
	b := &draft.Block{Kind: "outlier"}
	b.Set("on", draft.OneOrList(counted))
	b.Set("failures", strconv.Itoa(min(fails, 1000)))
	if fails > 1 {
		b.Set("window", pause)
		p.r.note(servers[0], draft.Changed, "only failures in a row count for `max_fails`", "")
	}
	b.Set("eject", pause)
	b.Set("backoff", "false")
	b.Set("max_ejected", "1")
	return b
}

// backend returns the backend for the host of a pass in l, which is an upstream or an address.
func (s *site) backend(l location, pass directive, secure bool, host string) *draft.Backend {
	r := s.r
	host = r.upstreamName(host)
	_, named := r.upstreamsOf[host]
	if _, _, err := net.SplitHostPort(host); err != nil && secure && !named {
		host = net.JoinHostPort(strings.Trim(host, "[]"), "443")
	}
	p := s.passage(l, pass, host)
	settings := p.settings(secure)
	key := host + " " + settings.key()
	if b := r.backends[key]; b != nil {
		return b
	}
	b := r.unused[host]
	delete(r.unused, host)
	if b == nil {
		b = r.newBackend(backendName(host), p.upstream, s.stream)
		if named {
			b.Above = nil
			r.note(pass, draft.Changed, "it has other settings than another use of the upstream, so it has the backend "+b.Name+", which counts connections and failures by itself",
				"drain a server by its address, which covers both backends")
		}
	}
	settings.addTo(b)
	r.backends[key] = b
	return b
}

// claimUpstream lets `location /` have the backend with the name of its upstream. Other locations
// come first in the routes, and would leave it one with a number.
func (s *site) claimUpstream() {
	for _, l := range s.found {
		pass := l.last("proxy_pass")
		scheme, host, _ := strings.Cut(strings.TrimSuffix(pass.arg(1), "/"), "://")
		if l.path == "/" && l.rank == prefixed && s.r.unused[host] != nil {
			s.backend(l, pass, scheme == "https", host)
		}
	}
}

func (r *reader) newBackend(name string, u directive, tcp bool) *draft.Backend {
	b := &draft.Backend{Place: place(u), Name: draft.Unique(draft.Name(name), r.taken), TCP: tcp}
	r.fill(b, u, tcp)
	r.draft.Parts = append(r.draft.Parts, b)
	return b
}

func backendName(host string) string {
	name, port, err := net.SplitHostPort(host)
	switch {
	case strings.HasPrefix(host, "unix:"):
		return strings.TrimSuffix(path.Base(host), ".sock")
	case err != nil:
		return host
	case net.ParseIP(name) != nil:
		return name + "-" + port
	}
	return name
}
