package expand

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// frontend returns the long form of a frontend, followed by the backends and lists that it implies.
// The result is nil if the frontend has no short form.
func (x *Expansion) frontend(written *hclsyntax.Block) []*hclsyntax.Block {
	if hasServers(written) || slices.ContainsFunc(written.Body.Blocks, isRouteWithServers) {
		long := x.frontendWithServers(written)
		return append(long, x.listClients(long[0])...)
	}
	name := written.Labels[0]
	f := x.copyOf(written, "frontend "+config.Quote(name), name)
	lists := x.listClients(f)
	if lists == nil {
		return nil
	}
	return append([]*hclsyntax.Block{f}, lists...)
}

// listClients moves the networks in allow and deny of f into new lists, and returns those.
func (x *Expansion) listClients(f *hclsyntax.Block) (lists []*hclsyntax.Block) {
	for _, word := range []string{"allow", "deny"} {
		e := valueOf(f, word)
		if e == nil {
			continue
		}
		names, others := x.listsAndNetworks(e, word)
		var networks []syntax.Text
		for _, t := range others {
			// A list may be named like an address, and released versions read the value as its name.
			if x.listNames[t.Value] {
				names = append(names, t)
			} else {
				networks = append(networks, t)
			}
		}
		if networks != nil {
			lists = append(lists, x.implyList(f, word, names, networks))
		}
	}
	return lists
}

// implyList returns a new list of the networks. It sets the word of f to names and that list.
func (x *Expansion) implyList(f *hclsyntax.Block, word string, names, networks []syntax.Text) *hclsyntax.Block {
	at := valueOf(f, word).Range()
	list := x.block(f, x.Origins[f]+" "+word, "list", config.AsName(f.Labels[0]+"."+word))
	setWord(list, "cidrs", x.list(networks, at))
	setWord(f, word, x.list(append(names, syntax.Text{Value: list.Labels[0], Range: at}), at))
	return list
}
