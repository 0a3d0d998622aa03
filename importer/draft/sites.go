package draft

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Site is a virtual host of a frontend, as a file of the original has it.
type Site struct {
	Name         string   // Its own file gets this name.
	Above        []string // The frontend has these comments too.
	Hosts        []string
	Certificates []string
	Default      bool // It gets the requests for all other hosts.
}

// mainFile has all that belongs to no single site.
const mainFile = "edge.hcl"

// otherHosts is the host of the site that gets what no other site has.
const otherHosts = "*"

// WriteSites returns what Write has written with a site for each virtual host, and with repeated
// settings stated once. In a directory each site has a file, and the first file has the rest.
// same first gets the long form, and then reports for each shorter one whether it means the same.
func (d *Draft) WriteSites(directory bool, same func([]File) bool) []File {
	all := d.written
	for _, b := range all {
		listServers(b)
	}
	s := &splitter{hoister: newHoister(all), notes: &d.Notes, logs: d.Logs, directory: directory, blocks: map[string][]*Block{}, names: map[string]bool{}}
	frontends := except(all, func(b *Block) bool { return b.Kind != "frontend" || !b.http || b.closed })
	// A site with TLS gets the plain name, because the other one is mostly its redirect.
	slices.SortStableFunc(frontends, func(a, b *Block) int { return min(len(b.certificates), 1) - min(len(a.certificates), 1) })
	repeating := except(frontends, func(f *Block) bool { return f.sites != nil || !repeatsRoutes(f, frontends) })
	for _, f := range frontends {
		s.arrange(f, slices.Contains(repeating, f))
	}
	all = s.moveBackends(all)
	if !directory {
		for _, name := range s.files {
			all = append(all, s.blocks[name]...)
		}
		s.files = nil
	}
	var files []File
	var body strings.Builder
	for _, name := range s.files {
		blocks := s.blocks[name]
		if defaults := d.Defaults.block(); defaults != nil && slices.ContainsFunc(blocks, isBackend) {
			blocks = append([]*Block{defaults}, blocks...) // Defaults end with their file.
		}
		files = append(files, File{Name: path.Join("sites", name+".hcl"), Text: textOf(withDefaults(blocks))})
		body.WriteString(files[len(files)-1].Text)
	}
	with := func(main string) []File { return append([]File{{Name: mainFile, Text: main}}, files...) }
	all = shorten(withDefaults(all), func(main string) bool { return same(with(main)) })
	return with(d.framed(textOf(all), body.String()))
}

func isBackend(b *Block) bool { return b.Kind == "backend" }

// splitter collects the files of the sites.
type splitter struct {
	hoister
	notes     *Notes
	logs      []*Block // of the draft
	directory bool
	files     []string
	blocks    map[string][]*Block // by file
	names     map[string]bool     // of site blocks
}

// arrange gives the virtual hosts of an HTTP frontend their sites. If it repeats the routes of
// another frontend, both share a site.
func (s *splitter) arrange(f *Block, repeats bool) {
	routes := routeBlocks(f.Items)
	stay := len(except(routes, func(r *Block) bool { return r.Name != refuseTrace }))
	onlyRedirects := len(routes) == stay+1 && routes[stay].Has("redirect") && !f.Has("backend")
	switch {
	case f.sites == nil:
		f.sites, stay = sitesByRoutes(routes)
		if f.sites == nil && repeats {
			f.sites = []Site{{Name: Name(f.Original), Default: true}}
		}
	case !s.directory && ownLogs(f) == nil && (onlyRedirects || len(f.sites) == 1 && f.sites[0].host() == ""):
		f.sites = nil
	}
	if f.sites != nil {
		s.split(f, routes[:stay])
	} else if routes != nil {
		s.simplify(f, f)
	}
}

// simplify shortens b, which is the frontend f or one of its sites.
func (s *splitter) simplify(b, f *Block) {
	logs := s.logItems(b)
	writeAddressRules(b, f)
	s.hoist(b, f)
	writeAddressRules(b, f) // More refusals are plain without what all routes had.
	for _, r := range routeBlocks(b.Items) {
		dropImplied(r)
	}
	b.Items = slices.Insert(b.Items, max(0, slices.IndexFunc(b.Items, func(i Item) bool { return i.key() == "route" })), logs...)
	endWithBackend(b)
}

