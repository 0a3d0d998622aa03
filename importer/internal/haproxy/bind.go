package haproxy

import (
	"errors"
	"io/fs"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// mostPorts bounds a range of ports that becomes listeners one by one.
const mostPorts = 1024

// bound is what `bind` lines say that have the same options. A frontend of skein has them for all its ports.
type bound struct {
	listeners []draft.Listener
	options   []draft.Item // of the frontend
	proxied   []line       // those that want a PROXY header
	mutual    bool         // Clients need a certificate.
}

// bindings reads all `bind` lines, and the address that old files have in the first line of a section.
func (t *site) bindings() (all []*bound) {
	lines := t.binds
	if a := t.word(2); a != "" && a != "from" && strings.Contains(a, ":") {
		lines = append([]line{{no: t.no, file: t.file, raw: t.raw, words: append([]string{"bind"}, t.from(2)...)}}, lines...)
	}
	var far []line // for HTTP/3
	for _, l := range lines {
		t.loose = append(t.loose, l.above...)
		if strings.HasPrefix(l.word(1), "quic") {
			far = append(far, l)
			continue
		}
		var b bound
		secure, certificates := t.bindOptions(l, &b)
		address, unset := t.r.lex.expand(l.word(1))
		t.r.unset(l, unset)
		for one := range strings.SplitSeq(address, ",") {
			for _, a := range t.addresses(l, one, unset) {
				b.listeners = append(b.listeners, draft.Listener{Place: place(l), Address: a.address, Port: a.port, TLS: secure, Certificates: certificates})
			}
		}
		if b.listeners == nil {
			continue
		}
		if i := slices.IndexFunc(all, b.fits); i >= 0 {
			all[i].listeners = append(all[i].listeners, b.listeners...)
			if secure {
				all[i].options = b.options
			}
		} else {
			all = append(all, &b)
		}
	}
	for _, l := range far {
		all = t.alsoHTTP3(l, all)
	}
	return all
}

// alsoHTTP3 reads a line for QUIC. skein speaks HTTP/3 beside TLS, on the same ports.
func (t *site) alsoHTTP3(l line, all []*bound) []*bound {
	_, address, _ := strings.Cut(l.word(1), "@")
	i := strings.LastIndexByte(address, ':')
	port, ok := number(address[i+1:])
	at := slices.IndexFunc(all, func(b *bound) bool {
		return slices.ContainsFunc(b.listeners, func(l draft.Listener) bool { return l.TLS && l.Port == port })
	})
	if !ok || at < 0 {
		t.r.note(l, draft.Decide, "skein offers HTTP/3 only on a port that also has HTTPS over TCP", "add a `bind` line with `ssl` for that port, and import again")
		return all
	}
	all[at].option("", "http3", "true")
	return all
}

// http3 says that clients may speak it.
func (t *site) http3() bool {
	return slices.ContainsFunc(t.binds, func(l line) bool { return strings.HasPrefix(l.word(1), "quic") })
}

// fits reports whether listeners may be those of one frontend. Options of TLS make no difference where all else is in clear.
func (b *bound) fits(o *bound) bool {
	secure := func(b *bound) bool {
		return slices.ContainsFunc(b.listeners, func(l draft.Listener) bool { return l.TLS })
	}
	said := func(b *bound) string { return (&draft.Block{Items: b.options}).Text() }
	// A frontend that requires client certificates refuses the clients of its plain ports.
	sameTLS := said(b) == said(o) || (!secure(b) || !secure(o)) && !b.mutual && !o.mutual
	return (len(b.proxied) > 0) == (len(o.proxied) > 0) && sameTLS
}

type endpoint struct {
	address string
	port    int
}

// addresses reads `*:80`, `:80`, `192.0.2.1:80-90`, `:::80`, `[::]:80`.
func (t *site) addresses(l line, s string, unset []string) (all []endpoint) {
	if family, port, _ := strings.Cut(strings.Replace(s, "@*:", "@:", 1), "@:"); port != "" && port[0] != ':' && (family == "ipv6" || family == "tcp6") {
		s = ":::" + port
	}
	s = withoutFamily(s, "tcp")
	if strings.Contains(s, "@") || strings.HasPrefix(s, "/") {
		t.r.note(l, draft.Decide, "skein listens on addresses and ports", "let clients of this socket connect to a port on the loopback address")
		return nil
	}
	i := strings.LastIndexByte(s, ':')
	if i < 0 {
		t.r.note(l, draft.Decide, s+" has no port", "")
		return nil
	}
	host, port := strings.Trim(s[:i], "[]"), s[i+1:]
	from, to, _ := strings.Cut(port, "-")
	first, ok := number(from)
	last, ranged := number(to)
	if !ranged {
		last = first
	}
	if !ok || last < first || last > 65535 {
		if len(unset) == 0 {
			t.r.note(l, draft.Decide, port+" is not a port", "")
			return nil
		}
		first, last = 80, 80 // a note says that the variable has to be there
	}
	if last-first >= mostPorts && !t.keepsRange(l) {
		t.r.note(l, draft.Decide, "these are too many ports for one frontend", "the first ones are converted")
		last = first + mostPorts - 1
	}
	for _, a := range t.hosts(l, host) {
		for p := first; p <= last; p++ {
			all = append(all, endpoint{a, p})
		}
	}
	return all
}

// withoutFamily removes a prefix that only says that an address is one of IP, for that protocol.
func withoutFamily(address, protocol string) string {
	family, rest, found := strings.Cut(address, "@")
	if found && slices.Contains([]string{"ip", "ipv4", "ipv6", protocol, protocol + "4", protocol + "6"}, family) {
		return rest
	}
	return address
}

// keepsRange reports whether the ports of a `bind` line can stay one range for `keep_port`.
func (t *site) keepsRange(l line) bool {
	return t.tcp && !slices.Contains(l.words, "ssl") &&
		!slices.ContainsFunc(t.lines, func(l line) bool { return slices.Contains(l.words, "dst_port") && l.words[0] != "stick" })
}

// hosts are the addresses that a host of `bind` stands for. All of IPv6 has IPv4 with it, unless the line says otherwise.
func (t *site) hosts(l line, host string) []string {
	switch host {
	case "", "*", "0.0.0.0":
		return []string{"0.0.0.0"}
	case "::":
		if slices.Contains(l.words, "v6only") {
			return []string{"::"}
		}
		return []string{"::", "0.0.0.0"}
	case "localhost":
		return []string{"127.0.0.1"}
	}
	if a, err := netip.ParseAddr(host); err == nil {
		return []string{a.String()}
	}
	t.r.note(l, draft.Decide, "skein listens on addresses, and "+host+" is a name", "write its address")
	return nil
}

// bindOptions reads what stands behind the address.
func (t *site) bindOptions(l line, b *bound) (secure bool, certificates []string) {
	words := l.from(2)
	for i := 0; i < len(words); i++ {
		next := ""
		if i+1 < len(words) {
			next = words[i+1]
		}
		reported := t.r.differs(l, "bind", words[i], next)
		switch w := words[i]; w {
		case "ssl":
			secure = true
		case "crt":
			certificates = append(certificates, t.certificate(l, next)...)
			i++
		case "default-crt":
			certificates = append(t.certificate(l, next), certificates...)
			i++
		case "crt-list":
			certificates = append(certificates, t.certificateList(l, next)...)
			i++
		case "accept-proxy":
			b.proxied = append(b.proxied, l)
		case "strict-sni":
			b.option("tls_options", "strict_names", "true")
		case "ssl-min-ver":
			switch next {
			case "SSLv3", "TLSv1.0", "TLSv1.1": // said for this port, and so for clients that need it
				b.option("tls_options", "profile", `"old"`)
			}
			i++
		case "no-alpn":
			if !t.tcp {
				b.option("", "http2", "false")
			}
		case "alpn", "npn":
			if !t.tcp && !strings.Contains(next, "h2") {
				b.option("", "http2", "false")
			} else if t.tcp && strings.Contains(next, ",") && slices.Contains(words, "ssl") {
				t.r.note(l, draft.Changed, "on a tcp frontend, a client that offers several protocols by ALPN gets none, so browsers use HTTP/1.1", "")
			}
			i++
		case "ca-file", "verify", "ca-verify-file", "crl-file", "ca-ignore-err", "crt-ignore-err":
			if w == "verify" {
				t.clientCertificates(l, b)
			}
			i++
		case "ciphers", "ciphersuites", "curves", "ecdhe":
			t.r.unconverted(l, "bind", w, next)
			i++
		case "interface", "namespace":
			t.r.note(l, draft.Decide, "skein listens on addresses: clients that come by another "+w+" than "+next+" can connect too", "write its address into `bind`, or the clients' networks into an `allow` list")
			i++
		case "name", "process", "thread", "maxconn", "backlog", "id", "level", "mode", "uid", "gid", "user", "group", "mss", "nice", "severity-output",
			"tcp-ut", "tls-ticket-keys", "proto", "shards", "guid-prefix", "label", "ssl-max-ver", "idle-ping", "ech", "accept-netscaler-cip":
			i++
		case "tcp-md5sig":
			l.raw = "bind " + l.word(1) + " tcp-md5sig ..." // The value is a password.
			t.r.note(l, draft.Decide, "skein has no TCP MD5 signatures: clients that sign cannot connect, and all others can", "write the clients' networks into an `allow` list")
			i++
		case "transparent":
			t.r.note(l, draft.Changed, "skein can always listen on an address that the host does not have yet, but does not accept connections that TPROXY redirects", "")
		default:
			if !reported && !slices.Contains(plainBindOptions, w) {
				t.r.note(l, draft.Changed, "`"+w+"` was not used", "")
			}
		}
	}
	if secure && (onlyTLS13(words) || t.r.onlyTLS13 && !slices.Contains(words, "ssl-min-ver")) {
		b.option("tls_options", "min_version", `"1.3"`)
	}
	if secure && t.r.strictSNI && !slices.Contains(words, "no-strict-sni") {
		b.option("tls_options", "strict_names", "true")
	}
	return secure, certificates
}

// plainBindOptions have no value, and are read elsewhere or change nothing for clients.
var plainBindOptions = strings.Fields("v4v6 v6only defer-accept tfo no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 force-tlsv13 " +
	"no-strict-sni tls-tickets prefer-client-ciphers")

// onlyTLS13 reports whether options keep out clients of older versions.
func onlyTLS13(options []string) bool {
	all := " " + strings.Join(options, " ") + " "
	return strings.Contains(all, " ssl-min-ver TLSv1.3 ") || strings.Contains(all, " force-tlsv13 ") || strings.Contains(all, " no-tlsv12 ")
}

// option keeps an option of the frontend, once.
func (b *bound) option(block, word, value string) {
	item := draft.Item{Word: word, Value: value}
	if block == "" {
		if !slices.ContainsFunc(b.options, func(o draft.Item) bool { return o.Word == word }) {
			b.options = append(b.options, item)
		}
		return
	}
	for _, o := range b.options {
		if o.Block != nil && o.Block.Kind == block {
			if !slices.ContainsFunc(o.Block.Items, func(o draft.Item) bool { return o.Word == word }) {
				o.Block.Items = append(o.Block.Items, item)
			}
			return
		}
	}
	b.options = append(b.options, draft.Item{Block: &draft.Block{Kind: block, Items: []draft.Item{item}}})
}

// certificate gives a file with a certificate the name under which it is imported. A directory has several.
func (t *site) certificate(l line, file string) []string {
	if !path.IsAbs(file) && t.r.certBase != "" {
		file = path.Join(t.r.certBase, file)
	}
	if names := t.r.directory(file); names != nil {
		return t.certificateDirectory(l, path.Clean(file), names)
	}
	name := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(path.Base(file), ".pem"), ".crt"), ".cer")
	if names := t.certificateBundle(l, name, file); names != nil {
		return names
	}
	return []string{t.certificateFile(l, name, file)}
}

