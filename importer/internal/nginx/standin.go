package nginx

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// StandIn makes c a harmless copy of the `http` block of the files.
func StandIn(c *standin.Copy, files []draft.File, opts draft.Options) {
	w := &copier{Copy: c, r: newReader(&draft.Draft{}, opts)}
	w.out.WriteString("events {}\nhttp {\nssl_protocols TLSv1.2 TLSv1.3;\n")
	w.out.WriteString("types {\n")
	for _, ending := range slices.Sorted(maps.Keys(standin.Types)) {
		fmt.Fprintf(&w.out, "%s %s;\n", standin.Types[ending], ending)
	}
	w.out.WriteString("}\n")
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		fmt.Fprintf(&w.out, "%s_temp_path %q;\n", kind, c.Dir+"/"+kind)
	}
	for _, top := range w.r.together(files, func(all []directive) []directive { return all }) {
		switch top.name() {
		case "http":
			w.http = indexed(top)
			if len(top.all("access_log")) == 0 {
				w.out.WriteString("access_log off;\n")
			}
			w.block(top)
			w.upstreams()
		case "stream", "mail":
			c.Omit(place(top), top.name())
		}
	}
	c.Text = w.out.String() + "}\n"
}

// copier writes the directives of a harmless copy.
type copier struct {
	*standin.Copy
	r    *reader
	http directive
	out  strings.Builder

	around    []directive // These blocks are being copied, the innermost last.
	movesLogs bool        // The current server has the caveat FirstLocationLogs.
}