// sitesByRoutes finds the virtual hosts of an original that has no blocks for them: a route sends
// all their requests to a backend. The first routes stay in the frontend, so none is repeated.
func sitesByRoutes(routes []*Block) (sites []Site, stay int) {
	isHost := func(r *Block) bool {
		return r.hosts != nil && r.Has("backend") && !slices.ContainsFunc(r.Items, isCondition)
	}
	for i, r := range slices.Backward(routes) {
		if sites != nil && r.hosts == nil {
			stay = i + 1
			break
		}
		if isHost(r) {
			sites = append(sites, Site{Name: Name(r.hosts[0]), Hosts: r.hosts})
		}
	}
	if sites == nil || slices.ContainsFunc(routes[:stay], isHost) {
		return nil, 0
	}
	slices.Reverse(sites)
	return append(sites, Site{Name: "default", Default: true}), stay
}

// host returns the first of its hosts that is a name, or "".
func (s Site) host() string {
	for _, h := range s.Hosts {
		if h = strings.TrimPrefix(h, "*."); h == Name(h) && h != "localhost" {
			return h
		}
	}
	return ""
}

// split moves the routes and the backend of a frontend into sites. Each site gets, in their order,
// all routes that can match its hosts, so every request meets the same routes as before.
func (s *splitter) split(f *Block, stay []*Block) {
	var routes []Item
	rules := slices.DeleteFunc(slices.Clone(f.Items), func(i Item) bool { return !isFileRule(i) })
	named := map[string]bool{} // The routes tell these hosts apart.
	f.Items = slices.DeleteFunc(f.Items, func(i Item) bool {
		moves := i.Word == "backend" || i.key() == "route" && !slices.Contains(stay, i.Block)
		if moves {
			routes = append(routes, i)
		}
		if moves && i.Block != nil {
			for _, h := range i.Block.hosts {
				named[h] = true
			}
		}
		return moves || isFileRule(i)
	})
	owned := map[string]bool{}
	var sites []Site
	for _, site := range f.sites {
		own := site
		own.Hosts = nil
		for _, h := range site.Hosts {
			if named[h] && !owned[h] {
				owned[h], own.Hosts = true, append(own.Hosts, h)
			}
		}
		if own.Hosts != nil {
			sites = append(sites, own)
		}
	}
	rest := f.sites[max(0, slices.IndexFunc(f.sites, func(site Site) bool { return site.Default }))]
	owned[otherHosts] = true
	add := func(site Site, hosts []string) {
		if own := routesFor(hosts, routes, owned); own != nil {
			s.add(f, site, hosts, concat(fileRulesFor(hosts, rules, owned), own))
		}
	}
	for _, site := range sites {
		add(site, site.Hosts)
	}
	add(rest, []string{otherHosts})
}

func coversHost(outer, inner string) bool {
	suffix, wild := strings.CutPrefix(outer, "*")
	return outer == inner || wild && strings.HasSuffix(inner, suffix)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return coversHost(x, y) || coversHost(y, x) })
	})
}

// ownerOf returns the narrowest of the owned hosts that covers host.
func ownerOf(host string, owned map[string]bool) string {
	for rest, more := strings.TrimPrefix(host, "*."), true; more && !owned[host]; {
		_, rest, more = strings.Cut(rest, ".")
		host = "*." + rest
	}
	if !owned[host] {
		return otherHosts
	}
	return host
}

// routesFor returns the routes that can match the hosts of a site, up to one that takes all.
func routesFor(hosts []string, routes []Item, owned map[string]bool) (own []Item) {
	for _, i := range routes {
		if i.Block == nil {
			return append(own, i)
		}
		if i.Block.hosts != nil && !overlap(i.Block.hosts, hosts) {
			continue
		}
		r, covered := *i.Block, hosts
		if r.hosts != nil {
			covered = slices.DeleteFunc(slices.Clone(hosts), func(h string) bool {
				return !slices.ContainsFunc(r.hosts, func(o string) bool { return coversHost(o, h) })
			})
		}
		everywhere := len(covered) == len(hosts)
		r.Items = slices.DeleteFunc(slices.Clone(r.Items), func(i Item) bool { return i.Word == "host" })
		if !everywhere {
			for _, h := range r.hosts {
				if owner := ownerOf(h, owned); owner != h && slices.Contains(hosts, owner) {
					covered = append(covered, h)
				}
			}
			if len(covered) == 0 {
				continue
			}
			r.Items = slices.Insert(r.Items, 0, Item{Word: "host", Value: hostList(covered)})
		}
		own = append(own, Item{Block: &r})
		if everywhere && !slices.ContainsFunc(r.Items, isCondition) {
			break
		}
	}
	return own
}

