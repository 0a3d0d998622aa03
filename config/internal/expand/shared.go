package expand

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// A block frontend "sites" without addresses and ports is partial: it has settings for all the
// frontends that sites imply. One with a name like "sites-8443" has them for that frontend alone.

func SharedHint(setting string) string {
	return fmt.Sprintf("write frontend %q { %s } beside the sites", sharedName, setting)
}

func isPartial(c *hclsyntax.Block) bool {
	return c.Type == "frontend" && len(c.Labels) == 1 && !HasWord(c, syntax.ListenerWords...) &&
		(c.Labels[0] == sharedName || strings.HasPrefix(c.Labels[0], sharedName+"-"))
}

// partialsOf returns the partial frontends of an implied one, the stronger one first.
func (x *Expansion) partialsOf(name string) (all []*hclsyntax.Block) {
	for _, name := range slices.Compact([]string{name, sharedName}) {
		if c := x.partial[name]; c != nil {
			all = append(all, c)
		}
	}
	return all
}

// frontendHas reports whether is holds for the frontend of that name, or for one that completes it.
func (x *Expansion) frontendHas(name string, is func(*hclsyntax.Block) bool) bool {
	f := x.Frontends[name]
	return f != nil && (is(f) || x.Origins[f] != "" && slices.ContainsFunc(x.partialsOf(name), is))
}

func having(word string) func(*hclsyntax.Block) bool {
	return func(c *hclsyntax.Block) bool { return HasWord(c, word) }
}

// completeFrontends gives the implied frontends the words of the partial ones, and returns those.
// If sites imply no frontend, they stay in the tree, and the parser reports what they lack.
func (x *Expansion) completeFrontends() (used []*hclsyntax.Block) {
	implied := slices.DeleteFunc(slices.Clone(x.implied), func(c *hclsyntax.Block) bool { return c.Type != "frontend" })
	if len(implied) == 0 {
		return nil
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(x.partial))) {
		c := x.partial[name]
		users := slices.DeleteFunc(slices.Clone(implied), func(f *hclsyntax.Block) bool { return name != sharedName && name != f.Labels[0] })
		if len(users) == 0 {
			var names []string
			for _, f := range implied {
				names = append(names, config.Quote(f.Labels[0]))
			}
			x.Errorf(c.DefRange(), "rename it; the sites have "+strings.Join(names, ", "), "no site has the frontend %q", name)
		}
		used = append(used, c)
		x.Replaced = append(x.Replaced, replacement{c.Range().Start.Byte, c.Range().End.Byte, nil})
		for _, f := range users {
			x.complete(f, c, users)
		}
	}
	for _, f := range implied {
		x.listProxies(f, "trusted")
		x.listProxies(f, "proxy_protocol")
		if !HasWord(f, "https") {
			continue
		}
		// No site's certificate is the default of all.
		if options := x.editable(f, "tls_options"); !HasWord(options, "strict_names") {
			x.setBool(options, "strict_names", true)
		}
	}
	return used
}

// complete copies the words of a partial frontend to f. A word that needs TLS skips f if f has none
// and another of its users has. So a word that fits none of them gets the parser's finding.
func (x *Expansion) complete(f, partial *hclsyntax.Block, users []*hclsyntax.Block) {
	from := x.copyOf(partial, "frontend "+config.Quote(partial.Labels[0]), partial.Labels[0])
	skips := func(needed string) bool { return !HasWord(f, needed) && slices.ContainsFunc(users, having(needed)) }
	unused := x.block(partial, "", "frontend")
	if skips("https") {
		moveWords(unused, from, syntax.TLSWords...)
		if HasWord(from, "timeouts") {
			takeValue(x.editable(from, "timeouts"), "handshake")
		}
	}
	if skips("redirect") {
		moveWords(unused, from, syntax.RedirectWords...)
	}
	if HasWord(from, "redirect") {
		takeValue(f, "redirect")
	}
	words := slices.Collect(maps.Keys(from.Body.Attributes))
	var rules, routes []*hclsyntax.Block // These add up, so that a stronger block opens nothing.
	for _, c := range from.Body.Blocks {
		switch c.Type {
		case "rule":
			rules = append(rules, c)
		case "route":
			routes = append(routes, c)
		default:
			words = append(words, c.Type)
		}
	}
	copyWords(f, from, words...)
	f.Body.Blocks = slices.Concat(rules, f.Body.Blocks, routes)
	x.Origins[f] = "frontend " + config.Quote(f.Labels[0])
}

// listProxies replaces the networks in a word of f by the name of a list that has them.
func (x *Expansion) listProxies(f *hclsyntax.Block, word string) {
	e := valueOf(f, word)
	if e == nil {
		return
	}
	lists, networks := x.listsAndNetworks(e, word)
	if networks == nil {
		return
	}
	x.implied = append(x.implied, x.implyList(f, word, lists, networks))
}
