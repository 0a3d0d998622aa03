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
	"github.com/skeinlb/skein/importer/standin"
)

// site is one `server`, with what `http` says around it.
type site struct {
	directive
	r       *reader
	around  directive
	names   []string
	certs   []string
	isFirst map[string]bool // by listener: it answers for names that no server has
	proxied map[string]bool // These listeners take the PROXY protocol.

	stream  bool // It is a server of `stream`.
	udp     bool // It is the part of one for UDP.
	closed  bool // nobody gets in, since nobody could be asked who he is
	proving bool // only clients that ask for its names are asked for a certificate

	// Of what rules are made for now.
	found      []location
	redirected []redirectedFile
	answers    map[string]any // see remembered
	routePages bool           // Each route has its own pages.
	secure     bool           // clients come by TLS
	apart      bool           // who may come differs by location
}

// said returns what counts for the server: what it says, or else what `http` does.
func (s *site) said(name string) directive {
	if d := s.last(name); d.name() != "" {
		return d
	}
	return s.around.last(name)
}

// http reads the block: upstreams, then a frontend for each set of listeners that the same servers have.
func (r *reader) http(block directive) {
	block = indexed(block)
	r.upstreams(block, false)
	r.limits(block)
	r.log(block)
	r.resolver(block)
	r.traces(block)
	listeners := map[string]draft.Listener{}
	servers := map[string][]*site{}
	var order []string
	for _, d := range block.all("server") {
		s := &site{directive: indexed(d), r: r, around: block, isFirst: map[string]bool{}, proxied: map[string]bool{}}
		for _, n := range d.all("server_name") {
			s.names = append(s.names, n.words[1:]...)
		}
		for _, l := range s.listeners() {
			key := l.Address + " " + strconv.Itoa(l.Port)
			if _, known := listeners[key]; !known {
				order = append(order, key)
			} else {
				l.TLS = l.TLS || listeners[key].TLS
			}
			listeners[key] = l
			if n := len(servers[key]); n == 0 || servers[key][n-1] != s { // else it says the same address again, for QUIC
				servers[key] = append(servers[key], s)
			}
		}
	}
	done := map[string]bool{}
	for _, key := range order {
		if done[key] {
			continue
		}
		sites, first := servers[key], defaultServer(servers[key], key)
		proxied := func(key string) bool {
			return slices.ContainsFunc(sites, func(s *site) bool { return s.proxied[key] })
		}
		var same []draft.Listener
		for _, other := range order {
			if !done[other] && slices.Equal(servers[other], sites) && listeners[other].TLS == listeners[key].TLS &&
				defaultServer(sites, other) == first && proxied(other) == proxied(key) {
				same = append(same, withCertificates(listeners[other], sites, first))
				done[other] = true
			}
		}
		f := r.frontend(sites, first, same, proxied(key))
		r.draft.Parts = append(r.draft.Parts, f)
	}
	r.ignored(block)
}

// listeners are the addresses and ports that a server listens on; 80 when it does not say.
func (s *site) listeners() (all []draft.Listener) {
	lines := s.all("listen")
	if len(lines) == 0 {
		lines = []directive{{no: s.no, file: s.file, words: []string{"listen", "80"}}}
	}
	for _, l := range lines {
		host, port, err := net.SplitHostPort(l.arg(1))
		if err != nil {
			host, port = "", l.arg(1)
			if _, err := strconv.Atoi(port); err != nil {
				host, port = port, "80"
			}
		}
		if name := strings.Trim(host, "[]*"); name != "" && name != "localhost" && !strings.HasPrefix(l.arg(1), "unix:") {
			if _, err := netip.ParseAddr(name); err != nil {
				s.r.note(l, draft.Decide, "skein listens on addresses, and "+name+" is a name", "write its address")
				continue
			}
		}
		n, err := strconv.Atoi(port)
		if err != nil || strings.HasPrefix(l.arg(1), "unix:") {
			s.r.note(l, draft.Decide, "skein listens on addresses and ports", "")
			continue
		}
		addresses := []string{strings.Trim(host, "[]")}
		switch addresses[0] {
		case "", "*":
			addresses = []string{"0.0.0.0"}
		case "::":
			if slices.Contains(l.words, "ipv6only=off") {
				addresses = []string{"::", "0.0.0.0"}
			}
		case "localhost":
			addresses = []string{"127.0.0.1"}
			s.r.note(l, draft.Changed, "skein listens on 127.0.0.1, and nginx also on ::1 if the name has it", "add \"::1\" to `bind`")
		}
		secure := slices.Contains(l.words, "ssl") || slices.Contains(l.words, "quic") || s.said("ssl").arg(1) == "on"
		for _, a := range addresses {
			d := draft.Listener{Place: place(l), Address: a, Port: n, TLS: secure}
			key := a + " " + strconv.Itoa(n)
			s.proxied[key] = s.proxied[key] || slices.Contains(l.words, proxyProtocol)
			s.isFirst[key] = s.isFirst[key] || slices.Contains(l.words, "default_server") || slices.Contains(l.words, "default")
			all = append(all, d)
		}
	}
	return all
}

