package nginx

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// program is a backend whose servers speak FastCGI, and its block that says which programs they have.
type program struct {
	*draft.Backend
	block *draft.Block
	front string // the program for paths that have none; "": nobody

	fallsBack bool // The front controller also answers for the missing programs that clients name.
}

// answersFor has the program of that path answer what has none of its own.
func (p *program) answersFor(front string) bool {
	if p.block.Has("scripts") {
		return false
	}
	if p.front != "" {
		return p.front == front
	}
	if p.front = front; !p.fallsBack {
		p.block.Set("fallback", "false")
	}
	i := slices.IndexFunc(p.block.Items, func(i draft.Item) bool { return i.Word == "front_controller" })
	if index := slices.IndexFunc(p.block.Items, func(i draft.Item) bool { return i.Word == "index" }); index < 0 && front == "/index.php" {
		p.block.Items = slices.Delete(p.block.Items, i, i+1) // as skein has it
	} else {
		p.block.Items[i].Value = draft.Quote(front)
	}
	return true
}

// toldAnyway are the parameters that skein sends by itself, with the values of nginx that
// say the same.
var toldAnyway = map[string][]string{
	"QUERY_STRING": {"$query_string", "$args"}, "REQUEST_METHOD": {"$request_method"}, "REQUEST_URI": {"$request_uri"},
	"CONTENT_TYPE": {"$content_type"}, "CONTENT_LENGTH": {"$content_length"}, "SERVER_PROTOCOL": {"$server_protocol"},
	"REQUEST_SCHEME": {"$scheme"}, "GATEWAY_INTERFACE": {"CGI/1.1"}, "SERVER_SOFTWARE": {"nginx", "nginx/$nginx_version"},
	"REMOTE_ADDR": {"$remote_addr"}, "REMOTE_PORT": {"$remote_port"}, "SERVER_ADDR": {"$server_addr"}, "SERVER_PORT": {"$server_port"},
	"REDIRECT_STATUS": {"200"}, "HTTP_PROXY": {""}, "HTTP_HOST": {"$host", "$http_host"}, "REMOTE_USER": {"$remote_user"}, "HTTPS": {"$https"},
	"SERVER_NAME": {"$host", "$http_host"}, "DOCUMENT_ROOT": {"$document_root", "$realpath_root"}, "DOCUMENT_URI": {"$document_uri", "$uri"},
	"SCRIPT_NAME": {"$fastcgi_script_name"}, "PATH_INFO": {"$fastcgi_path_info"},
	"SCRIPT_FILENAME": {"$document_root$fastcgi_script_name", "$request_filename"},
}

// ofScript are the parameters that follow from the script which skein has found.
var ofScript = []string{"SCRIPT_NAME", "SCRIPT_FILENAME", "DOCUMENT_URI", "PATH_INFO", "PATH_TRANSLATED"}

// runsScripts reports whether the FastCGI server of l runs PHP files, which skein then looks for.
// Any other gets the path as it is, such as an application, fcgiwrap, or the status of php-fpm.
func (s *site) runsScripts(l location) bool {
	_, always := s.programsIn(l)
	hints := l.path + l.around + l.last("try_files").args() + l.last("rewrite").args()
	if l.how != "=" && (!l.byExpression() || !strings.HasSuffix(l.path, "$")) {
		hints += s.written(l, "fastcgi_index").args() + s.written(l, "fastcgi_split_path_info").args()
	}
	return always != "" || strings.Contains(strings.ToLower(hints), programEnding[:3]) || l.byExpression() && phpEnding().MatchString(l.path)
}

// phpEnding matches an expression that lists endings, as in `\.(hh|php)$`.
var phpEnding = draft.Pattern(`(?i)\.\]?\(.*php|\[\.\]php|php\$`)

