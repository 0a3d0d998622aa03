package draft

import (
	"slices"
	"strings"
)

// ListPrefix marks the name of a list among networks. It stands for all that the list has.
const ListPrefix = "list:"

// SplitLists separates networks from the names of lists among them.
func SplitLists(all []string) (networks, lists []string) {
	for _, n := range all {
		if name, is := strings.CutPrefix(n, ListPrefix); is {
			lists = append(lists, name)
		} else {
			networks = append(networks, n)
		}
	}
	return networks, lists
}

// inNetworks writes a comparison of an address.
func (t test) inNetworks() string {
	networks, lists := SplitLists(t.values)
	var all []string
	if networks != nil {
		all = []string{"in_cidr(" + t.left + ", " + List(networks) + ")"}
	}
	for _, name := range lists {
		all = append(all, "in_list("+t.left+", "+Quote(name)+")")
	}
	if len(all) == 1 {
		return all[0]
	}
	return "(" + strings.Join(all, " || ") + ")"
}

// SetNetworks sets all that a list has.
func (b *Block) SetNetworks(all []string) {
	networks, lists := SplitLists(all)
	b.Items, b.lists = nil, lists
	if networks != nil || lists == nil {
		b.Set("cidrs", List(networks))
	}
}

// nameIncludedLists makes frontends name the lists within their lists, which cannot nest.
func nameIncludedLists(all []*Block) []*Block {
	names := map[string][]string{}
	all = slices.DeleteFunc(all, func(b *Block) bool {
		if b.lists == nil {
			return false
		}
		if b.Items != nil {
			b.lists = append(b.lists, b.Name)
		}
		names[Quote(b.Name)] = slices.Compact(slices.Sorted(slices.Values(b.lists)))
		return b.Items == nil
	})
	for _, b := range all {
		for n, i := range b.Items {
			if (i.Word == "allow" || i.Word == "deny" || i.Word == "trusted") && names[i.Value] != nil {
				b.Items[n].Value = OneOrList(names[i.Value])
			}
		}
	}
	return all
}
