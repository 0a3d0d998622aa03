// Package haproxy reads haproxy.cfg.
package haproxy

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// reader is one import.
type reader struct {
	opts  draft.Options
	lex   lexer
	draft *draft.Draft
	all   []*site // the proxies
	tools tools

	certBase     string // crt-base
	serverVerify string // ssl-server-verify
	onlyTLS13    bool   // by ssl-default-bind-options
	strictSNI    bool   // by the same
	caBase       string
	logs         []line
	users        map[string][]line
	errorFiles   map[string][]line // of `http-errors`
	taken        map[string]bool   // names of backends
	frontends    map[string]bool
	maps         map[string]bool       // names
	tables       map[string]*draft.Map // by what `use_backend` says
	listens      map[string]*section   // ports that a section listens on already
	sites        map[string]*site      // backends by their names in the file
	names        map[string]string     // backends by their names in the file -> ours
	resolvers    []string
	logTag       string
	logged       []*site // These frontends may have a log.
	logsHostname bool
	chroot       string
	user         string // as which haproxy runs its scripts
	lists        map[string]bool
	addressLists map[string]*addressList // by name
	realms       map[string]string       // of the userlists that are written
	userlists    map[string]string       // their names, by the lists and groups that they unite
	onePage      bool                    // the pages of `defaults` are those of all
	replaced     []string                // Other backends do the work of these, by their names in the file.
	caches       map[string]*section     // by name
	apps         map[string]*section     // of fcgi-app
	sized        *section                // the one of them whose size was written
	limited      map[string]bool         // blocks `limit` that were written
	bandwidths   map[draft.Place]string  // These name the limit of each filter.
	counts       map[string]line         // tables, by their sections
	surpluses    []surplus               // that conditions ask for
	vars         map[string]string       // variables that are the same for all requests; "": those that are not
}

func newReader(d *draft.Draft, opts draft.Options) *reader {
	return &reader{
		opts: opts, lex: lexer{env: environment{outer: opts.Env}, budget: &d.Budget}, draft: d, tools: tools{services: map[string]string{}, logins: map[string]string{}},
		users: map[string][]line{}, errorFiles: map[string][]line{}, taken: map[string]bool{}, frontends: map[string]bool{}, maps: map[string]bool{}, tables: map[string]*draft.Map{},
		listens: map[string]*section{}, sites: map[string]*site{}, names: map[string]string{}, lists: map[string]bool{}, realms: map[string]string{}, caches: map[string]*section{}, apps: map[string]*section{}, limited: map[string]bool{},
		userlists: map[string]string{}, bandwidths: map[draft.Place]string{},
		addressLists: map[string]*addressList{}, counts: map[string]line{}, vars: map[string]string{},
	}
}

// Import adds what the files say to d. Several are read as one, as haproxy does with several -f.
func Import(d *draft.Draft, files []draft.File, opts draft.Options) {
	r := newReader(d, opts)
	var lines []line
	for _, f := range files {
		more, rest := r.lex.lines(f.Name, f.Text)
		lines = append(lines, r.branches(more)...)
		d.Outro = append(d.Outro, rest...)
	}
	if d.Budget.Err() != nil {
		return
	}
	for _, l := range lines {
		r.unset(l, l.unset)
	}
	all := r.sections(lines)
	r.variables(all)
	for _, s := range all {
		r.shared(s)
	}
	r.proxies(all)
	r.fillAddressLists()
	d.DropOwnForwarding()
	r.unused()
	r.logging()
	r.resolvePorts()
	r.adapter()
}

// shared reads a section that carries no traffic.
func (r *reader) shared(s *section) {
	switch s.kind {
	case "global":
		for _, l := range s.lines {
			r.global(l)
		}
	case "resolvers":
		r.resolver(s)
	case "userlist":
		r.users[s.name] = s.lines
	case "http-errors":
		r.errorFiles[s.name] = s.lines
	case "cache":
		r.caches[s.name] = s
	case "fcgi-app":
		r.apps[s.name] = s
	case "defaults", "frontend", "backend", "listen":
	default:
		r.unconverted(s.line, "section", s.kind, "")
	}
}

func (r *reader) note(l line, kind draft.Kind, why, way string) {
	r.draft.Notes.Add(draft.Note{Place: place(l), Kind: kind, What: l.raw, Why: why, Way: way})
}

func (r *reader) unset(l line, names []string) {
	for _, n := range names {
		r.note(l, draft.Decide, "the environment variable "+n+" is not set here", fmt.Sprintf("import again with it: %s=... skein import %s", n, l.file))
	}
}

func place(l line) draft.Place { return draft.Place{File: l.file, Line: l.no} }

// file reads a file that the configuration names, where it is. It may lie beside the configuration, which was copied from another host.
func (r *reader) file(l line, path string) (string, error) {
	text, err := r.opts.Read(path)
	if os.IsNotExist(err) || os.IsPermission(err) {
		beside := filepath.Join(filepath.Dir(l.file), filepath.Base(path))
		if near, nearErr := r.opts.Read(beside); nearErr == nil {
			if os.IsPermission(err) {
				r.note(l, draft.Decide, draft.Unreadable(path, err)+", so "+beside+" is used", draft.WayToRead(err))
			}
			return string(near), nil
		}
	}
	return string(text), err
}

func orElse(s, other string) string {
	if s == "" {
		return other
	}
	return s
}

// since reports whether a version is major.minor or newer; one that is not said is none.
func since(version string, major, minor int) bool {
	var a, b int
	if n, _ := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &a, &b); n == 0 {
		return false
	}
	return a > major || a == major && b >= minor
}

// unused takes away the replaced backends to which no frontend leads.
func (r *reader) unused() {
	for _, old := range r.replaced {
		name := r.names[old]
		used := slices.ContainsFunc(r.draft.Parts, func(p draft.Part) bool {
			f, is := p.(*draft.Frontend)
			return is && f.Leads(name)
		})
		if !used {
			r.draft.Parts = slices.DeleteFunc(r.draft.Parts, func(p draft.Part) bool {
				b, is := p.(*draft.Backend)
				return is && b.Name == name
			})
		}
	}
}