// toPrograms reads `fastcgi_pass` with what it does to a request and its answer.
func (s *site) toPrograms(l location, when draft.Cond) (draft.Rule, bool) {
	rule := draft.Rule{Place: place(l.directive), Above: l.above, Name: "programs", When: when}
	p := s.program(l)
	if p == nil {
		rule.Do = draft.Respond{Status: 503}
		return rule, true
	}
	_, always := s.programsIn(l)
	if always != "" && !p.answersFor(always) {
		s.r.note(l.directive, draft.Decide, "skein finds the program by the path, and "+l.path+" is not the path of a program", "write `rewrite { path = \"/NAME.php\" }` in the route")
	}
	do := draft.Change{Response: s.responseHeaders(l), Compression: s.compression(l), Limits: s.limits(l), Bandwidth: s.bandwidth(l)}
	if do.Rewrite = s.rewritten(l, "", ""); always != "" { // The path must not choose another program.
		s.r.caveat(l.directive, draft.FoundScript)
		if l.cameBy == nil || !strings.HasPrefix(l.cameBy.arg(2), always+"?") {
			do.Rewrite = []draft.Item{{Word: "replace",
				Value: draft.List([]string{"^(?:" + regexp.QuoteMeta(always) + "(/.*)|.*)$", always + "$1"})}}
		}
	}
	s.cache(l, l.last("fastcgi_pass"), &do)
	do.Request.Remove = slices.DeleteFunc(s.cleared(l, "more_clear_input_headers"), draft.Controlled)
	var refusal int
	if do.Auth, refusal = s.auth(l); refusal != 0 {
		rule.Name, rule.Do = "closed", draft.Respond{Status: refusal}
		return rule, true
	}
	rule.Do, rule.With = draft.To{Backend: p.Name}, do
	return rule, true
}

// program is the backend to which a location's `fastcgi_pass` leads; nil: it is noted why there is none. Each directory of programs has one of its own.
func (s *site) program(l location) *program {
	if !s.findsClientInHeader() { // nginx passes the client's header on.
		s.r.caveat(l.directive, draft.ProxyInFront)
	}
	r, pass := s.r, l.last("fastcgi_pass")
	to := strings.TrimSuffix(pass.arg(1), ":")
	if strings.Contains(to, "$") {
		r.note(pass, draft.Decide, "the server is chosen at run time", "write a backend with `fastcgi`, and a route")
		return nil
	}
	b, front := s.fastCGI(l)
	if b == nil {
		r.note(pass, draft.Decide, "the directory of the programs is missing", "write `root` in the `fastcgi` block of a backend")
		return nil
	}
	way := s.passage(l, pass, to)
	settings := way.settings(false)
	key := strings.Join([]string{to, front, b.Text(), settings.key()}, " ")
	if p := r.programs[key]; p != nil {
		return p
	}
	p := &program{Backend: r.newBackend(strings.TrimSuffix(path.Base(to), ".sock"), way.upstream, false), block: b, fallsBack: front != ""}
	if front != "" {
		p.answersFor(front)
	}
	p.Rest.Add(b)
	settings.addTo(p.Backend)
	r.programs[key] = p
	return p
}

// fastCGI returns the block for l, and the program for missing ones. It is nil if the scripts have
// no directory.
func (s *site) fastCGI(l location) (b *draft.Block, front string) {
	b = &draft.Block{Kind: "fastcgi"}
	root, _ := s.programsIn(l)
	scripts, whole := s.runsScripts(l), false
	if !scripts {
		root = s.written(l, "root").arg(1)
	}
	if path.IsAbs(root) && root != "/" && !strings.Contains(root, "$") {
		b.Set("root", draft.Quote(root))
	} else if scripts {
		return nil, ""
	}
	if scripts {
		if index := orElse(s.indexOf(l), "index.php"); index != "index.php" {
			b.Set("index", draft.Quote(index))
		}
		b.Set("front_controller", `"none"`)
		whole, front = s.programTries(l)
	} else {
		s.withoutScripts(l, b)
	}
	if params := s.params(l, scripts); len(params) > 0 {
		b.Set("params", "{ "+strings.Join(params, ", ")+" }")
	}
	if whole {
		b.Set("path_info", "false")
	}
	return b, front
}

func (s *site) withoutScripts(l location, b *draft.Block) {
	b.Set("scripts", "false")
	if index := s.written(l, "fastcgi_index").arg(1); path.Ext(index) != "" {
		b.Set("index", draft.Quote(index))
	}
	if l.how == "=" {
		return
	}
	for _, d := range slices.Concat(s.nearest(l, "fastcgi_split_path_info"), l.all("try_files"), l.all("alias")) {
		s.r.note(d, draft.Decide, "skein looks only for PHP scripts, so this server gets the whole path as SCRIPT_NAME",
			"write SCRIPT_NAME, SCRIPT_FILENAME and PATH_INFO into `params`")
	}
}

