package haproxy

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// server is one line `server`, with what `default-server` says before it.
type server struct {
	line
	name        string
	address     string
	size        int // of a template: how many
	weight      string
	maxconn     string
	backup      bool
	disabled    bool
	checked     bool
	secure      bool
	secureCheck bool   // though the server is spoken to in clear
	plainCheck  bool   // It has no-check-ssl.
	checkName   string // It is the name in the TLS handshake of its check.
	checkProxy  bool   // Its check sends a PROXY header.
	verify      string
	ca          string
	own         string // certificate
	sni         string
	proxy       string // version of the PROXY protocol
	times       map[string]time.Duration
	rise        string
	fall        string
	port        string
	checkAt     string // the address of its check; "": its own
	agent       agent
	track       string // BACKEND/SERVER
	http2       bool
	closes      bool // its sessions end when it goes down
	verifyHost  string
	cookie      string
	redir       string
}

// agent is what a server says of agent-check.
type agent struct {
	asked                bool
	port, interval, send string
}

// serverValues are the options of a server that have a value.
var serverValues = strings.Fields(`addr agent-addr agent-inter agent-port agent-send alpn ca-file check-alpn
	check-pool-conn-name check-proto check-sni ciphers ciphersuites client-sigalgs cookie crl-file crt curves
	downinter error-limit fall fastinter guid hash-key id idle-ping init-addr init-state inter interface
	log-bufsize log-proto max-reuse maxconn maxqueue minconn namespace npn observe on-error on-marked-down
	on-marked-up pool-conn-name pool-low-conn pool-max-conn pool-purge-delay port proto proxy-v2-options redir
	resolve-net resolve-opts resolve-prefer resolvers rise shard sigalgs slowstart sni socks4 source
	ssl-max-ver ssl-min-ver tcp-md5sig tcp-ut track usesrc verify verifyhost weight ws`)

// serverArity returns the number of words of the first option.
func serverArity(words []string) int {
	if len(words) > 1 && (slices.Contains(serverValues, words[0]) || strings.HasPrefix(words[0], "set-proxy-v2-tlv-fmt")) {
		return 2
	}
	return 1
}

// wordsOf returns the options of a server, behind those of `default-server`.
func (t *site) wordsOf(l line) []string {
	if l.words[0] == "server-template" {
		return slices.Concat(t.before[place(l)], l.from(4))
	}
	return slices.Concat(t.before[place(l)], l.from(3))
}

// serversOf reads all servers of a section.
func (t *site) serversOf() (all []*server) {
	for _, l := range t.servers {
		s := &server{line: l, name: l.word(1), address: l.word(2), times: map[string]time.Duration{}}
		if l.words[0] == "server-template" {
			low, high, _ := strings.Cut(l.word(2), "-")
			s.size, _ = strconv.Atoi(low)
			if last, ranged := number(high); ranged {
				s.size = last - s.size + 1
			}
			s.address = l.word(3)
		}
		t.serverOptions(s, t.wordsOf(l))
		address, unset := t.r.lex.expand(s.address)
		s.address = address
		t.r.unset(l, unset)
		all = append(all, s)
	}
	return all
}

