package nginx

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// handlers are the programs that nginx asks by protocols of their own.
var handlers = []string{"fastcgi_pass", "uwsgi_pass", "scgi_pass", "memcached_pass", "js_content", "content_by_lua_block", "perl", "dav_methods", "proxy_pass", "grpc_pass"}

// serves says that a location answers with files, and from where. An alias has another beginning in the place of the location's.
func (s *site) serves(l location) (root directive, alias, ok bool) {
	if slices.ContainsFunc(l.inner, func(d directive) bool { return slices.Contains(handlers, d.name()) }) {
		return root, false, false
	}
	if d := l.last("alias"); d.name() != "" {
		return d, true, true
	}
	if all := s.nearest(l, "root"); len(all) > 0 {
		return all[len(all)-1], false, true
	}
	if try := s.tryFiles(l); try.name() != "" { // It is nginx's default.
		return directive{no: try.no, file: try.file, words: []string{"root", "html"}}, false, true
	}
	return root, false, false
}

// lacksRoot reports whether l looks for files, and no line says where.
func (s *site) lacksRoot(l location) bool {
	_, alias, files := s.serves(l)
	return files && !alias && s.nearest(l, "root") == nil
}

// filesOf makes a route to a backend that answers from the directory of a location.
func (s *site) filesOf(l location, root directive, alias bool, when draft.Cond, secure bool) (draft.Rule, bool) {
	dir := s.r.directory(root)
	if try := s.tryFiles(l); s.lacksRoot(l) && strings.HasPrefix(try.arg(len(try.words)-1), "@") { // passOn could not take it.
		s.r.note(try, draft.Decide, "it has no `root`, and skein responds with 503 unless "+dir+" exists", "create that directory, or write a route to the backend of the named location")
	}
	var file draft.Text
	if at := group().FindStringIndex(dir); at != nil && alias && l.alias == "" && (l.how == "~" || l.how == "~*") {
		cut := max(0, strings.LastIndexByte(dir[:at[0]], '/'))
		if t, err := s.template(dir[cut:]); err == nil {
			dir, file = dir[:cut], t
		}
	}
	if !path.IsAbs(dir) || dir == "/" || strings.Contains(dir, "$") {
		s.r.note(root, draft.Decide, "the directory has to be the same for all requests, and an absolute path", "write a route for each, to a backend with `files`")
		return draft.Rule{}, false
	}
	do := draft.Change{Response: s.responseHeaders(l), Compression: s.compression(l), Rewrite: s.rewritten(l, "", ""), Limits: s.limits(l), Bandwidth: s.bandwidth(l)}
	if alias {
		base := orElse(l.alias, l.path)
		switch {
		case file != nil:
			expr, _ := draft.Expression(l.path)
			if l.how == "~*" {
				expr = "(?i)" + expr
			}
			do.Rewrite = (&onward{expr, file}).items("", "")
		case l.how == "=", l.byExpression() && s.namesFile(l, root):
			do.Rewrite = []draft.Item{{Word: "path", Value: draft.Quote("/" + path.Base(dir))}}
			dir = path.Dir(dir)
		case l.alias == "" && (l.how == "~" || l.how == "~*"):
			s.r.note(root, draft.Decide, "the directory depends on what the expression matches", "write a `rewrite` with `replace` in a route to a backend with `files`")
			return draft.Rule{}, false
		case !strings.HasSuffix(base, "/") && s.namesFile(l, root): // The same holds for a directory.
			do.Rewrite = s.rewritten(l, base, "/"+path.Base(dir))
			dir = path.Dir(dir)
		case base != "/":
			do.Rewrite = s.rewritten(l, strings.TrimSuffix(base, "/")+"/", "/")
		}
	}
	if try, path, is := l.triesGroup(); is && !alias && do.Rewrite == nil {
		l.directive, do.Rewrite = l.with(directive{no: l.no, above: l.above, inner: []directive{try}}), path.items("", "")
	}
	f := &draft.Block{Kind: "files"}
	f.Set("root", draft.Quote(dir))
	tried := &draft.Block{}
	with, ok := s.tries(l, tried, when, secure)
	var to string
	if i := slices.IndexFunc(tried.Items, func(i draft.Item) bool { return i.Word == "otherwise" }); i >= 0 {
		to = strings.Trim(tried.Items[i].Value, `"`)
	}
	other := to != ""
	runs, indexes, indexed := s.indexPrograms(l, to)
	if other && !s.r.runsPrograms(to) {
		if p, _, _ := s.indexPrograms(l, ""); p != nil {
			s.r.note(s.tryFiles(l), draft.Changed, "programs do not run as the `index` of a directory here: "+to+" gets these requests", "write a route for the path of each such directory")
		}
	}
	if s.triesDirectories(l) {
		s.index(l, f, other || runs != nil)
	} else {
		f.Set("index", "[]")
	}
	f.Items = append(f.Items, tried.Items...)
	s.stopAt(l, f, other || runs != nil)
	if !ok {
		return draft.Rule{Place: place(l.directive), Above: l.above, Name: "programs", When: when, Do: draft.Respond{Status: 503}}, true
	}
	if !other && runs != nil {
		f.Set("otherwise", draft.Quote(runs.Name))
	} else if other {
		do.Request, do.Cookies, do.Cache, do.CacheWhen = with.Request, with.Cookies, with.Cache, with.CacheWhen
		do.Rewrite = append(do.Rewrite, with.Rewrite...)
		do.Response.Replace = with.Response.Replace
	}
	for _, at := range slices.Concat([]location{l}, s.fallbacks(l), indexed) {
		for _, name := range s.cleared(at, "more_clear_input_headers") {
			if (other || runs != nil) && !draft.Controlled(name) && !slices.Contains(do.Request.Remove, name) {
				do.Request.Remove = append(do.Request.Remove, name)
			}
		}
	}
	s.handOn(l, &do, orElse(to, nameOf(runs)), indexed)
	precompressed := false
	for _, coding := range []string{"gzip", "brotli", "zstd"} {
		if all := s.nearest(l, coding+"_static"); len(all) > 0 && all[0].arg(1) != "off" {
			precompressed = true
			if all[0].arg(1) == "always" {
				s.r.note(all[0], draft.Changed, "only clients that accept "+coding+" get the compressed file", "")
			}
		}
	}
	if precompressed {
		f.Set("precompressed", "true")
	}
	if all := s.nearest(l, "autoindex"); len(all) > 0 && all[0].arg(1) == "on" && s.triesDirectories(l) {
		f.Set("autoindex", "true")
	}
	if runs != nil || s.r.runsPrograms(to) {
		limitPrograms(f, other, indexes)
	}
	var refusal int
	if do.Auth, refusal = s.auth(l); refusal != 0 {
		return draft.Rule{Place: place(l.directive), Above: l.above, Name: "closed", When: when, Do: draft.Respond{Status: refusal}}, true
	}
	b := s.r.filesBackend(root, path.Base(dir), f)
	name := strings.Trim(l.path, "/^$~*. ")
	if name == "" || len(name) > 40 {
		name = b.Name
	}
	return draft.Rule{Place: place(l.directive), Above: l.above, Name: name, When: when, Do: draft.To{Backend: b.Name}, With: do}, true
}