// programTries reads what a location with `fastcgi_pass` demands of the file of a program. whole
// reports that the whole path has to name it. front is the program for a missing one, if any.
func (s *site) programTries(l location) (whole bool, front string) {
	if _, always := s.programsIn(l); always != "" {
		return false, ""
	}
	isPath := func(name string) bool {
		return name == "$uri" || strings.HasSuffix(name, "$request_filename") ||
			strings.HasSuffix(name, "$fastcgi_script_name") && len(s.nearest(l, "fastcgi_split_path_info")) == 0
	}
	try := l.last("try_files")
	whole = isPath(try.arg(1)) || slices.ContainsFunc(l.all("if"), func(d directive) bool {
		return missingProgram(d) && isPath(strings.Trim(d.args(), "() "))
	})
	for _, name := range try.words[min(2, len(try.words)):] {
		if program := programOf(name); strings.HasSuffix(program, programEnding) {
			return whole, program
		}
		if strings.IndexAny(name, "@/") == 0 {
			s.r.note(try, draft.Changed, "a program that does not exist gets 404, and does not go to "+name, "")
			break
		}
	}
	return whole, ""
}

// programOf returns the path with which the last word of a `try_files` begins.
func programOf(word string) string {
	return word[:len(word)-len(strings.TrimLeft(word, "/abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"))]
}

// programsIn is the directory of programs, as SCRIPT_FILENAME begins. always is the one that answers every path; "": each has its own.
func (s *site) programsIn(l location) (root, always string) {
	if all := s.nearest(l, "root"); len(all) > 0 {
		root = s.r.directory(all[len(all)-1])
	}
	for _, d := range s.nearest(l, "fastcgi_param") {
		if d.arg(1) != "SCRIPT_FILENAME" {
			continue
		}
		v := d.arg(2)
		if always = ""; strings.HasPrefix(v, "$realpath_root") {
			s.r.note(d, draft.Changed, "programs get the path of the directory as it is written, which may be a symbolic link", "if php-fpm runs on this host, set `resolve_root = true` in `fastcgi`; otherwise reload it when the link changes")
		}
		top := root
		if alias := l.last("alias"); alias.name() != "" {
			top = s.r.directory(alias)
			if v == "$request_filename" {
				// skein appends the whole path, so the alias has to end as the location does.
				var fits bool
				if v, fits = strings.CutSuffix(top, strings.TrimSuffix(orElse(l.alias, l.path), "/")); !fits && !strings.HasSuffix(v, programEnding) {
					v, root = "", ""
				}
			}
		}
		written := v
		for _, variable := range []string{"$fastcgi_script_name", "$uri", "$request_filename"} {
			v = strings.TrimSuffix(v, variable)
		}
		if m := belowRoot().FindStringSubmatch(v); m != nil && strings.HasSuffix(m[1], programEnding) {
			v, always = top, path.Clean("/"+m[1])
		} else if m != nil && top != "" && !strings.HasSuffix(v, programEnding) {
			v = top + m[1]
		} else if m == nil && v != written && strings.HasPrefix(v, "$") {
			root = ""
		}
		if before, name := path.Split(v); path.Ext(name) != "" && strings.HasSuffix(v, programEnding) { // always the same one
			v, always = strings.TrimSuffix(before, "/"), "/"+name
		}
		if path.IsAbs(v) {
			root = path.Clean(v)
		}
		split := s.written(l, "fastcgi_split_path_info").arg(1)
		if strings.Contains(always, "$") || group().MatchString(written) && skipsPrefix().MatchString(l.path) ||
			strings.HasSuffix(written, "$fastcgi_script_name") && skipsPrefix().MatchString(split) {
			root, always = "", ""
		}
	}
	return root, always
}

// skipsPrefix matches an expression whose first group lacks the beginning of the path.
var skipsPrefix = draft.Pattern(`^\^?/\w`)

var belowRoot = draft.Pattern(`^\$\{?(?:document|realpath)_root\}?([^$]*)`)

// programEnding is what the names of programs end in.
const programEnding = ".php"

// indexOf is the program of a directory.
func (s *site) indexOf(l location) string {
	for _, word := range []string{"fastcgi_index", "index"} {
		if all := s.nearest(l, word); len(all) > 0 {
			for _, n := range all[len(all)-1].words[1:] {
				if strings.HasSuffix(n, programEnding) && !strings.ContainsAny(n, "/$") {
					return n
				}
			}
		}
	}
	return ""
}

// serverName returns nginx's $server_name, which is the first name as it is written.
func (s *site) serverName() string {
	name := append(slices.Clip(s.all("server_name")), directive{})[0].arg(1)
	if kindOf(name) == byExpression {
		return name
	}
	return strings.TrimPrefix(strings.ToLower(name), ".")
}

