package nginx

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// together are the directives of all files. Those of sites, as in conf.d, are in one `http`: they share ports and upstreams.
func (r *reader) together(files []draft.File, prepare func([]directive) []directive) (tops []directive) {
	parsed := make([][]directive, len(files))
	for i, f := range files {
		r.top = f.Name
		parsed[i] = prepare(r.parse(f.Name, f.Text, ""))
	}
	r.top = files[0].Name
	var sites []directive
	for i, all := range parsed {
		switch {
		case len(files) > 1 && r.read[filepath.Clean(files[i].Name)]: // another one includes it
		case slices.ContainsFunc(all, func(d directive) bool { return d.name() == "server" || d.name() == "upstream" }),
			filepath.Base(filepath.Dir(files[i].Name)) == "conf.d" && !slices.ContainsFunc(all, func(d directive) bool {
				return slices.Contains([]string{"http", "stream", "events", "mail", "location", "if"}, d.name())
			}):
			for n, d := range all { // The `http` around them has the usual table, or one of its own.
				all[n].addsTypes = d.name() == "types"
			}
			sites = append(sites, all...)
		default:
			tops = append(tops, slices.DeleteFunc(all, directive.missing)...)
		}
	}
	if i := slices.IndexFunc(tops, func(d directive) bool { return d.name() == "http" }); i >= 0 {
		tops[i].inner = append(tops[i].inner, sites...)
	} else if len(sites) > 0 {
		tops = append(tops, directive{no: 1, file: sites[0].file, words: []string{"http"}, inner: sites})
	}
	return tops
}

// included puts the files that `include` names in its place.
func (r *reader) included(all []directive, within string) (out []directive) {
	for _, d := range all {
		if d.inner != nil {
			outer := r.hasUsualTypes
			r.hasUsualTypes = false
			d.inner = r.included(d.inner, d.name())
			if r.hasUsualTypes {
				d.inner = withUsualTypes(d)
			}
			d.inner, r.hasUsualTypes = closeMissing(d), outer
		}
		if d.name() != "include" {
			out = append(out, d)
			continue
		}
		if filepath.Base(d.arg(1)) == "mime.types" {
			r.hasUsualTypes = true
			continue
		}
		out = append(out, r.include(d, within)...)
	}
	return out
}

// missing reports whether d is an `include` whose file could not be read. It stays in its block,
// and closes it: the file may have kept clients out.
func (d directive) missing() bool { return d.name() == "include" }

// closeMissing returns what a block has, with its missing files in the form that its reader takes.
func closeMissing(block directive) []directive {
	switch block.name() {
	case "upstream":
		return slices.DeleteFunc(block.inner, directive.missing)
	case "stream":
		for i, server := range block.inner {
			if d := server.last("include"); server.name() == "server" && (d.missing() || block.last("include").missing()) {
				deny := directive{no: server.no, file: server.file, words: []string{"deny", "all"}}
				block.inner[i].inner = append([]directive{deny}, server.inner...)
			}
		}
	}
	return block.inner
}

// readFile reads a file that the directive d names.
func (r *reader) readFile(name string, d directive) ([]byte, error) {
	if found := r.find(name, d); len(found) == 1 {
		name = found[0]
	}
	return r.opts.Read(name)
}

// usualParams is what packages put into the file proxy_params.
const usualParams = "proxy_set_header Host $http_host;\nproxy_set_header X-Real-IP $remote_addr;\n"

// programParams are files that packages bring along, with what FastCGI and its kin tell programs.
var programParams = []string{"fastcgi_params", "fastcgi.conf", "fastcgi-php.conf", "uwsgi_params", "scgi_params"}