// certificateBundle returns the certificates that HAProxy loads in the place of a missing file:
// one for each type of key. A client without a known name gets the first, and all accept RSA.
func (t *site) certificateBundle(l line, name, file string) (names []string) {
	isMissing := func(file string) bool {
		_, err := t.r.file(l, file)
		return errors.Is(err, fs.ErrNotExist)
	}
	if !isMissing(file) {
		return nil
	}
	for _, kind := range []string{"rsa", "ecdsa"} {
		if !isMissing(file + "." + kind) {
			names = append(names, t.certificateFile(l, name+"-"+kind, file+"."+kind))
		}
	}
	return names
}

func (t *site) certificateFile(l line, name, file string) string {
	c := draft.Certificate{Name: draft.Name(name), Chain: file, Key: t.r.keyOf(l, file), Client: !strings.EqualFold(l.word(0), "bind")}
	return t.r.draft.Certificate(place(l), l.raw, c)
}

// certificateDirectory has node.hcl load a directory, and returns the names of its certificates.
func (t *site) certificateDirectory(l line, dir string, files []string) (names []string) {
	t.r.caveat(l, draft.Caveat{
		Why: "a certificate that is added to " + dir + ` later is served by itself only where the frontend has "*", which stands for all imported ` +
			"certificates; a frontend that lacks some of them got a fixed list",
		Way: "add the name of each new one to such a list, or let skein order them with `acme`",
	})
	files = slices.DeleteFunc(slices.Sorted(slices.Values(files)), func(name string) bool { return t.r.directory(path.Join(dir, name)) != nil })
	for _, c := range t.r.draft.CertificateDirectory(place(l), dir, files) {
		names = append(names, t.certificateFile(l, c.Name, c.Chain))
	}
	return append(names, draft.LaterCertificates)
}