func isCondition(i Item) bool {
	return slices.Contains([]string{"path", "method", "when", "internal"}, i.Word) || i.Word == "backend" && strings.HasPrefix(i.Value, "map(")
}

// add writes a site of a frontend. One that is the same for another frontend gets both.
func (s *splitter) add(f *Block, site Site, hosts []string, routes []Item) {
	if site.Hosts == nil && !s.directory && routes[0].Word == "backend" {
		f.Items = append(f.Items, routes...)
		return
	}
	b := &Block{Kind: "site", Items: concat([]Item{{Word: "host", Value: hostList(hosts)}}, routes)}
	s.simplify(b, f)
	names := map[string]bool{}
	for _, i := range b.Items {
		if r := i.Block; r != nil && r.route != nil {
			r.Name = Unique(cutName(cmp.Or(r.route.base, r.Name), mostRouteName), names)
		}
	}
	if s.blocks[site.Name] == nil {
		s.files = append(s.files, site.Name)
	}
	text := b.Text()
	if i := slices.IndexFunc(s.blocks[site.Name], func(o *Block) bool { return o.same == text }); i >= 0 {
		b = s.blocks[site.Name][i]
	} else {
		name := cmp.Or(site.host(), site.Name)
		if s.names[name] {
			name += "-" + f.Name
		}
		b.same, b.Name = text, Unique(cutName(name, mostSiteName), s.names)
		b.Items = slices.Insert(b.Items, 0, Item{Word: "frontend"})
		s.blocks[site.Name] = append(s.blocks[site.Name], b)
	}
	b.frontends = append(b.frontends, f.Name)
	b.Items[0].Value = OneOrList(b.frontends)
	moveComments(f, b, site.Above)
	moveCertificates(f, b, site.Certificates)
}

// The names of a site and of its route make one name, with room for their numbers.
const mostSiteName, mostRouteName = 32, 22

func cutName(name string, most int) string {
	if len(name) <= most {
		return name
	}
	if end := strings.LastIndexAny(name[:most+1], "-."); end > most/2 {
		return name[:end]
	}
	return name[:most]
}

// moveComments takes the comments of a site from those of its frontend.
func moveComments(f, site *Block, lines []string) {
	for i := 0; lines != nil && i+len(lines) <= len(f.Above); i++ {
		if slices.Equal(f.Above[i:i+len(lines)], lines) {
			f.Above = concat(f.Above[:i], f.Above[i+len(lines):])
			if !slices.Equal(site.Above, lines) {
				site.Above = concat(site.Above, lines)
			}
			return
		}
	}
}

// moveCertificates gives a site its certificates. The frontend keeps its first, which clients get
// that ask for no name.
func moveCertificates(f, site *Block, names []string) {
	at := slices.IndexFunc(f.Items, func(i Item) bool { return i.Word == "certificates" })
	if at < 0 || len(names) == 0 || len(f.sites) == 1 || site.certificates != nil && !slices.Equal(site.certificates, names) {
		return
	}
	if site.certificates == nil {
		site.certificates = names
		site.Items = slices.Insert(site.Items, 2, Item{Word: "certificates", Value: OneOrList(names)})
	}
	if len(f.certificates) > 0 {
		others := slices.DeleteFunc(slices.Clone(f.certificates[1:]), func(name string) bool { return slices.Contains(names, name) })
		f.certificates = append(f.certificates[:1:1], others...)
		f.Items[at].Value = OneOrList(f.certificates)
	}
}

var quoted = regexp.MustCompile(`"[\w.-]+"`)

// moveBackends moves each backend that only one file of a site names into that file. It returns
// the blocks that stay.
func (s *splitter) moveBackends(all []*Block) []*Block {
	users := map[string]string{} // the file by quoted name; "": the main file, or several
	note := func(file string, b *Block) {
		items := slices.DeleteFunc(slices.Clone(b.Items), func(i Item) bool { return i.Word == "certificates" || i.Word == "frontend" })
		for _, name := range quoted.FindAllString((&Block{Items: items}).Text(), -1) {
			if other, known := users[name]; known && other != file {
				users[name] = ""
			} else {
				users[name] = file
			}
		}
	}
	for _, b := range all {
		note("", b)
	}
	for _, file := range s.files {
		for _, b := range s.blocks[file] {
			note(file, b)
		}
	}
	return slices.DeleteFunc(all, func(b *Block) bool {
		file := users[Quote(b.Name)]
		if isBackend(b) && file != "" {
			s.blocks[file] = append(s.blocks[file], b)
		}
		return isBackend(b) && file != ""
	})
}