// quic says that clients may speak HTTP/3.
func (s *site) quic() bool {
	return slices.ContainsFunc(s.all("listen"), func(l directive) bool { return slices.Contains(l.words, "quic") })
}

// certificates gives each the name under which it is imported: that of the site, or of the file.
func (s *site) certificates() (names []string) {
	files, keys := s.all("ssl_certificate"), s.all("ssl_certificate_key")
	if len(files) == 0 {
		files, keys = s.around.all("ssl_certificate"), s.around.all("ssl_certificate_key")
	}
	for i, f := range files {
		key, more := "", ""
		if i < len(keys) {
			key = keys[i].arg(1)
		}
		if strings.Contains(f.arg(1), "/letsencrypt/") && len(s.names) > 0 {
			more = "; or let the cluster order it: \"acme:" + strings.Join(s.names, ",") + "\""
		}
		if name := s.r.certificate(f, draft.Certificate{Key: key, Flags: more}); name != "" {
			standin.Add(&names, name)
		}
	}
	return names
}

// withCertificates gives a listener with TLS the certificates of all its servers, also of those
// that do not say `ssl`. The first is that of the server for unknown names.
func withCertificates(l draft.Listener, sites []*site, first int) draft.Listener {
	if !l.TLS {
		return l
	}
	for _, s := range append([]*site{sites[first]}, sites...) {
		s.certs = s.certificates()
		l.Certificates = append(l.Certificates, s.certs...)
	}
	if s := sites[first]; l.Certificates == nil {
		name := draft.Name(orElse(strings.Trim(s.serverName(), "_"), "site"))
		s.r.note(s.directive, draft.Decide, "no server of its port has a certificate", "give the files of the other sites too, or run: skein cert import "+name+" FILE...")
		l.Certificates = []string{name}
	}
	return l
}

// stem names a certificate by its file, or by the directory where certbot has it.
func stem(file string) string {
	name := strings.TrimSuffix(path.Base(file), path.Ext(file))
	if slices.Contains([]string{"fullchain", "cert", "chain", "server", "tls", "ssl", "certificate"}, name) && len(path.Dir(file)) > 1 {
		name = path.Base(path.Dir(file))
	}
	return name
}

// defaultServer returns which of the servers of a listener answers for unknown names.
func defaultServer(sites []*site, key string) int {
	return max(0, slices.IndexFunc(sites, func(s *site) bool { return s.isFirst[key] }))
}

// frontend makes the rules of all servers that share a listener. The one for unknown names comes last.
func (r *reader) frontend(sites []*site, first int, listeners []draft.Listener, proxied bool) *draft.Frontend {
	l := listeners[0]
	name := "http"
	if l.TLS {
		name = "https"
	}
	if l.Port != 80 && l.Port != 443 {
		name += "-" + strconv.Itoa(l.Port)
	}
	f := &draft.Frontend{Place: place(sites[0].directive), Above: sites[0].above, Name: draft.Unique(name, r.frontends), Times: draft.Times{}}
	f.Listeners = listeners
	for i, s := range sites {
		f.Sites = append(f.Sites, s.describe(i == first))
	}
	r.proxies(f, sites, proxied)
	var proofs *draft.Block
	if l.TLS {
		proofs = r.clientCertificates(sites)
	}
	apart := pagesDiffer(sites)
	var earlier []draft.Cond // The first route that matches wins, but all rules for files apply.
	rules := func(s *site, host draft.Cond) []draft.Rule {
		if l.TLS && s.rejects() {
			r.note(s.said("ssl_reject_handshake"), draft.Changed, "skein refuses a handshake by the names of the certificates, and not by `server_name`; other requests of this server are dropped", "")
			return []draft.Rule{{Place: place(s.directive), Name: "unknown", When: host, Do: draft.Drop{}}}
		}
		s.routePages = apart
		own := s.located(location{}, s.rules(host, l.TLS))
		if host.IsAlways() || slices.ContainsFunc(s.names, func(name string) bool { return kindOf(name) != whole }) {
			host = draft.And(host, draft.Not(draft.Or(earlier...)))
		}
		f.FileRules = append(f.FileRules, s.fileRules(own, host)...)
		f.FileRules = append(f.FileRules, s.charsetRule(host)...)
		return own
	}
	for _, s := range byNames(sites, first) {
		host := s.host()
		f.Rules = append(f.Rules, rules(s, host)...)
		earlier = append(earlier, host)
		if !host.IsNever() && !ended(f.Rules, host) { // or the server for unknown names would have the rest
			f.Rules = append(f.Rules, draft.Rule{Place: place(s.directive), Name: "nothing", When: host, Do: draft.Respond{Status: 404},
				With: draft.Change{Logging: s.logging(location{})}})
		}
	}
	if s := sites[first]; l.TLS && s.proving && !s.closed { // or those who ask for another name would get in without a certificate
		f.Rules = append(append(f.Rules, rules(s, s.host())...), draft.Rule{Place: place(s.directive), Name: "unproven", When: draft.Always, Do: draft.Respond{Status: 403}})
	} else {
		f.Rules = append(f.Rules, rules(s, draft.Always)...)
	}
	if len(f.Rules) == 0 { // what it would send lies in no file here
		f.Rules = []draft.Rule{{Place: place(sites[first].directive), Name: "nothing", When: draft.Always, Do: draft.Respond{Status: 404}}}
	}
	f.RefusesTrace = true // nginx does in every configuration.
	f.Rest.Set("strict_paths", "true")
	r.portSettings(f, sites)
	if l.TLS {
		f.Rest.Add(tlsOptions(sites[first]))
		r.noteVersions(sites, sites[first])
	}
	if l.TLS && slices.ContainsFunc(sites, (*site).quic) {
		f.Rest.Set("http3", "true")
	}
	if !apart {
		for _, p := range sites[first].pages(location{}) {
			f.Rest.Add(p)
		}
	}
	f.Rest.Add(proofs)
	f.Above = nil
	for _, s := range sites {
		f.Above = append(append(f.Above, s.above...), s.comments()...)
	}
	return f
}