// keyOf returns the file with the key of a certificate, or "" if that is not a separate one.
func (r *reader) keyOf(l line, file string) string {
	if text, _ := r.file(l, file); strings.Contains(text, "PRIVATE KEY") {
		return ""
	}
	for _, key := range []string{file + ".key", strings.TrimSuffix(file, path.Ext(file)) + ".key"} {
		if _, err := r.file(l, key); err == nil {
			return key
		}
	}
	return ""
}

func (t *site) certificateList(l line, file string) (all []string) {
	text, err := t.r.file(l, file)
	if err != nil {
		t.r.note(l, draft.Decide, draft.Unreadable(file, err)+t.closeTLS(l), "import on the host that has it, or put it into the directory of the configuration")
		return []string{draft.Name(path.Base(file))}
	}
	for entry := range strings.SplitSeq(text, "\n") {
		if f := strings.Fields(entry); len(f) > 0 && !strings.HasPrefix(f[0], "#") {
			all = append(all, t.certificate(l, f[0])...)
			why := file + " asks the clients of " + f[0] + " for a certificate, and the new file does not"
			options := strings.Join(f, " ")
			if strings.Contains(options, "verify required") {
				why += t.closeTLS(l)
			}
			if strings.Contains(options, "verify required") || strings.Contains(options, "verify optional") {
				t.r.note(l, draft.Decide, why, "write `client_certificates` with `names` in the frontend")
			} else if len(f) > 1 {
				t.r.note(l, draft.Changed, "the options and name filters in "+file+" are left out: each certificate serves its own names, with the options of the frontend", "")
			}
		}
	}
	return all
}