var (
	// verbatim matches the directives that are copied. None of them runs code or writes a file.
	verbatim = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(server|upstream|map|geo|location|if|return|rewrite|break|set|` +
			`listen|server_name|allow|deny|satisfy|internal|limit_except|auth_basic(_user_file)?|` +
			`auth_request(_set)?|valid_referers|set_real_ip_from|real_ip_(header|recursive)|root|alias|` +
			`index|try_files|autoindex|expires|add_header|error_page|recursive_error_pages|default_type|` +
			`client_max_body_size|underscores_in_headers|merge_slashes|(absolute|port_in|server_name_in)_redirect|` +
			`charset(_types)?|(client_header|client_body|send|keepalive|(proxy|fastcgi)_(connect|read|send))_timeout|` +
			`gzip(_types|_min_length)?|ssl(_certificate(_key)?|_reject_handshake)?|(map|server_names|variables)_hash_\w+|` +
			`proxy_(pass|set_header|hide_header|redirect|cookie_\w+|intercept_errors|http_version|method|` +
			`pass_request_\w+|pass_header)|` +
			`fastcgi_(pass|param|index|split_path_info|hide_header|intercept_errors))$`)
	})

	// irrelevant matches the directives whose absence changes nothing that is compared.
	irrelevant = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`log|timeout|buffer|^(gzip|brotli|zstd|keepalive|tcp_|sendfile|` +
			`types|server_tokens|http[23]|resolver|open_file_cache|aio|reset_timedout)|_temp_|` +
			`^ssl_(session|protocols|ciphers|prefer|stapling|dhparam|ecdh|early|trusted)|^proxy_ssl|_next_upstream|` +
			`^(least_conn|ip_hash|hash|random|zone)$`)
	})

	socketPath = draft.Pattern(`(?i)unix:[^:]*:?`)
	serverURL  = draft.Pattern(`^(\w+://)?([^/$]+)(.*)$`)
	quoting    = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
)

func (w *copier) block(parent directive) {
	w.around = append(w.around, parent)
	defer func() { w.around = w.around[:len(w.around)-1] }()
	for _, d := range parent.inner {
		d.words = slices.Clone(d.words)
		switch {
		case d.addsTypes && len(d.inner) == 0: // It only stands for an include.
			continue
		case parent.name() == "map" || parent.name() == "geo":
			if d.missing() {
				w.Omit(place(d), "include "+d.args())
				continue
			}
			w.entry(parent, d)
		case d.name() == "log_format" && len(d.words) > 2:
			w.logFormat(d)
		case d.name() == "access_log":
			if !w.accessLog(parent, &d) {
				continue
			}
		case !verbatim().MatchString(d.name()):
			if !irrelevant().MatchString(d.name()) {
				w.Omit(place(d), strings.Join(d.words, " "))
			}
			w.declare(parent, d)
			continue
		case !w.replace(parent, &d):
			continue
		}
		w.mention(d)
		w.write(d)
	}
}

// setters matches the directives of scripts and modules that define a variable.
var setters = draft.Pattern(`^(perl_set|js_set|js_var|set_by_lua\w*|split_clients)$`)

// declare makes the variable of an omitted directive empty. nginx does not start without it.
func (w *copier) declare(parent, d directive) {
	name := d.arg(1)
	if d.name() == "split_clients" {
		name = d.arg(2)
	}
	switch {
	case !setters().MatchString(d.name()) || variableUse().FindString(name) != name || name == "":
	case parent.name() == "http":
		fmt.Fprintf(&w.out, "map $host %s { default \"\"; }\n", name)
	default:
		fmt.Fprintf(&w.out, "set %s \"\";\n", name)
	}
}

func (w *copier) write(d directive) {
	if d.name() == "if" { // Its brackets may be parts of words.
		d.words = slices.Concat([]string{"if", "("}, bare(d.words[1:]), []string{")"})
	}
	for i, word := range d.words {
		word = socketPath().ReplaceAllStringFunc(word, w.Server)
		if word == "" || strings.ContainsAny(word, " \t\r\n;{}\"'#\\") {
			word = `"` + quoting.Replace(word) + `"`
		}
		d.words[i] = word
	}
	w.out.WriteString(strings.Join(d.words, " "))
	if d.inner == nil && !slices.Contains([]string{"location", "if", "limit_except", "types", "map", "geo"}, d.name()) {
		w.out.WriteString(";\n")
		return
	}
	w.out.WriteString(" {\n")
	w.block(d)
	w.out.WriteString("}\n")
}

// replace puts stand-ins into d. It reports whether d is copied.
func (w *copier) replace(parent directive, d *directive) bool {
	switch d.name() {
	case "server":
		if d.inner == nil {
			d.words = []string{"server", w.Server(parent.arg(1))}
			break
		}
		w.movesLogs = logsAfterRedirect(*d, w.http)
		s := &site{directive: *d, r: w.r, around: w.http,
			isFirst: map[string]bool{}, proxied: map[string]bool{}}
		for _, l := range s.listeners() {
			w.Listen(l, s.proxied[fmt.Sprint(l.Address, " ", l.Port)])
			w.clientTimeouts(*d, uint16(l.Port))
		}
	case "client_max_body_size":
		if size, ok := bytes(d.arg(1)); ok {
			standin.Add(&w.BodyLimits, int64(sizeOf(size)))
		}
	case "listen":
		return !slices.Contains(d.words, "quic") && !strings.HasPrefix(d.arg(1), "unix:")
	case "allow", "deny", "set_real_ip_from":
		w.Client(d.arg(1))
		return d.arg(1) != "unix:"
	case "proxy_pass", "fastcgi_pass":
		if d.name() == "fastcgi_pass" {
			w.missingParams()
		}
		w.serverTimeouts(*d)
		d.words = []string{d.name(), w.target(d.arg(1))}
	case "set":
		if len(d.words) == 3 && w.leadsBy(d.arg(1)) {
			d.words[2] = w.target(d.arg(2))
		}
	case "root", "alias":
		d.words = []string{d.name(), w.Root(d.arg(1))}
	case "fastcgi_param":
		if dir, rest, _ := strings.Cut(d.arg(2), "$"); d.arg(1) == "SCRIPT_FILENAME" && dir != "" {
			d.words[2] = strings.TrimSuffix(w.Root(dir)+"$"+rest, "$")
		}
	case "ssl_certificate", "ssl_certificate_key":
		d.words = []string{d.name(), w.Certificate()}
	case "auth_basic_user_file":
		d.words = []string{d.name(), w.File(d.arg(1), standin.Htpasswd)}
	}
	return true
}

// missingParams writes the parameters of the packages' fastcgi.conf that a copied file lacks.
func (w *copier) missingParams() {
	for _, p := range [][2]string{
		{"REQUEST_METHOD", "$request_method"}, {"REQUEST_URI", "$request_uri"},
		{"SERVER_PROTOCOL", "$server_protocol"}, {"CONTENT_LENGTH", "$content_length"},
		{"SCRIPT_FILENAME", "$document_root$fastcgi_script_name"},
	} {
		sets := func(d directive) bool { return d.arg(1) == p[0] }
		if !slices.ContainsFunc(every(w.http, "fastcgi_param"), sets) {
			fmt.Fprintf(&w.out, "fastcgi_param %s %s;\n", p[0], p[1])
		}
	}
}

// target returns the address or URL of a `proxy_pass` with a stand-in for its server.
func (w *copier) target(to string) string {
	m := serverURL().FindStringSubmatch(to)
	if m == nil || strings.Contains(to, "unix:") || strings.HasSuffix(m[2], ":") ||
		slices.ContainsFunc(w.http.all("upstream"), func(u directive) bool { return u.arg(1) == m[2] }) {
		return to
	}
	return m[1] + w.Server(m[2]) + m[3]
}

// leadsBy reports whether a variable is the server of a `proxy_pass`, with or without its scheme.
func (w *copier) leadsBy(variable string) bool {
	return slices.ContainsFunc(every(w.http, "proxy_pass"), func(d directive) bool {
		_, rest, _ := strings.Cut(d.arg(1), "://")
		rest = orElse(rest, d.arg(1))
		return variableUse().FindString(rest) == variable && strings.HasPrefix(rest, variable) &&
			!strings.HasPrefix(rest, variable+":")
	})
}

// entry handles a line of a `map` or `geo`.
func (w *copier) entry(m, d directive) {
	if len(d.words) != 2 {
		return
	}
	if w.leadsBy(m.arg(len(m.words) - 1)) {
		d.words[1] = w.target(d.arg(1))
	}
	w.Client(d.name())
	if expr, is := strings.CutPrefix(d.name(), "~"); is {
		w.values(m.arg(1), standin.Examples(strings.TrimPrefix(expr, "*")))
	} else if d.name() != "default" {
		w.values(m.arg(1), d.words[:1])
	}
}

// mention records the values that d compares requests with.
func (w *copier) mention(d directive) {
	switch d.name() {
	case "server_name":
		for _, name := range d.words[1:] {
			if expr, is := strings.CutPrefix(name, "~"); is {
				w.values("$host", standin.Examples(expr))
			}
			w.Host(name)
		}
	case "location":
		for _, l := range within(directive{inner: []directive{d}}, nil) {
			if strings.HasPrefix(l.how, "~") {
				w.values("$uri", standin.Examples(l.path))
			} else {
				w.Path(l.path)
			}
		}
	case "error_page", "try_files":
		if to := d.arg(len(d.words) - 1); strings.HasPrefix(to, "/") {
			w.Path(to[:strings.IndexAny(to+"?", "?$")])
		}
	case "rewrite":
		w.values("$uri", standin.Examples(d.arg(1)))
	case "limit_except":
		w.values("$request_method", d.words[1:])
	case "real_ip_header", "proxy_set_header":
		w.Value("header", d.arg(1), "198.18.0.7")
	case "if":
		switch source, t, _, _ := comparison(d.words[1:]); t.how {
		case isSet:
			w.values(source, []string{"1", "0"})
		case matches:
			w.values(source, standin.Examples(t.value))
		default:
			w.values(source, []string{t.value})
		}
	}
}

// values records values of a variable.
func (w *copier) values(variable string, values []string) {
	t, err := text(variable)
	if err != nil || len(t) != 1 {
		return
	}
	kind, name, _ := strings.Cut(strings.TrimSuffix(decoded(t[0].Value), `"]`), `["`)
	for _, v := range values {
		switch kind {
		case "path", "uri":
			w.Path(v)
		case "host":
			w.Host(v)
		case "method":
			standin.Add(&w.Methods, v)
		case "header", "cookie", "query":
			w.Value(kind, name, v)
		}
	}
}
