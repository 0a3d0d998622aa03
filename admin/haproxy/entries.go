package haproxy

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// entry is a line of a map or of an ACL, which has no value.
type entry struct{ key, value string }

// reference stands for HAProxy's address of an entry.
func (e entry) reference() string {
	h := fnv.New64a()
	h.Write([]byte(e.key))
	return fmt.Sprintf("0x%012x", h.Sum64()>>16)
}

// store is a map or a list of the cluster, with its entries as HAProxy's file has them.
type store interface {
	// entries returns all. With a key, it may leave out those with other keys.
	entries(ctx context.Context, key string) ([]entry, error)
	change(ctx context.Context, set, remove []entry) error

	// normal returns a key as entries has it.
	normal(key string) string
	// describe returns HAProxy's line for the entry that matches a sample.
	describe(all []entry, sample string) string
}

// patternFile has the stores that were made of one file. Changes go to all of them.
type patternFile struct {
	name   string
	stores []store
}

func entryCommands() (all []command) {
	for _, kind := range []string{"map", "acl"} {
		verb := func(name, usage string, least level) {
			all = append(all, command{name + " " + kind, usage, least, func(s *session, ctx context.Context, args []string) error {
				return s.onEntries(ctx, name, kind, args)
			}})
		}
		verb("show", "[file]", userLevel)
		verb("get", "<file> <sample>", userLevel)
		verb("add", "<file> [entry]", operatorLevel)
		verb("del", "<file> <key|#ref>", operatorLevel)
		verb("clear", "<file>", operatorLevel)
		if kind == "map" {
			verb("set", "<file> <key|#ref> <backend>", operatorLevel)
		}
	}
	return all
}

// patternFiles returns the maps or ACLs that the haproxy block names. The socket changes no others.
func (s *session) patternFiles(kind string) (all []patternFile) {
	add := func(name string, one store) {
		i := slices.IndexFunc(all, func(f patternFile) bool { return f.name == name })
		if i < 0 {
			i, all = len(all), append(all, patternFile{name: name})
		}
		all[i].stores = append(all[i].stores, one)
	}
	c := s.from.Served.Get()
	settings := settingsOf(c)
	if kind == "map" {
		for _, f := range settings.Maps {
			add(f.File, mapStore{s.cluster, f, settings.Backends, c.Map(f.Name)})
		}
		return all
	}
	for _, f := range settings.Lists {
		add(f.File, listStore{s.cluster, f.Name})
	}
	return all
}

func (s *session) onEntries(ctx context.Context, verb, kind string, args []string) error {
	files := s.patternFiles(kind)
	if len(args) == 0 {
		fmt.Fprintln(s.out, "# id (file) description")
		for id, f := range files {
			fmt.Fprintf(s.out, "%d (%s) pattern loaded from file '%[2]s'\n", id, f.name)
		}
		return nil
	}
	if s.cluster == nil {
		return noCluster
	}
	for id, f := range files {
		if args[0] == f.name || args[0] == fmt.Sprint("#", id) {
			return s.onFile(ctx, verb, f, args[1:])
		}
	}
	return refusal("Unknown " + strings.Replace(kind, "acl", "ACL", 1) + " identifier. Please use #<id> or <file>. " +
		"skein has only the maps to backends and the lists of addresses that its haproxy block names; change others with `skein apply`.")
}

func (s *session) onFile(ctx context.Context, verb string, f patternFile, args []string) error {
	first := f.stores[0]
	only := ""
	if (verb == "add" || verb == "del") && s.payload == nil && len(args) > 0 {
		only = args[0]
	}
	all, err := first.entries(ctx, only)
	if err != nil {
		return err
	}
	find := func(key string) int {
		if reference, is := strings.CutPrefix(key, "#"); is {
			return slices.IndexFunc(all, func(e entry) bool { return e.reference() == reference })
		}
		key = first.normal(key)
		return slices.IndexFunc(all, func(e entry) bool { return e.key == key })
	}
	var set, remove []entry
	switch verb {
	case "show":
		for _, e := range all {
			fmt.Fprintln(s.out, strings.TrimSpace(e.reference()+" "+e.key+" "+e.value))
		}
	case "get":
		fmt.Fprintln(s.out, first.describe(all, args[0]))
	case "clear":
		remove = all
	case "add":
		lines := s.payload
		if lines == nil {
			lines = []string{strings.Join(args, " ")}
		}
		known := make(map[string]bool, len(all))
		for _, e := range all {
			known[e.key] = true
		}
		for _, line := range lines {
			// In HAProxy the first entry of a key counts, so another one changes nothing.
			if words := append(strings.Fields(line), "", ""); !known[first.normal(words[0])] {
				known[first.normal(words[0])] = true
				set = append(set, entry{words[0], words[1]})
			}
		}
	case "set":
		i := find(args[0])
		if i < 0 {
			return refusal("entry not found.")
		}
		set = []entry{{all[i].key, args[1]}}
	case "del":
		i := find(args[0])
		if i < 0 {
			return refusal("Key not found.")
		}
		remove = all[i : i+1]
	}
	for _, one := range f.stores {
		if len(set)+len(remove) > 0 && err == nil {
			err = one.change(ctx, set, remove)
		}
	}
	return err
}

// listStore is an ACL of addresses.
type listStore struct {
	cluster *client.Client
	name    string
}