func (r *reader) include(d directive, within string) (out []directive) {
	if r.draft.Budget.Err() != nil {
		return nil
	}
	files := r.find(d.arg(1), d)
	name := filepath.Base(d.arg(1))
	if len(files) == 0 {
		switch {
		case slices.Contains(programParams, name):
		case strings.ContainsAny(d.arg(1), "*?[") && r.matchesNothing(d, within):
			r.note(d, draft.Dropped, "no file here has such a name", "import on the host that has them, if there are any")
		case name == "options-ssl-nginx.conf":
			r.note(d, draft.Changed, "the file is missing. Certbot sets TLS versions and ciphers in it, for which skein has its own defaults", "import on the host that has it, if it was changed")
		case name == "proxy_params":
			r.note(d, draft.Changed, "the file is missing, so the usual content from the packages is used", "import on the host that has it, if it was changed")
			return r.parse(d.file, usualParams, within)
		default:
			r.note(d, draft.Decide, d.arg(1)+" is missing"+untilDecided,
				"import on the host that has it, put it into the directory of the configuration, or delete the line")
			return []directive{d}
		}
	}
	for _, f := range files {
		budget := &r.draft.Budget
		if slices.Contains(r.open, filepath.Clean(f)) {
			budget.Refuse(place(d), f+" includes itself; give the line a narrower pattern, or delete it")
		}
		if !budget.Nest(place(d), len(r.open)) {
			return nil
		}
		r.read[filepath.Clean(f)] = true
		text, err := r.opts.Read(f)
		if err != nil {
			r.note(d, draft.Decide, err.Error()+untilDecided, "")
			out = append(out, d)
			continue
		}
		if budget.Include(place(d), len(text)) {
			r.open = append(r.open, filepath.Clean(f))
			out = append(out, r.parse(f, string(text), within)...)
			r.open = r.open[:len(r.open)-1]
		}
	}
	return out
}

// matchesNothing reports whether a pattern without a match here has none for nginx either, or only
// further sites and modules. Otherwise its files may have kept clients out.
func (r *reader) matchesNothing(d directive, within string) bool {
	dir := filepath.Dir(d.arg(1))
	sites := slices.Contains([]string{"", "http", "stream"}, within)
	switch filepath.Base(dir) {
	case "conf.d", "sites-enabled", "sites-available", "http.d", "stream.d", "streams-enabled", "vhosts", "vhosts.d", "servers", "modules", "modules-enabled":
		if sites {
			return true
		}
	case "default.d": // Red Hat's package has it, empty, in the default server.
		return true
	}
	// An existing directory shows that this is the host, or a complete copy.
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(filepath.Dir(r.top), dir)
	}
	return dir != filepath.Dir(r.top) && len(r.opts.Glob(dir)) > 0
}

// find looks for files where nginx does: a name that is not whole begins at the directory of nginx.conf. A configuration may have been copied from another
// host with all that lies beside it, and a file of one site lies in a directory of its own.
func (r *reader) find(pattern string, from directive) []string {
	if filepath.IsAbs(pattern) {
		if files := r.opts.Glob(pattern); len(files) > 0 {
			return files
		}
	}
	parts := strings.Split(strings.Trim(filepath.Clean(pattern), "/"), "/")
	least := 1
	if strings.ContainsAny(parts[len(parts)-1], "*?[") && filepath.IsAbs(pattern) {
		least = 2 // or it would be all that lies there
	}
	for _, dir := range []string{filepath.Dir(r.top), filepath.Dir(from.file), filepath.Join(filepath.Dir(r.top), "..")} {
		for rest := parts; len(rest) >= least; rest = rest[1:] {
			files := r.opts.Glob(filepath.Join(append([]string{dir}, rest...)...))
			isOwnNamesake := len(rest) < len(parts) && len(files) == 1 && files[0] == filepath.Clean(from.file)
			if len(files) > 0 && !isOwnNamesake {
				if len(rest) < len(parts) {
					r.note(from, draft.Changed, pattern+" is missing, so "+filepath.Join(dir, filepath.Join(rest...))+" was read", "check that it is the same")
				}
				return files
			}
			if !filepath.IsAbs(pattern) {
				break
			}
		}
	}
	return nil
}
