package haproxy

import (
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// tools is what the adapter for HAProxy's tools needs to know of the files.
type tools struct {
	sockets   []*draft.Block
	backends  []draft.Part
	services  map[string]string // the names of those, by their blocks
	logins    map[string]string // userlists of `stats auth`, by their texts
	lists     []fileList
	templates []line
	prefix    []string // `unix-bind`
}

// fileList is a file of addresses that has become a list, so that `add acl` can change it.
type fileList struct {
	name, file string
	networks   []string
}

// statsSocket converts a `stats socket`.
func (r *reader) statsSocket(l line) {
	address, unset := r.lex.expand(l.word(2))
	r.unset(l, unset)
	at, local := socket(address)
	if !local {
		found := (&site{section: &section{}, r: r}).addresses(l, address, unset)
		if len(found) == 0 {
			return
		}
		at = net.JoinHostPort(found[0].address, strconv.Itoa(found[0].port))
	}
	hasFile := local && !strings.HasPrefix(at, "unix:@")
	said := map[string]string{}
	for words := slices.Concat(r.tools.prefix, l.from(3)); len(words) > 0; words = words[min(2, len(words)):] {
		switch word, value := words[0], valueOf(words, words[0]); word {
		case "level", "mode", "user", "group":
			said[word] = value
		case "uid", "gid":
			said[map[string]string{"uid": "user", "gid": "group"}[word]] = value
		case "expose-fd", "process", "thread", "name", "maxconn", "backlog": // They concern HAProxy's own processes.
		default:
			r.note(l, draft.Decide, "a socket cannot have `"+word+"`, so it is left out", "write a `socket` in the `haproxy` block")
			return
		}
	}
	b := &draft.Block{Place: place(l), Kind: "socket", Name: at}
	b.Above, b.Remark = l.comments()
	for _, word := range []string{"level", "mode", "user", "group"} {
		if said[word] != "" && (hasFile || word == "level") {
			b.Set(word, draft.Quote(said[word]))
		}
	}
	if hiddenByService().MatchString(at) {
		r.note(l, draft.Changed, "skein's service cannot share this directory with other programs", "use a path below /run")
	}
	r.note(l, draft.Changed, "its changes apply to all nodes and outlast a restart; commands beyond statistics, servers, maps and ACLs get an error", "")
	if said["level"] == "admin" {
		r.caveat(l, noResponse)
	}
	r.tools.sockets = append(r.tools.sockets, b)
}

var hiddenByService = draft.Pattern(`^unix:/(tmp|var/tmp|etc|usr|home|root)/`)

// changeable returns a condition on the list for a file of addresses. c is that on its entries.
func (r *reader) changeable(l line, file string, c draft.Cond) draft.Cond {
	i := slices.IndexFunc(r.tools.lists, func(l fileList) bool { return l.file == file })
	if i < 0 {
		networks, _, _ := c.Networks()
		name := draft.Unique(draft.Name(strings.TrimSuffix(path.Base(file), path.Ext(file))+"-file"), r.lists)
		b := &draft.Block{Place: place(l), Kind: "list", Name: name}
		if networks != nil {
			b.Set("cidrs", draft.Heredoc(strings.Join(networks, "\n")))
		}
		r.draft.Parts = append(r.draft.Parts, b)
		i, r.tools.lists = len(r.tools.lists), append(r.tools.lists, fileList{name, file, networks})
	}
	return draft.In(draft.ListPrefix + r.tools.lists[i].name)
}

// spelledOut returns networks with the entries of lists in the place of their names.
func (r *reader) spelledOut(l line, networks []string) []string {
	own, lists := draft.SplitLists(networks)
	for _, f := range r.tools.lists {
		if slices.Contains(lists, f.name) {
			own = append(own, f.networks...)
			r.note(l, draft.Changed, "changes of "+f.file+" through the socket do not apply to this rule", "")
		}
	}
	return own
}

// adapter adds the blocks for HAProxy's tools, if the files have something for them.
func (r *reader) adapter() {
	if r.tools.sockets == nil && r.tools.backends == nil {
		return
	}
	for _, l := range r.tools.templates {
		r.note(l, draft.Changed, "in the statistics and at the socket, these servers are named by their addresses, and not by numbers",
			"change scripts that name them; Ansible ignores an unknown server unless it has `fail_on_not_found`")
	}
	b := &draft.Block{Kind: "haproxy"}
	for _, s := range r.tools.sockets {
		b.Add(s)
	}
	for _, f := range r.tools.lists {
		b.Add(&draft.Block{Kind: "list", Name: f.name, Items: []draft.Item{{Word: "file", Value: draft.Quote(f.file)}}})
	}
	r.draft.Parts = append(r.draft.Parts, r.tools.backends...)
	r.draft.Adapter = b
}