// closeTLS refuses the clients who may have needed a certificate, and returns the words for a note.
func (t *site) closeTLS(l line) string {
	if t.tcp {
		t.refused = append(t.refused, refusal{line: l, networks: everybody, inside: true})
	} else {
		t.closed = true
	}
	return ": no client can connect by TLS"
}

// directory are the files in a directory, nil when path is none, or not here.
func (r *reader) directory(path string) []string {
	if r.opts.List == nil {
		return nil
	}
	return r.opts.List(path)
}

// clientCertificates has a frontend ask for certificates as a `bind` does: ca-file, verify and crl-file.
func (t *site) clientCertificates(l line, b *bound) {
	fileOf := func(word string) string {
		file := valueOf(l.words, word)
		if file != "" && !path.IsAbs(file) && t.r.caBase != "" {
			return path.Join(t.r.caBase, file)
		}
		return file
	}
	verify := valueOf(l.words, "verify")
	if verify == "" || verify == "none" {
		return
	}
	file := orElse(fileOf("ca-file"), fileOf("ca-verify-file"))
	pem, err := t.r.file(l, file)
	if other := fileOf("ca-verify-file"); err == nil && other != "" && other != file {
		var more string
		more, err = t.r.file(l, other)
		file, pem = other, strings.TrimSpace(pem)+"\n"+more
	}
	if err != nil {
		why := ": clients are not asked for a certificate"
		if verify == "required" {
			why = t.closeTLS(l)
		}
		t.r.note(l, draft.Decide, draft.Unreadable(file, err)+why, "import on the host that has it, or write `client_certificates` with its text")
		return
	}
	b.option("client_certificates", "ca", draft.Heredoc(strings.TrimSpace(pem)))
	b.mutual = verify != "optional"
	if !b.mutual {
		b.option("client_certificates", "required", "false")
	}
	if crl := fileOf("crl-file"); crl != "" {
		b.option("client_certificates", "revoked", draft.Quote(crl))
		t.r.note(l, draft.Changed, crl+" must exist on every node", "")
	}
}