func (t *site) serverOptions(s *server, words []string) {
	for i := 0; i < len(words); i++ {
		next := ""
		if i+1 < len(words) {
			next = words[i+1]
		}
		value := func(to *string) { *to = next; i++ }
		switch w := words[i]; w {
		case "check", "no-check":
			s.checked = w == "check"
		case "backup", "no-backup":
			s.backup = w == "backup"
		case "disabled", "enabled":
			s.disabled = w == "disabled"
		case "ssl", "no-ssl":
			s.secure = w == "ssl"
		case "check-ssl", "no-check-ssl":
			s.secureCheck, s.plainCheck = w == "check-ssl", w != "check-ssl"
		case "check-sni":
			value(&s.checkName)
		case "check-send-proxy":
			s.checkProxy = true
		case "cookie":
			value(&s.cookie)
		case "weight":
			value(&s.weight)
		case "maxconn":
			value(&s.maxconn)
		case "rise":
			value(&s.rise)
		case "fall":
			value(&s.fall)
		case "port":
			value(&s.port)
		case "agent-check", "no-agent-check":
			s.agent.asked = w == "agent-check"
		case "agent-port":
			value(&s.agent.port)
		case "agent-inter":
			value(&s.agent.interval)
		case "agent-send":
			value(&s.agent.send)
		case "verify":
			value(&s.verify)
		case "ca-file":
			value(&s.ca)
		case "sni":
			value(&s.sni)
		case "inter", "downinter", "slowstart":
			d, ok := duration(next)
			if !ok {
				t.r.note(s.line, draft.Decide, next+" is not a time", "")
			}
			s.times[w] = d
			i++
		case "no-send-proxy", "no-send-proxy-v2":
			s.proxy = ""
		case "send-proxy":
			s.proxy = "v1"
		case "send-proxy-v2", "send-proxy-v2-ssl", "send-proxy-v2-ssl-cn":
			if s.proxy = "v2"; w != "send-proxy-v2" {
				t.r.note(s.line, draft.Dropped, "`"+w+"`: the PROXY header always has skein's fields about TLS", "")
			}
		case "crt":
			if names := t.certificate(s.line, next); len(names) > 0 {
				s.own = names[0]
			}
			i++
		case "track":
			value(&s.track)
		case "verifyhost":
			value(&s.verifyHost)
		case "proto", "alpn":
			if s.http2 = s.http2 || next == "h2"; t.tcp || !slices.Contains([]string{"h2", "h1", "http/1.1", "fcgi"}, next) {
				t.r.note(s.line, draft.Changed, "skein does not use `"+w+" "+next+"` to the server", "for HTTP/2, write `http2 = true` in the backend")
			}
			i++
		case "on-marked-down":
			s.closes = true
			i++
		case "addr":
			value(&s.checkAt)
		case "redir":
			value(&s.redir)
		case "crl-file", "source", "usesrc", "interface":
			t.r.note(s.line, draft.Decide, "skein has no `"+w+"` of a server", "")
			i++
		default:
			name, _, _ := strings.Cut(w, "(")
			t.r.unconverted(s.line, "server", name, next)
			i += serverArity(words[i:]) - 1
		}
	}
}

// bracketed gives an IPv6 address its brackets. In haproxy the last colon begins the port.
func bracketed(a string) string {
	if i := strings.LastIndexByte(a, ':'); i > 0 && net.ParseIP(a[:i]) != nil {
		return net.JoinHostPort(a[:i], a[i+1:])
	}
	return a
}

// at is the address with its port. A server without one gets it in resolvePorts.
func (t *site) at(s *server) (address string, template bool) {
	a := withoutFamily(s.address, "tcp")
	if s, is := socket(a); is {
		return strings.Replace(s, "unix:/", "unix:"+t.r.chroot+"/", 1), false // haproxy connects from inside its chroot.
	}
	host, port, err := net.SplitHostPort(bracketed(a))
	if err != nil {
		host, port = strings.Trim(strings.TrimSuffix(a, ":"), "[]"), ""
	}
	if strings.HasPrefix(a, "/") || strings.Contains(a, "@") {
		if t.tcp { // whose frontends have to lead somewhere
			t.r.note(s.line, draft.Decide, "skein connects to addresses and ports", "let the server listen on a port of the loopback address, and write that port instead of port 1")
			return "127.0.0.1:1", false
		}
		t.r.note(s.line, draft.Decide, "skein connects to addresses and ports", "let the server listen on a port of the loopback address")
		return "", false
	}
	if strings.HasPrefix(host, "_") { // SRV records have the ports
		return strings.ToLower(host), true
	}
	if host == "" || host == "*" {
		t.r.note(s.line, draft.Changed, "it has no address, so 127.0.0.1 is used", "")
		host = "127.0.0.1"
	}
	if _, err := strconv.Atoi(port); err != nil || port == "0" {
		port = "+0"
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return net.JoinHostPort(draft.Reached(ip).String(), port), false
	}
	host = strings.ToLower(strings.Map(func(r rune) rune { // of a variable that is not set here
		if strings.ContainsRune("${}", r) {
			return -1
		}
		return r
	}, host))
	return net.JoinHostPort(host, port), true
}

