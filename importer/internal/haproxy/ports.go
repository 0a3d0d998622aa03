package haproxy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file converts servers without a port. haproxy connects to them on the port that the client has used, plus an optional offset.

// relativePort matches the address of such a server until resolvePorts has replaced it.
var relativePort = draft.Pattern(`:([+-]\d+)"$`)

// resolvePorts gives those servers their ports. A backend that is reached on several ports gets
// `keep_port` in its frontends, or else becomes a frontend and a backend for each.
func (r *reader) resolvePorts() {
	keeping := r.keepingPorts()
	for _, p := range slices.Clone(r.draft.Parts) {
		b, is := p.(*draft.Backend)
		if !is || !slices.ContainsFunc(b.Servers, func(s *draft.Block) bool { return relativePort().MatchString(s.Items[0].Value) }) {
			continue
		}
		var frontends []*draft.Frontend
		whole := orElse(r.names[b.Original], b.Name)
		for _, p := range r.draft.Parts {
			if f, is := p.(*draft.Frontend); is && f.Leads(whole) {
				frontends = append(frontends, f)
			}
		}
		at := line{no: b.Line, file: b.File, raw: "backend " + b.Name}
		if slices.ContainsFunc(frontends, func(f *draft.Frontend) bool { return f.Rest.Has("proxy_protocol") }) {
			r.note(at, draft.Changed, "a server has no port: haproxy takes it from the PROXY header, and skein from its listener", "write the port if the two differ")
		}
		switch ports := portsOf(frontends...); {
		case len(ports) == 0:
			r.note(at, draft.Changed, "a server has no port, and no frontend uses the backend: port 80 is assumed", "")
			b.Servers = serversOn(b, 80)
		case len(ports) == 1:
			b.Servers = serversOn(b, ports[0])
		case keeping[b] && whole == b.Name:
			r.note(at, draft.Changed, "a server has no port, so clients reach it at their own port. If it refuses that port, skein tries no other server", "")
			b.Servers = serversOn(b, ports[0])
			for _, f := range frontends {
				if !hasWord(f, "keep_port") {
					f.Rest.Set("keep_port", "true")
				}
			}
		case slices.ContainsFunc(frontends, indivisible), len(ports) > mostPorts, whole != b.Name:
			r.note(at, draft.Decide, "a server has no port, and the frontend has several", "write a backend for each port")
			b.Servers = serversOn(b, ports[0])
		default:
			r.note(at, draft.Changed, "a server has no port, so there is a frontend and a backend for each port. Each has its own checks, connection limits and sticky table", "")
			r.splitByPort(b, frontends, ports)
		}
	}
}

// keepingPorts returns the backends whose frontends can have `keep_port`. It concerns all servers
// that a frontend leads to, so each frontend must have only this backend, and plain TCP.
func (r *reader) keepingPorts() map[*draft.Backend]bool {
	keeping := map[*draft.Backend]bool{}
	for _, p := range r.draft.Parts {
		b, is := p.(*draft.Backend)
		if !is || slices.ContainsFunc(b.Servers, func(s *draft.Block) bool { return !strings.HasSuffix(s.Items[0].Value, `:+0"`) }) {
			continue
		}
		elsewhere := func(ru draft.Rule) bool {
			_, change := ru.Do.(draft.Change)
			to, _ := ru.Do.(draft.To)
			return !change && to.Backend != b.Name
		}
		keeping[b] = b.Choices == nil && !slices.ContainsFunc(r.draft.Parts, func(p draft.Part) bool {
			f, is := p.(*draft.Frontend)
			return is && f.Leads(b.Name) && (!f.TCP || f.Backend != "" && f.Backend != b.Name || slices.ContainsFunc(f.Rules, elsewhere) ||
				slices.ContainsFunc(f.Listeners, func(l draft.Listener) bool { return l.TLS }))
		})
	}
	return keeping
}

// indivisible reports whether f has a map, or settings that need its ports with and without TLS together.
func indivisible(f *draft.Frontend) bool {
	return slices.ContainsFunc(f.Listeners, func(l draft.Listener) bool { return l.TLS != f.Listeners[0].TLS }) ||
		slices.ContainsFunc(f.Rules, func(ru draft.Rule) bool { _, is := ru.Do.(draft.Mapped); return is })
}

