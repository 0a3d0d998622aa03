package nginx

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// stream reads services that pass bytes on.
func (r *reader) stream(block directive) {
	r.upstreams(block, true)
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
	s := &site{directive: d, r: r, around: block, isFirst: map[string]bool{}, proxied: map[string]bool{}, stream: true}
	f := &draft.Frontend{Place: place(d), Above: d.above, TCP: true, UDP: udp, Listeners: s.listeners(), Times: draft.Times{"client": draft.MostTime}}
	if udp {
		f.Times = draft.Times{"idle": 10 * time.Minute}
		if t, ok := duration(s.said("proxy_timeout").arg(1)); ok {
			f.Times["idle"] = t
		}
		if n := s.said("proxy_responses").arg(1); n != "" && n != "0" {
			f.Rest.Set("responses", n)
		}
	}
	if !udp {
		f.Rest.Add(&draft.Block{Kind: "bandwidth", Items: s.speeds(s.all("proxy_download_rate"), s.all("proxy_upload_rate"), nil)})
	}
	p := d.last("proxy_pass")
	name := p.arg(1)
	if variable, is := strings.CutPrefix(name, "$"); is {
		r.named(f, p, variable)
	} else if name != "" {
		b := r.backend(p, "", name, true)
		if t, ok := duration(s.said("proxy_timeout").arg(1)); ok && !udp {
			b.Times["server"] = t
		}
		f.Backend = b.Name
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
	s.streamClients(f)
	s.streamServers(f, p)
	r.draft.Parts = append(r.draft.Parts, f)
}

// streamClients reads who may connect, and what clients send first.
func (s *site) streamClients(f *draft.Frontend) {
	if slices.ContainsFunc(s.all("listen"), func(l directive) bool { return slices.Contains(l.words, "proxy_protocol") }) {
		s.r.proxies(f, []*site{s}, true)
	}
	if slices.ContainsFunc(f.Listeners, func(l draft.Listener) bool { return l.TLS }) {
		f.Rest.Add(s.r.clientCertificates([]*site{s}))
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

// streamServers reads how the servers of f are spoken to. skein has that in the backend, so all frontends that use one have to agree.
func (s *site) streamServers(f *draft.Frontend, pass directive) {
	proxied, secure := s.said("proxy_protocol").arg(1) == "on", s.said("proxy_ssl").arg(1) == "on"
	for _, part := range s.r.draft.Parts {
		b, is := part.(*draft.Backend)
		if !is || f.Backend != b.Name && !slices.ContainsFunc(f.Rules, func(r draft.Rule) bool { return r.Do == draft.To{Backend: b.Name} }) {
			continue
		}
		if how, used := s.r.spoken[b]; used {
			if how != [2]bool{proxied, secure} {
				s.r.note(pass, draft.Decide, "another `server` uses "+b.Name+" with another `proxy_protocol` or `proxy_ssl`", "write a backend for each")
			}
			continue
		}
		s.r.spoken[b] = [2]bool{proxied, secure}
		if proxied {
			b.Rest.Set("proxy_protocol", `"v1"`)
		}
		if secure {
			s.r.secure(pass, b, "https", s.said)
		}
		if t, ok := duration(s.said("proxy_connect_timeout").arg(1)); ok && t > 0 {
			b.Times["connect"] = min(t, draft.MostTime)
		}
	}
}

// named reads a `map` from the name that a TLS client asks for to an upstream.
func (r *reader) named(f *draft.Frontend, p directive, variable string) {
	m, ok := r.maps["$"+variable]
	if !ok || m.arg(1) != "$ssl_preread_server_name" {
		r.note(p, draft.Decide, "the server is chosen at run time", "write a frontend for each")
		return
	}
	for _, e := range m.inner {
		if e.arg(1) == "" { // `hostnames`, or nowhere
			continue
		}
		b := r.backend(e, "", e.arg(1), true)
		name := strings.ToLower(e.name())
		switch {
		case name == "default":
			f.Backend = b.Name
			continue
		case strings.HasPrefix(name, "~"):
			r.note(e, draft.Decide, "names can be exact, or have * as their first part", "")
			continue
		}
		f.Rules = append(f.Rules, draft.Rule{Place: place(e), Above: e.above, Name: name, When: draft.Equal("sni", name), Do: draft.To{Backend: b.Name}})
	}
}