// networks returns the entry for key, or all entries if key is no network.
func (l listStore) networks(ctx context.Context, key string) (_ []document.ListNetwork, err error) {
	var all *document.AddressLists
	if p := prefixOf(key); p.IsValid() {
		all, err = l.cluster.ListsOf(ctx, p)
	} else {
		all, err = l.cluster.Lists(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, list := range all.Lists {
		if list.Name == l.name {
			return list.Networks, nil
		}
	}
	return nil, fmt.Errorf("there is no list %q", l.name)
}

func (l listStore) entries(ctx context.Context, key string) (all []entry, err error) {
	networks, err := l.networks(ctx, key)
	for _, n := range networks {
		if n.In {
			all = append(all, entry{key: l.normal(n.Network)})
		}
	}
	return all, err
}

// change stores only what differs from the configuration, so that bans which come and go leave
// nothing.
func (l listStore) change(ctx context.Context, set, remove []entry) error {
	only := ""
	if changed := slices.Concat(set, remove); len(changed) == 1 {
		only = changed[0].key
	}
	networks, err := l.networks(ctx, only)
	if err != nil {
		return err
	}
	written := map[string]bool{}
	for _, n := range networks {
		written[l.normal(n.Network)] = n.File
	}
	req := document.ListRequest{Brief: true}
	for _, e := range set {
		req.Add = append(req.Add, e.key)
	}
	for _, e := range remove {
		if written[e.key] {
			req.Remove = append(req.Remove, e.key)
		} else {
			req.Clear = append(req.Clear, e.key)
		}
	}
	_, err = l.cluster.SetList(ctx, l.name, req)
	return err
}

func prefixOf(key string) netip.Prefix {
	if a, err := netip.ParseAddr(key); err == nil {
		return netip.PrefixFrom(a, a.BitLen())
	}
	p, _ := netip.ParsePrefix(key) // An invalid one contains nothing.
	return p.Masked()
}

func (listStore) normal(key string) string {
	p := prefixOf(key)
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

func (listStore) describe(all []entry, sample string) string {
	for _, e := range slices.Backward(all) {
		if prefixOf(e.key).Contains(prefixOf(sample).Addr()) {
			return fmt.Sprintf("type=ip, case=sensitive, match=yes, idx=tree, pattern=%q", e.key)
		}
	}
	return "type=ip, case=sensitive, match=no"
}

// mapStore is a map to backends.
type mapStore struct {
	cluster *client.Client
	config.HAProxyFile
	backends map[string]string // HAProxy's names, by skein's
	conf     *config.Map
}

func (m mapStore) entries(ctx context.Context, _ string) (all []entry, err error) {
	doc, err := m.cluster.Map(ctx, m.Name)
	if err != nil {
		return nil, err
	}
	implied := map[string]bool{}
	for _, k := range doc.Keys {
		if m.Match == "dom" && k.Backend != "" {
			implied["*."+k.Key] = true
		}
	}
	for _, k := range doc.Keys {
		if k.Backend != "" && !implied[k.Key] {
			all = append(all, entry{m.shown(k.Key), cmp.Or(m.backends[k.Backend], k.Backend)})
		}
	}
	return all, nil
}

// shown returns a key of skein as HAProxy's file has it.
func (m mapStore) shown(key string) string {
	if m.Match == "beg" || m.Match == "end" {
		return strings.Trim(key, "*")
	}
	return key
}

// keys returns those by which skein finds what HAProxy finds by one.
func (m mapStore) keys(key string) []string {
	return map[string][]string{"str": {key}, "dom": {key, "*." + key}, "end": {"*" + key}, "beg": {key + "*"}}[m.Match]
}

func (m mapStore) change(ctx context.Context, set, remove []entry) error {
	doc, err := m.cluster.Map(ctx, m.Name)
	if err != nil {
		return err
	}
	req := document.MapRequest{Set: map[string]string{}}
	for _, e := range set {
		backend := m.ownName(e.value)
		if backend == "" {
			return refusal("'add map' expects three parameters (map identifier, key and value) or one parameter (map identifier) and a payload")
		}
		if slices.Contains(m.Except, backend) {
			return refusal("Backend " + e.value + " has rules that an entry of this map would bypass. Write a route, and use `skein apply`.")
		}
		for _, key := range m.keys(e.key) {
			req.Set[key] = backend
		}
	}
	gone := map[string]bool{}
	for _, e := range remove {
		for _, key := range append(m.keys(e.key), e.key) { // `skein map` may have set it in that form.
			gone[key] = true
		}
	}
	for _, k := range doc.Keys {
		if gone[k.Key] && k.File != "" {
			req.Remove = append(req.Remove, k.Key)
		} else if gone[k.Key] {
			req.Clear = append(req.Clear, k.Key)
		}
	}
	if len(req.Set)+len(req.Remove)+len(req.Clear) == 0 {
		return nil
	}
	_, err = m.cluster.SetMap(ctx, m.Name, req)
	return err
}

// ownName returns skein's name of a backend. The import has changed only names that are not valid.
func (m mapStore) ownName(name string) string {
	for _, own := range slices.Sorted(maps.Keys(m.backends)) {
		if m.backends[own] == name && !config.GoodName(name) {
			return own
		}
	}
	return name
}

func (m mapStore) normal(key string) string {
	for _, form := range []string{m.keys(key)[0], key} {
		if stored, wrong, _ := m.conf.KeyOf(form); wrong == "" {
			return m.shown(stored)
		}
	}
	return key
}

func (m mapStore) describe(all []entry, sample string) string {
	var best entry
	sample = m.normal(sample)
	for _, e := range all {
		matches := sample == e.key || m.Match == "beg" && strings.HasPrefix(sample, e.key) ||
			m.Match == "end" && strings.HasSuffix(sample, e.key) || m.Match == "dom" && strings.HasSuffix(sample, "."+e.key)
		if matches && len(e.key) > len(best.key) {
			best = e
		}
	}
	if best.key == "" {
		return "type=" + m.Match + ", case=sensitive, found=no"
	}
	return fmt.Sprintf(`type=%s, case=sensitive, found=yes, idx=tree, key=%q, value=%q, type="str"`, m.Match, best.key, best.value)
}
