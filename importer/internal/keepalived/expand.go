package keepalived

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// expander resolves includes and parameters, which keepalived permits in every block.
type expander struct {
	*reader
	parameters map[string][]string
	open       []string // files that are being included

	// Files that all include each other could be read in every order. So after one circle, no file
	// is read again.
	read     map[string]bool
	circular bool
}

var (
	definition = regexp.MustCompile(`^\$([A-Za-z_]\w*)=(.*)$`)
	parameter  = regexp.MustCompile(`\$\{\w+\}|\$\w+`)
)

func (x *expander) expand(nodes []node) (all []node) {
	for _, n := range nodes {
		if x.draft.Budget.Err() != nil {
			return nil
		}
		if m := definition.FindStringSubmatch(n.words[0]); m != nil {
			x.parameters[m[1]] = x.substitute(n, append([]string{m[2]}, n.words[1:]...))
			continue
		}
		n.words = x.substitute(n, n.words)
		switch word := strings.ToLower(n.words[0]); {
		case strings.HasPrefix(word, "@"), strings.HasPrefix(word, "~"):
			x.note(n, draft.Decide, "skein does not read lines that keepalived selects by host or repeats", "write a file for each host without @ and ~, and give all of them")
		case strings.HasPrefix(word, "include") && len(word) <= len("includer"):
			all = append(all, x.include(n)...)
		default:
			n.inner = x.expand(n.inner)
			all = append(all, n)
		}
	}
	return merged(all)
}

// cumulative are the blocks that keepalived adds up if they are repeated.
var cumulative = strings.Fields("global_defs notification_email unicast_peer virtual_ipaddress virtual_ipaddress_excluded virtual_routes")

func merged(nodes []node) (all []node) {
	first, added := map[string]int{}, map[int][]node{}
	for _, n := range nodes {
		if i, again := first[n.word(0)]; again && slices.Contains(cumulative, n.word(0)) {
			added[i] = append(added[i], n.inner...)
			continue
		}
		first[n.word(0)] = len(all)
		all = append(all, n)
	}
	for i, more := range added {
		all[i].inner = merged(slices.Concat(all[i].inner, more))
	}
	return all
}

// substitute replaces the parameters that are defined.
func (x *expander) substitute(n node, words []string) (all []string) {
	fits := func(value []string) bool { return x.draft.Budget.Expand(n.place(), len(strings.Join(value, " "))) }
	for _, w := range words {
		if value, ok := x.parameters[strings.Trim(w, "${}")]; ok && strings.HasPrefix(w, "$") && fits(value) {
			all = append(all, value...)
			continue
		}
		all = append(all, parameter.ReplaceAllStringFunc(w, func(use string) string {
			if value, ok := x.parameters[strings.Trim(use, "${}")]; ok && fits(value) {
				return strings.Join(value, " ")
			}
			return use
		}))
	}
	return all
}

func (x *expander) include(n node) (all []node) {
	pattern := n.word(1)
	if !filepath.IsAbs(pattern) {
		pattern = filepath.Join(filepath.Dir(n.file), pattern)
	}
	files := x.opts.Glob(pattern)
	if len(files) == 0 {
		x.note(n, draft.Decide, pattern+" is missing", "import on the host that has it")
	}
	for _, f := range files {
		if slices.Contains(x.open, f) || x.circular && x.read[f] {
			if !x.circular {
				x.note(n, draft.Changed, f+" includes itself, and is read once", "")
			}
			x.circular = true
			continue
		}
		switch text, err := x.opts.Read(f); {
		case err != nil:
			x.note(n, draft.Decide, err.Error(), "")
		case x.draft.Budget.Nest(n.place(), len(x.open)) && x.draft.Budget.Include(n.place(), len(text)):
			p := &parser{file: f, tokens: tokens(string(text)), budget: &x.draft.Budget}
			x.read[f] = true
			x.open = append(x.open, f)
			all = append(all, x.expand(p.nodes())...)
			x.open = x.open[:len(x.open)-1]
		}
	}
	return all
}

func (n node) place() draft.Place { return draft.Place{File: n.file, Line: n.no} }