// block writes a server.
func (t *site) serverBlock(s *server, taken map[string]bool) *draft.Block {
	address, named := t.at(s)
	if address == "" {
		return nil
	}
	b := &draft.Block{Place: place(s.line), Original: s.name, Kind: "server", Name: draft.Unique(draft.Name(s.name), taken)}
	b.Above, b.Remark = s.comments()
	b.Set("address", draft.Quote(address))
	if s.size > 0 && !named {
		t.r.note(s.line, draft.Changed, "all servers of the template have the same address, so they became one", "`skein server add` adds servers without a template")
	} else if s.size > 0 {
		b.Kind = "servers"
		t.r.tools.templates = append(t.r.tools.templates, s.line)
		b.Set("size", strconv.Itoa(max(s.size, 1)))
	}
	if s.disabled {
		t.r.note(s.line, draft.Changed, "it is disabled in haproxy, and has weight 0 here", "`skein server disable` disables a server without a change of the file")
		b.Disabled, _ = number(orElse(s.weight, "1"))
		s.weight = "0"
	}
	if !s.secure && s.verify+s.ca+s.sni+s.own+s.verifyHost != "" {
		if s.secureCheck && cmp.Or(s.verify, t.r.serverVerify) != "none" {
			t.r.note(s.line, draft.Changed, "the check does not verify the certificate, and sends none", "")
		} else if !s.secureCheck {
			t.r.note(s.line, draft.Dropped, "options of TLS have no effect without `ssl`", "")
		}
	}
	if n, ok := number(s.weight); ok && n != 1 {
		b.Set("weight", strconv.Itoa(min(n, 256)))
	}
	if s.checked && s.checkAt != "" && !strings.HasPrefix(s.address+":", s.checkAt+":") {
		t.checkAddress(b, s, address)
	}
	if s.agent.asked && s.checkAt != "" && !strings.HasPrefix(s.address+":", s.checkAt+":") {
		t.r.note(s.line, draft.Decide, "an agent is asked at the server's own address, not at "+s.checkAt, "let the agent listen there")
	}
	// A weight of 0 keeps only new clients away, so no cookie may lead to a disabled server.
	if s.cookie != "" && b.Kind == "server" && t.insertsCookie() && !s.disabled {
		b.Set("cookie", draft.Quote(s.cookie))
	} else if b.Kind == "server" && t.bindsNobodyTo(s) {
		b.Set("cookie", "false")
	}
	if s.backup {
		b.Set("backup", "true")
	}
	if n, ok := number(s.maxconn); ok && n > 0 {
		b.Set("max_connections", strconv.Itoa(min(n, 1000000)))
	}
	return b
}

// checkAddress writes the `addr` of a server at that address.
func (t *site) checkAddress(b *draft.Block, s *server, address string) {
	ip, err := netip.ParseAddr(strings.Trim(s.checkAt, "[]"))
	if err != nil || strings.HasPrefix(address, "unix:") {
		t.r.note(s.line, draft.Decide, "skein cannot check this server at "+s.checkAt, "write an IP address as `check_address`, in a server with an address and a port")
		return
	}
	b.Set("check_address", draft.Quote(draft.Reached(ip).String()))
}