// params are what programs are told besides what skein tells them.
func (s *site) params(l location, scripts bool) (all []string) {
	// Without this one, a client would choose the name. The packages' files of parameters have it.
	said, order := map[string]string{"SERVER_NAME": draft.Quote(s.serverName())}, []string{"SERVER_NAME"}
	known := assignments{"$server_name": s.serverName(), "$document_root": s.written(l, "root").arg(1)}
	if !scripts {
		known["$fastcgi_script_name"], known["$fastcgi_path_info"] = "$uri", ""
	}
	for _, d := range s.nearest(l, "fastcgi_param") {
		name, value := d.arg(1), d.arg(2)
		if scripts && (name == "SCRIPT_NAME" || name == "PATH_INFO") && !slices.Contains(toldAnyway[name], value) {
			s.r.caveat(d, draft.FoundScript)
		}
		switch {
		case slices.Contains(toldAnyway[name], value), name == "HTTPS" && value == "on" && s.secure, scripts && slices.Contains(ofScript, name):
			delete(said, name)
			continue
		case name == "", strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_") != "":
			s.r.note(d, draft.Changed, "it is left out, because the name of a parameter has only letters, digits and _", "")
			continue
		}
		t, err := text(known.expand(value))
		switch {
		case err == nil:
			said[name] = t.String()
			standin.Add(&order, name)
		case toldAnyway[name] != nil && !slices.Contains(ofScript, name):
			s.r.note(d, draft.Changed, err.Error()+", so programs get the usual "+name, "")
		default:
			s.r.note(d, draft.Decide, err.Error(), "write it into `params` of the `fastcgi` block")
			if strings.HasPrefix(name, "HTTP_") { // Programs trust it, and would get the client's header.
				said[name] = `""`
				standin.Add(&order, name)
			}
		}
	}
	for _, name := range order {
		if said[name] != "" {
			all = append(all, draft.Key(name)+" = "+said[name])
		}
	}
	return all
}

// usualQueries are what `try_files` says behind a program, so that it gets the client's query. Programs find the path in REQUEST_URI.
var usualQueries = []string{"", "?$query_string", "?$args", "$is_args$args", "$is_args$query_string", "?$is_args$args"}

// otherwise finds who answers what is no file, by the last word of `try_files`. with is what is done to the request on its way there.
func (s *site) otherwise(from location, d directive, last string, when draft.Cond, secure bool) (backend string, with draft.Change, ok bool) {
	if strings.HasPrefix(last, "@") {
		i := slices.IndexFunc(s.all("location"), func(l directive) bool { return l.arg(1) == last })
		if i < 0 {
			return "", with, false
		}
		named := location{directive: s.all("location")[i], path: "/"}
		if s.refusesMore(named, from) {
			return "", with, false
		}
		final := named.last("rewrite").arg(2)
		runs := strings.Contains(final, programEnding)
		for _, w := range named.all("rewrite") {
			if outside(w) || programOf(w.arg(2)) != programOf(final) || !runs && !named.alone(w) {
				s.r.note(w, draft.Decide, "skein passes on all requests without a file in one way, without this `rewrite`", "write a route for its paths")
			}
		}
		if runs {
			last = final
		} else if named.last("fastcgi_pass").name() != "" {
			p := s.program(named)
			_, always := s.programsIn(named)
			s.cache(named, named.last("fastcgi_pass"), &with)
			return nameOf(p), with, p != nil && (p.block.Has("scripts") || p.answersFor(orElse(always, "/"+orElse(s.indexOf(named), "index.php"))))
		} else if _, _, files := s.serves(named); files {
			return "", with, false // another directory
		} else {
			rule, ok := s.pass(named, when, secure)
			to, leads := rule.Do.(draft.To)
			if !ok || !leads || !s.sameLogin(from, rule.With.Auth) || slices.ContainsFunc(rule.With.Rewrite, func(i draft.Item) bool { return i.Word != "host" }) {
				return "", with, false
			}
			return to.Backend, rule.With, true
		}
	}
	program := programOf(last)
	found, _ := s.landings("", program)
	if !strings.HasPrefix(program, "/") || found[0].last("fastcgi_pass").name() == "" || s.refusesMore(found[0].location, from) {
		return "", with, false
	}
	p := s.program(found[0].location)
	if _, always := s.programsIn(found[0].location); p == nil || !p.answersFor(orElse(always, program)) {
		return "", with, false
	}
	if rest := last[len(program):]; !slices.Contains(usualQueries, rest) {
		s.r.note(d, draft.Changed, "programs get the original query, and the path in REQUEST_URI: "+rest+" is not passed", "")
		if !strings.HasPrefix(rest, "?") && !strings.HasPrefix(rest, "$is_args") { // nginx has it in PATH_INFO.
			s.r.caveat(d, draft.FoundScript)
		}
	}
	s.cache(found[0].location, found[0].last("fastcgi_pass"), &with)
	return p.Name, with, true
}

func nameOf(p *program) string {
	if p == nil {
		return ""
	}
	return p.Name
}