// triesGroup converts `try_files /new/$1 /old/$1 =404` of a location with an expression. The group
// becomes the path, and try has $uri in its place.
func (l location) triesGroup() (try directive, path *onward, is bool) {
	try = l.last("try_files")
	expr, fits := draft.Expression(l.path)
	n := len(try.words)
	if l.how != "~" && l.how != "~*" || !fits || n < 3 || try.words[n-1] != "=404" {
		return try, nil, false
	}
	try.words = slices.Clone(try.words)
	first := group().FindString(try.arg(1))
	for i, name := range try.words[1 : n-1] {
		if first == "" || strings.Count(name, "$") != 1 || !strings.Contains(name, "/"+first) {
			return try, nil, false
		}
		try.words[i+1] = strings.Replace(name, "/"+first, "$uri", 1)
	}
	if l.how == "~*" {
		expr = "(?i)" + expr
	}
	return try, &onward{expr, draft.Plain("/" + first)}, true
}

// directory is what a `root` or `alias` names. One that is not whole begins at nginx's own directory, which is above that of nginx.conf in builds from source.
func (r *reader) directory(d directive) string {
	dir := path.Clean(d.arg(1))
	if path.IsAbs(dir) || strings.HasPrefix(dir, "$") || dir == "." {
		return dir
	}
	own := "/usr/local/nginx"
	if conf := path.Dir(r.top); path.IsAbs(conf) && path.Base(conf) == "conf" {
		own = path.Dir(conf)
	}
	r.note(d, draft.Changed, "the path is relative to nginx's own directory, which is assumed to be "+own, "`nginx -V` shows it as --prefix")
	return path.Join(own, dir)
}

// filesBackend is the backend that answers so; the first that wants it makes it.
func (r *reader) filesBackend(d directive, name string, f *draft.Block) *draft.Backend {
	key := f.Text()
	if b := r.backends[key]; b != nil {
		return b
	}
	b := &draft.Backend{Place: place(d), Name: draft.Unique(draft.Name(name), r.taken), Times: draft.Times{}, Serverless: true}
	b.Rest.Add(f)
	r.backends[key] = b
	r.draft.Parts = append(r.draft.Parts, b)
	r.caveat(d, draft.ServedFiles)
	r.caveat(d, draft.FileStatuses)
	return b
}