// comments are those of what is no rule in the end, nor an attribute with a comment of its own.
func (s *site) comments() (all []string) {
	for _, d := range s.inner {
		if !slices.Contains([]string{"location", "if", "return", "rewrite"}, d.name()) {
			all = append(all, d.above...)
		}
	}
	return all
}

// host is true for the names of the server.
func (s *site) host() draft.Cond {
	var exact []string
	any := draft.Never
	for _, n := range s.names {
		if !strings.HasPrefix(n, "~") {
			n = strings.ToLower(n)
		} else if capital().MatchString(n) { // nginx ignores the case then.
			n = "~(?i)" + n[1:]
		}
		switch {
		case strings.HasPrefix(n, "~"):
			any = draft.Or(any, draft.Matches("host", n[1:]))
		case strings.HasPrefix(n, "."):
			exact = append(exact, n[1:], "*"+n)
		case strings.HasSuffix(n, ".*"):
			any = draft.Or(any, draft.StartsWith("host", strings.TrimSuffix(n, "*")))
		case n != "_" && n != "":
			exact = append(exact, n)
		}
	}
	if len(exact) == 0 {
		return any
	}
	if any.IsNever() {
		return draft.Hosts(exact)
	}
	return draft.Or(draft.Hosts(exact), any)
}

// tlsOptions are those of the server for unknown names, which count for its port.
func tlsOptions(s *site) *draft.Block {
	b := &draft.Block{Kind: "tls_options"}
	if s.said("ssl_protocols").args() == "TLSv1.3" {
		b.Set("min_version", `"1.3"`)
	}
	if s.rejects() {
		b.Set("strict_names", "true")
	}
	return b
}

// noteVersions reports the servers of a port whose TLS versions are not those of the first.
func (r *reader) noteVersions(sites []*site, first *site) {
	const word, way = "ssl_protocols", "choose `min_version` in the frontend's `tls_options`, or give the site another address"
	modern := first.said(word).args() == "TLSv1.3"
	for _, s := range sites {
		d := s.said(word)
		switch {
		case !modern && d.args() == "TLSv1.3":
			r.note(d, draft.Decide, "all sites of a port have the same TLS versions, so this one also admits TLS 1.2", way)
		case modern && d.args() != "TLSv1.3":
			r.note(first.said(word), draft.Decide, "all sites of a port have the same TLS versions; until you decide, the others refuse TLS 1.2 too", way)
		case slices.Contains(d.words, "TLSv1") || slices.Contains(d.words, "TLSv1.1"):
			r.note(d, draft.Changed, "skein refuses clients without TLS 1.2", "`tls_options { profile = \"old\" }` permits them")
		}
	}
}

// rejects reports whether a server is there to refuse handshakes.
func (s *site) rejects() bool { return s.said("ssl_reject_handshake").arg(1) == "on" }

// bytes writes nginx's sizes, whose letters count in 1024.
func bytes(s string) (string, bool) {
	number := strings.TrimRight(s, "kKmMgG")
	if _, err := strconv.Atoi(number); err != nil {
		return "", false
	}
	return number + map[string]string{"": "B", "k": "KiB", "m": "MiB", "g": "GiB"}[strings.ToLower(s[len(number):])], true
}

// duration reads nginx's times: seconds without a unit.
func duration(s string) (time.Duration, bool) {
	const day = 24 * time.Hour
	units := map[string]time.Duration{"": time.Second, "ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": day, "w": 7 * day, "M": 30 * day, "y": 365 * day}
	var all time.Duration
	for first := true; s != "" || first; first = false { // "1h30m"
		digits := s[:len(s)-len(strings.TrimLeft(s, "0123456789"))]
		rest := strings.TrimLeft(s[len(digits):], "smhdwMy")
		n, err := strconv.Atoi(digits)
		unit, known := units[s[len(digits):len(s)-len(rest)]]
		if err != nil || !known {
			return 0, false
		}
		all += time.Duration(n) * unit
		s = rest
	}
	return all, true
}
