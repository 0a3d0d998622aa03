package nginx

import (
	"cmp"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// stream reads services that pass bytes on.
func (r *reader) stream(block directive) {
	r.upstreams(block, true)
	r.resolver(block)
	r.log(block)
	for _, d := range block.all("server") {
		for _, udp := range []bool{false, true} { // a server may listen for both
			one := d
			one.inner = slices.DeleteFunc(slices.Clone(d.inner), func(l directive) bool { return l.name() == "listen" && slices.Contains(l.words, "udp") != udp })
			if one.last("listen").name() != "" {
				r.streamServer(one, block, udp)
			}
		}
	}
	r.ignored(block)
}

// streamServer reads a server for one of the two protocols.
func (r *reader) streamServer(d, block directive, udp bool) {
	s := &site{directive: d, r: r, around: block, isFirst: map[string]bool{}, proxied: map[string]bool{}, stream: true, udp: udp}
	f := &draft.Frontend{Place: place(d), Above: d.above, TCP: true, UDP: udp, Listeners: s.listeners(), Times: draft.Times{"client": draft.MostTime}}
	if udp {
		f.Times = draft.Times{"idle": 10 * time.Minute}
		if t, ok := duration(s.said("proxy_timeout").arg(1)); ok {
			f.Times["idle"] = t
		}
		if n := s.said("proxy_responses").arg(1); n == "0" {
			r.note(s.said("proxy_responses"), draft.Changed, "a flow lasts until its timeout, and responses reach the client", "")
		} else {
			f.Rest.Number("responses", n)
		}
	}
	if !udp {
		f.Rest.Add(&draft.Block{Kind: "bandwidth", Items: s.speeds(s.nearest(location{}, "proxy_download_rate"), s.nearest(location{}, "proxy_upload_rate"), nil)})
	}
	for _, word := range []string{"proxy_download_rate", "proxy_upload_rate"} {
		if rate := s.said(word); udp && rate.name() != "" {
			r.note(rate, draft.Changed, "skein does not throttle datagrams", "")
		}
	}
	p := d.last("proxy_pass")
	name := p.arg(1)
	if variable, is := strings.CutPrefix(name, "$"); is {
		s.named(f, p, variable)
	} else if name != "" {
		f.Backend = s.streamBackend(name).Name
	}
	if f.Backend == "" && len(f.Rules) == 0 {
		r.note(d, draft.Decide, "it has no server", "")
		return
	}
	if _, _, err := net.SplitHostPort(name); err == nil || name == "" {
		name = "tcp"
		if udp {
			name = "udp"
		}
	}
	f.Name = draft.Unique(draft.Name(strings.TrimPrefix(name, "$")), r.frontends)
	if s.logging(location{}) != nil {
		r.note(s.said("access_log"), draft.Changed, "only the logs that all servers of `stream` share are converted", "write a `log` with a condition on `frontend`")
	}
	s.streamClients(f)
	r.draft.Parts = append(r.draft.Parts, f)
}

// streamClients reads who may connect, and what clients send first.
func (s *site) streamClients(f *draft.Frontend) {
	if slices.ContainsFunc(s.all("listen"), func(l directive) bool { return slices.Contains(l.words, "proxy_protocol") }) {
		s.r.proxies(f, []*site{s}, true)
	}
	if slices.ContainsFunc(f.Listeners, func(l draft.Listener) bool { return l.TLS }) {
		for i, l := range f.Listeners {
			f.Listeners[i] = withCertificates(l, []*site{s}, 0)
		}
		f.Rest.Add(tlsOptions(s))
		s.r.noteVersions([]*site{s}, s)
		f.Rest.Add(s.r.clientCertificates([]*site{s}))
	}
	if names, _ := s.connLimits(location{}); names != nil {
		f.Rest.Set("limit", draft.OneOrList(names))
	}
	lists := map[string][]string{}
	if s.closed {
		lists["deny"] = everybody
	}
	all := verdicts(s.guardOf(location{}))
	for i, v := range all {
		switch last := all[len(all)-1]; {
		case s.closed:
		case v.name() == "deny" && v.networks == nil && lists["allow"] == nil:
			lists["deny"] = everybody
		case v.name() == "allow" && last.name() == "deny" && last.networks == nil:
			lists["allow"] = append(lists["allow"], v.networks...)
		case v.name() == "deny" && v.networks != nil:
			lists["deny"] = append(lists["deny"], v.networks...)
			if i > 0 {
				s.r.note(v.directive, draft.Decide, "in skein, `deny` also applies to the addresses that an earlier line allows", "take them out of the list "+f.Name+"-deny")
			}
		}
	}
	for _, word := range []string{"allow", "deny"} {
		if len(lists[word]) > 0 {
			b := &draft.Block{Kind: "list", Name: f.Name + "-" + word}
			b.Set("cidrs", draft.List(lists[word]))
			s.r.draft.Parts = append(s.r.draft.Parts, b)
			f.Rest.Set(word, draft.Quote(b.Name))
		}
	}
}

var everybody = []string{"0.0.0.0/0", "::/0"}

// streamBackend returns the backend for a host that the server passes connections to.
func (s *site) streamBackend(host string) *draft.Backend {
	return s.backend(location{}, s.last("proxy_pass"), s.said("proxy_ssl").arg(1) == "on", host)
}

// named reads a `map` from the name that a TLS client asks for to an upstream.
func (s *site) named(f *draft.Frontend, p directive, variable string) {
	r := s.r
	m, ok := r.maps["$"+variable]
	if !ok || m.arg(1) != "$ssl_preread_server_name" {
		r.note(p, draft.Decide, "the server is chosen at run time", "write a frontend for each")
		return
	}
	// nginx takes an exact name before any wildcard, and then the longest wildcard.
	rank := func(e directive) int {
		if suffix := strings.TrimPrefix(e.name(), "*"); strings.HasPrefix(suffix, ".") {
			return -len(suffix)
		}
		return math.MinInt
	}
	entries := slices.Clone(m.inner)
	slices.SortStableFunc(entries, func(a, b directive) int { return cmp.Compare(rank(a), rank(b)) })
	for _, e := range entries {
		if len(e.words) == 2 && e.arg(1) == "" && slices.ContainsFunc(entries, func(o directive) bool {
			return o.arg(1) != "" && (o.name() == "default" || e.name() != "default" && covers(o.name(), e.name()))
		}) {
			s.closed = true
			r.note(e, draft.Decide, "skein cannot refuse single TLS names here: no client gets access", "write routes for only the names that may connect, and delete the frontend's `deny`")
			continue
		}
		if e.arg(1) == "" { // `hostnames`, or nowhere
			continue
		}
		b := s.streamBackend(e.arg(1))
		name := strings.ToLower(e.name())
		switch {
		case name == "default":
			f.Backend = b.Name
			continue
		case strings.HasPrefix(name, "~"):
			r.note(e, draft.Decide, "names can be exact, or have * as their first part", "")
			continue
		}
		names := []string{name}
		if strings.HasPrefix(name, "*.") {
			names = []string{"*" + name}
		} else if strings.HasPrefix(name, ".") {
			names = []string{name[1:], "**" + name}
		}
		f.Rules = append(f.Rules, draft.Rule{Place: place(e), Above: e.above, Name: name, When: draft.Equal("sni", names...), Do: draft.To{Backend: b.Name}})
	}
}