// index reads the names that stand for a directory. Those of programs are not for anybody to read.
func (s *site) index(l location, f *draft.Block, run bool) {
	all := s.nearest(l, "index")
	if len(all) == 0 {
		return
	}
	var names []string
	for _, n := range s.indexNames(l) {
		// Where nginx runs programs, the name stays, so that a later one does not answer in its
		// place.
		if strings.HasSuffix(n, programEnding) && !run && len(every(s.directive, "fastcgi_pass")) == 0 {
			s.r.note(all[len(all)-1], draft.Dropped, n+" is a program, and is not sent as a file", "")
			continue
		}
		if strings.ContainsAny(n, "/$") && (run || len(every(s.directive, "fastcgi_pass")) > 0) && strings.Contains(n, programEnding) { // what is no file goes there anyway
			continue
		}
		if strings.ContainsAny(n, "/$") {
			s.r.note(all[len(all)-1], draft.Decide, n+" is not a file that can be sent", "")
			continue
		}
		names = append(names, n)
	}
	if own := all[len(all)-1].arg(1); len(names) == 0 && own != "" && !strings.ContainsAny(own, "/$") {
		names = []string{own} // Its source is never sent, and without a name index.html would be.
	}
	if len(names) > 0 && !(len(names) == 1 && names[0] == "index.html") {
		f.Set("index", draft.OneOrList(names))
	}
}