// secured writes how servers are spoken to in TLS. It is the same for all of a backend.
func (t *site) secured(servers []*server) *draft.Block {
	var with *server
	for _, s := range servers {
		if s.secure {
			with = s
		}
	}
	if with == nil {
		return nil
	}
	b := &draft.Block{Kind: "tls", Bare: true}
	verifies := func(s *server) bool { return cmp.Or(s.verify, t.r.serverVerify) != "none" }
	for _, s := range servers {
		sameTrust := verifies(s) == verifies(with) && (!verifies(s) || s.ca == with.ca && s.verifyHost == with.verifyHost)
		if s.secure != with.secure || !sameTrust || s.sni != with.sni || s.own != with.own {
			t.r.note(s.line, draft.Decide, "all servers of a backend have to be the same: with TLS, or without", "write a separate backend for this one")
		}
	}
	t.r.caveat(with.line, draft.StrictServerTLS)
	t.serverName(b, with, verifies(with))
	if with.own != "" {
		b.Set("certificate", draft.Quote(with.own))
	}
	if !verifies(with) {
		b.Set("verify", "false")
	} else if with.ca != "" && with.ca != "@system-ca" {
		t.authority(b, with)
	}
	return b
}

// nameOfRequest matches the values of `sni` that pass on the name which the client has asked for.
var nameOfRequest = draft.Pattern(`(?i)^(ssl_fc_sni|(req\.)?hdr\(host\))(,(lower|host_only|(field|word)\(1,:\)))*$`)

// serverName writes the name that a server is asked for. HAProxy compares the certificate with a
// name only if it sends one, or if the server has `verifyhost`.
func (t *site) serverName(b *draft.Block, s *server, verifies bool) {
	const why = "in the TLS handshake, skein sends the name in the server's address, not that of the request"
	const way = "write `name` in the `tls` block if all have one certificate"
	automatic := s.sni == "" && !t.tcp && since(t.r.opts.Version, 3, 3) && !slices.Contains(t.wordsOf(s.line), "no-sni-auto")
	switch name, constant := strings.CutPrefix(s.sni, "str("); {
	case constant:
		b.Set("name", draft.Quote(strings.TrimSuffix(name, ")")))
	case s.verifyHost != "":
		b.Set("name", draft.Quote(s.verifyHost))
		t.r.caveat(s.line, draft.Caveat{
			Why: "skein sends the name of `verifyhost` by SNI, and the certificate must have it as an alternative name",
			Way: "replace a certificate that has only a common name",
		})
		if s.sni != "" {
			t.r.note(s.line, draft.Changed, "in the TLS handshake, skein sends the name of `verifyhost`, not that of the request", "")
		}
	case s.sni == "" && !automatic:
		if verifies {
			b.Set("verify_name", "false")
		}
	case s.proxy == "" && (automatic || nameOfRequest().MatchString(s.sni)):
		b.Set("name", draft.Value("host").String())
	case verifies:
		t.r.note(s.line, draft.Decide, why+", and the certificate must have it", way)
	default:
		t.r.note(s.line, draft.Changed, why, way)
	}
}

// authority puts the certificates that servers' must lead to into the text.
func (t *site) authority(b *draft.Block, s *server) {
	file := s.ca
	if !strings.HasPrefix(file, "/") && t.r.caBase != "" {
		file = t.r.caBase + "/" + file
	}
	pem, err := t.r.file(s.line, file)
	if err != nil {
		t.r.note(s.line, draft.Decide, draft.Unreadable(file, err)+": the authorities that this host trusts are used instead", "put its text into `ca` of the `tls` block")
		return
	}
	b.Set("ca", draft.Heredoc(strings.TrimSpace(pem)))
}

func number(s string) (int, bool) {
	n, err := strconv.Atoi(s)
	return n, err == nil && n >= 0
}

// agree notes what only some servers say, where skein has it for the backend as a whole.
func (t *site) agree(servers []*server, what string, of func(*server) string) string {
	first := ""
	for i, s := range servers {
		v := of(s)
		if i == 0 {
			first = v
		} else if v != first {
			t.r.note(s.line, draft.Changed, fmt.Sprintf("%s is the same for all servers of a backend; the first value is used", what), "")
			break
		}
	}
	return first
}