func (r *reader) splitByPort(b *draft.Backend, frontends []*draft.Frontend, ports []int) {
	var backends []draft.Part
	names := map[int]string{}
	for _, port := range ports {
		own := *b
		own.Name, own.Servers = draft.Unique(b.Name+"-"+strconv.Itoa(port), r.taken), serversOn(b, port)
		own.Rest.Items = slices.Clone(b.Rest.Items)
		backends, names[port], b.Above = append(backends, &own), own.Name, nil
	}
	r.replace(b, backends)
	for _, f := range frontends {
		var parts []draft.Part
		for _, port := range portsOf(f) {
			own := *f
			own.Rules, own.Rest.Items = slices.Clone(f.Rules), slices.Clone(f.Rest.Items)
			own.Listeners = slices.DeleteFunc(slices.Clone(f.Listeners), func(l draft.Listener) bool { return l.Port != port })
			if len(own.Listeners) < len(f.Listeners) {
				own.Name = draft.Unique(f.Name+"-"+strconv.Itoa(port), r.frontends)
			}
			if own.Backend == b.Name {
				own.Backend = names[port]
			}
			for i, ru := range own.Rules {
				if to, is := ru.Do.(draft.To); is && to.Backend == b.Name {
					own.Rules[i].Do = draft.To{Backend: names[port]}
				}
			}
			parts, f.Above = append(parts, &own), nil
		}
		r.replace(f, parts)
	}
}

func (r *reader) replace(old draft.Part, parts []draft.Part) {
	i := slices.Index(r.draft.Parts, old)
	r.draft.Parts = slices.Replace(r.draft.Parts, i, i+1, parts...)
}

func portsOf(frontends ...*draft.Frontend) (ports []int) {
	for _, f := range frontends {
		for _, l := range f.Listeners {
			ports = append(ports, l.Port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// serversOn returns the servers of b for clients of a port.
func serversOn(b *draft.Backend, port int) (servers []*draft.Block) {
	for _, s := range b.Servers {
		own := *s
		own.Items = slices.Clone(s.Items)
		if m := relativePort().FindStringSubmatch(s.Items[0].Value); m != nil {
			offset, _ := strconv.Atoi(m[1])
			own.Items[0].Value = relativePort().ReplaceAllString(s.Items[0].Value, ":"+strconv.Itoa(port+offset)+`"`)
		}
		servers = append(servers, &own)
	}
	return servers
}

// eachPort parts listeners by their ports.
func eachPort(all []*bound) (parts []*bound) {
	for _, b := range all {
		for _, port := range portsOf(&draft.Frontend{Listeners: b.listeners}) {
			own := *b
			own.listeners = slices.DeleteFunc(slices.Clone(b.listeners), func(l draft.Listener) bool { return l.Port != port })
			parts = append(parts, &own)
		}
	}
	return parts
}

// onPort leaves a tcp frontend the rules for one port, and reports whether they lead anywhere.
func (t *site) onPort(f *draft.Frontend, port int) bool {
	var rules []draft.Rule
	for _, ru := range f.Rules {
		ru.When = ru.When.OnPort(port)
		if to, is := ru.Do.(draft.To); is && ru.When.IsAlways() {
			f.Backend = to.Backend
			break
		}
		if !ru.When.IsNever() {
			rules = append(rules, ru)
		}
	}
	f.Rules = rules
	if t.tcpRules(f); f.Backend == "" && len(f.Rules) == 0 {
		t.r.note(t.section.line, draft.Dropped, "no rule leads anywhere from port "+strconv.Itoa(port), "")
		return false
	}
	return true
}

// noteProxied reports the lines for which the two programs disagree about a PROXY header.
func (t *site) noteProxied(bind line, byPort bool) {
	if byPort {
		t.r.note(bind, draft.Decide, "haproxy takes `dst_port` from the PROXY header; a tcp frontend of skein knows only its own port", "let the proxy in front connect to a separate port for each")
	}
	for _, r := range t.rules {
		if r.words[0] == "tcp-request" && r.word(1) == "connection" && !slices.ContainsFunc(t.refused, func(re refusal) bool { return re.no == r.no }) {
			t.r.note(r.line, draft.Changed, "haproxy applies it to the proxy in front, and skein to the client in the PROXY header", "to restrict the proxies, write them into the list of `proxy_protocol`")
		}
	}
}