// tries reads `try_files`. with is what is done to requests that another backend answers. It returns false for what skein cannot try.
func (s *site) tries(l location, f *draft.Block, when draft.Cond, secure bool) (with draft.Change, ok bool) {
	d := s.tryFiles(l)
	if d.name() == "" {
		return with, true
	}
	var names []string
	for i, n := range d.words[1:] {
		last := i == len(d.words)-2
		if file, _, _ := strings.Cut(strings.Replace(n, "$is_args", "?", 1), "?"); strings.HasSuffix(file, ".html") {
			n = file // a file ignores the query
		}
		switch {
		case strings.HasPrefix(n, "=") && last:
			if n != "=404" {
				s.r.note(d, draft.Changed, "skein responds with 404 when there is no such file", "a `page` can change the text")
			}
			continue
		case n == "_" && !last: // It is the customary name of a file that does not exist.
			n = "/_"
		case strings.HasPrefix(n, "@"), strings.Contains(n, ".php"), strings.Contains(n, "?"):
			var backend string
			if backend, with, ok = s.otherwise(l, d, n, when, secure); !ok || !last {
				s.r.note(d, draft.Decide, "it is not clear what serves "+n+", or that is not open to all clients", "write `otherwise` in the `files` block, with the name of a backend")
				return with, false
			}
			f.Set("otherwise", draft.Quote(backend))
			continue
		}
		if !last && isFixedPath(n) && strings.HasSuffix(n, "/") {
			s.r.note(d, draft.Changed, n+" also matches a file, and a directory only by its `index`", "")
		}
		if rest, below := strings.CutPrefix(n, strings.TrimSuffix(orElse(l.alias, l.path), "/")+"/"); below && last && l.last("alias").name() != "" {
			n = "/" + rest // The last name is a path, of which the alias replaces the beginning.
		}
		name := strings.TrimSuffix(strings.Replace(n, "$uri", "${path}", 1), "/")
		if strings.Contains(strings.Replace(name, "${path}", "", 1), "$") || !strings.HasPrefix(name, "/") && !strings.HasPrefix(name, "${path}") {
			s.r.note(d, draft.Decide, n+" is not a name that skein can try", "a name can contain only the value ${path}")
			return with, false
		}
		if name = strings.Replace(draft.Quote(name), "$${path}", "${path}", 1); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > 1 || len(names) == 1 && names[0] != `"${path}"` {
		f.Set("try_files", "["+strings.Join(names, ", ")+"]")
	}
	return with, true
}

// expiry converts `expires`. Caches ignore a server's Expires beside this header.
func (s *site) expiry(l location) []draft.Field {
	if age, ok := s.expires(l); ok {
		return []draft.Field{{Name: "Cache-Control", Value: draft.Plain(age), NotOnErrors: true}}
	}
	return nil
}

// namesFile reports whether the alias of l is a file. Elsewhere than on nginx's host, only the
// endings of the names show that.
func (s *site) namesFile(l location, alias directive) bool {
	name := alias.arg(1)
	if l.alias != "" || strings.HasSuffix(name, "/") || l.last("try_files").name() != "" {
		return false
	}
	_, err := s.r.opts.Read(name)
	return draft.Servable(err) == nil || path.Ext(name) != ""
}

// expires is how long browsers keep an answer, as a Cache-Control.
func (s *site) expires(l location) (string, bool) {
	all := s.nearest(l, "expires")
	if len(all) == 0 {
		return "", false
	}
	switch v := all[len(all)-1].arg(1); v {
	case "off", "":
		return "", false
	case "max":
		return "max-age=315360000", true
	case "epoch":
		return "no-cache", true
	default:
		if strings.HasPrefix(v, "-") {
			return "no-cache", true
		}
		age, ok := duration(strings.TrimPrefix(v, "+"))
		if !ok {
			s.r.note(all[len(all)-1], draft.Decide, "skein can set only a fixed lifetime, which begins with the response", "write `response_headers { set = { Cache-Control = \"max-age=3600\" } }`")
		}
		return "max-age=" + strconv.Itoa(int(age/time.Second)), ok
	}
}

// ownTypes has skein's names for the types of nginx's mime.types that it names differently, as far
// as such files can be compressed.
var ownTypes = map[string]string{
	"application/javascript": "text/javascript",
	"image/x-icon":           "image/vnd.microsoft.icon",
	"image/x-ms-bmp":         "image/bmp",
}

// compression is what counts of `gzip` and its kin for a location, as attributes of a route. If any
// location serves files, all list the synonyms of ownTypes too, so that routes share one list.
func (s *site) compression(l location) []draft.Item {
	var codings []string
	for _, c := range [][2]string{{"zstd", "zstd"}, {"brotli", "br"}, {"gzip", "gzip"}} {
		if all := s.nearest(l, c[0]); len(all) > 0 && all[len(all)-1].arg(1) == "on" {
			codings = append(codings, c[1])
			if s.nearest(l, "gzip_min_length") == nil {
				s.r.caveat(all[len(all)-1], draft.SmallBodies)
			}
		}
	}
	if len(codings) == 0 {
		return nil
	}
	items := []draft.Item{{Word: "compression", Value: draft.OneOrList(codings)}}
	if all := s.nearest(l, "gzip_types"); len(all) > 0 && !slices.Contains(all[0].words, "*") {
		types := []string{"text/html"} // which nginx compresses in any case
		for _, t := range all[len(all)-1].words[1:] {
			if strings.Contains(t, "/") && !slices.Contains(types, strings.ToLower(t)) {
				types = append(types, strings.ToLower(t))
			}
		}
		for _, t := range types {
			if other := ownTypes[t]; s.r.servesFiles && other != "" && !slices.Contains(types, other) {
				types = append(types, other)
			}
		}
		items = append(items, draft.Item{Word: "compression_types", Value: draft.List(types)})
	} else if len(all) > 0 {
		s.r.note(all[0], draft.Changed, "skein compresses the usual types of text", "write others into `compression_types`")
	} else if slices.Equal(codings, []string{"gzip"}) {
		items = append(items, draft.Item{Word: "compression_types", Value: draft.List([]string{"text/html"})})
	}
	if all := s.nearest(l, "gzip_min_length"); len(all) > 0 {
		if size, ok := bytes(all[len(all)-1].arg(1)); ok {
			items = append(items, draft.Item{Word: "compression_minimum", Value: draft.Quote(size)})
		}
	}
	return items
}

// tried writes `if (!-e $request_filename) { rewrite ^ /index.html last; }` of a location as the `try_files` that does the same.
// So it does with `error_page 404 = /index.php`.
func tried(all []directive) []directive {
	for _, l := range all {
		tried(l.inner)
		if l.name() != "location" || l.last("try_files").name() != "" || slices.ContainsFunc(l.inner, func(d directive) bool { return slices.Contains(handlers, d.name()) }) {
			continue
		}
		for i, d := range l.inner {
			if d.name() == "error_page" && strings.HasPrefix(d.args(), "404 = /") && strings.Contains(d.arg(3), programEnding) {
				l.inner[i].words = []string{"try_files", "$uri", "$uri/", d.arg(3)}
			}
			test, w := strings.Trim(d.args(), "() "), d.last("rewrite")
			if d.name() == "if" && (test == "!-e $request_filename" || test == "!-f $request_filename") && len(d.inner) == 1+len(d.all("break")) &&
				slices.Contains(everyPath, w.arg(1)) && !outside(w) && path.IsAbs(w.arg(2)) && !strings.ContainsAny(w.arg(2), "$?") {
				l.inner[i].words, l.inner[i].inner = []string{"try_files", "$uri", "$uri/", w.arg(2)}, nil
				if strings.HasPrefix(test, "!-f") {
					l.inner[i].words = slices.Delete(l.inner[i].words, 2, 3)
				}
			}
		}
	}
	return all
}
