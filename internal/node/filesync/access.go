package filesync

import (
	"bytes"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
)

var (
	// passiveBlocks are the types of blocks that do not decide who gets in.
	passiveBlocks = []string{"backend", "changes", "log", "test", "traces"}
	// namedBlocks are the types of blocks that act only through the blocks that name them.
	namedBlocks = []string{"forward_auth", "jwt", "limit", "list", "map", "userlist"}
)

// version is a configuration with the blocks of its text.
type version struct {
	blocks
	conf *config.Config
}

// independent reports whether no request meets both a block that mixed has kept and one that the
// file has edited. Each client then gets in as in the file or as in the running configuration. What
// a block says does not count, because nearly any setting can be part of a site's protection.
func independent(mixed, file, running version) bool {
	kept, edited := reachBetween(file, mixed), reachBetween(running, mixed)
	meet := slices.ContainsFunc(kept, func(r reach) bool { return slices.ContainsFunc(edited, r.meets) })
	return !meet || onlyBackendsDiffer(running.conf, mixed.conf) || onlyBackendsDiffer(file.conf, mixed.conf)
}

// onlyBackendsDiffer also covers the servers that are written inside a site.
func onlyBackendsDiffer(a, b *config.Config) bool {
	return !slices.ContainsFunc(config.Diff(a, b), func(c config.Change) bool {
		rest, isBackend := strings.CutPrefix(c.Object, `backend "`)
		name, _, _ := strings.Cut(rest, `"`)
		return !isBackend || servesFiles(a, name) || servesFiles(b, name)
	})
}

// servesFiles reports whether a backend has a directory, which decides what clients can read.
func servesFiles(conf *config.Config, backend string) bool {
	b := conf.Backend(backend)
	return b != nil && b.Files != nil
}

// reach is a set of requests. The zero value has all of them.
type reach struct {
	frontend string
	whole    bool     // It has the requests of the frontend, and no others.
	hosts    []string // nil: all hosts
	ports    []uint16 // of the frontend, whose name can change with the other sites

	// site names the block of a site whose hosts stay the same. Two such sites share no request,
	// even if one has a wildcard.
	site string
}

func (r reach) meets(other reach) bool {
	switch {
	case r.frontend == "" || other.frontend == "":
		return true
	case r.whole || other.whole:
		return r.frontend == other.frontend
	case !slices.ContainsFunc(r.ports, func(port uint16) bool { return slices.Contains(other.ports, port) }):
		return false
	case r.site != "" && other.site != "":
		return r.site == other.site
	case r.hosts == nil || other.hosts == nil:
		return true
	}
	return slices.ContainsFunc(r.hosts, func(a string) bool {
		return slices.ContainsFunc(other.hosts, func(b string) bool { return covers(a, b) || covers(b, a) })
	})
}

// covers reports whether a host, which may be a wildcard, includes another.
func covers(host, other string) bool {
	return host == other || strings.HasPrefix(host, "*") && strings.HasSuffix(other, strings.TrimLeft(host, "*"))
}

// reachBetween returns the requests that meet a block in which a and b differ.
func reachBetween(a, b version) []reach {
	names, inA, inB := a.differing(b.blocks), a.reaches(), b.reaches()
	same := func(x, y reach) bool { return x.frontend == y.frontend && slices.Equal(x.hosts, y.hosts) }
	for name, all := range inA {
		if a.byName[name].kind == "site" && slices.EqualFunc(all, inB[name], same) {
			for i := range all {
				all[i].site, inB[name][i].site = name, name
			}
		}
	}
	return append(a.reachOf(names, inA), b.reachOf(names, inB)...)
}

// reachOf returns the requests that meet the named blocks. A block of unknown reach has them all.
func (v version) reachOf(names []string, known map[string][]reach) (all []reach) {
	seen := map[string]bool{}
	var add func(b block)
	add = func(b block) {
		if b.sum == "" || seen[b.name] {
			return
		}
		seen[b.name] = true
		switch {
		case slices.Contains(namedBlocks, b.kind), b.kind == "backend" && servesFiles(v.conf, b.label):
			for _, user := range v.all {
				if bytes.Contains(user.text, []byte(b.label)) {
					add(user)
				}
			}
		case slices.Contains(passiveBlocks, b.kind):
		case known[b.name] != nil:
			all = append(all, known[b.name]...)
		default:
			all = append(all, reach{})
		}
	}
	for _, name := range names {
		add(v.byName[name])
	}
	return all
}

// reaches returns the requests of each frontend, site and top-level rule, by the name of its block.
func (v version) reaches() map[string][]reach {
	type start struct {
		kind, file string
		line       int
	}
	names, all := map[start]string{}, map[string][]reach{}
	for _, b := range v.all {
		names[start{b.kind, b.file, b.line}] = b.name
	}
	note := func(kind string, at config.Pos, r reach) {
		if v.files[0].Name == "" {
			at.File = ""
		}
		name := names[start{kind, at.File, at.Line}]
		all[name] = append(all[name], r)
	}
	for _, f := range v.conf.Frontends {
		note("frontend", f.Pos, reach{frontend: f.Name, whole: true})
		ports := f.Ports
		if f.TLS != nil {
			ports = slices.Concat(ports, f.TLS.Ports)
		}
		sites := map[*config.Site]bool{}
		for _, r := range f.Routes {
			sites[r.Site] = true
		}
		for _, p := range f.Passages {
			sites[p.Site] = true
		}
		delete(sites, nil)
		for s := range sites {
			note("site", s.Pos, reach{frontend: f.Name, hosts: s.Hosts, ports: ports})
		}
		for _, r := range f.Rules {
			if r.AllSites {
				note("rule", r.Pos, reach{frontend: f.Name, hosts: r.Hosts, ports: ports})
			}
		}
	}
	return all
}
