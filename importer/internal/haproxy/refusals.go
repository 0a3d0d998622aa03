package haproxy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// refusal is a rule that refuses connections from some networks, or from all others.
type refusal struct {
	line
	networks []string
	inside   bool
	silent   bool
}

// addressList is the `allow` or `deny` list of a frontend, which all its refusals share.
type addressList struct {
	block    *draft.Block
	networks []string
}

var everybody = []string{"0.0.0.0/0", "::/0"}

// refusals makes lists of the addresses that may not connect, or of those that alone may.
func (t *site) refusals(f *draft.Frontend) {
	for _, re := range t.refused {
		t.r.refuse(f, re)
	}
	if slices.ContainsFunc(t.refused, func(re refusal) bool { return re.silent }) && !hasWord(f, "drop") {
		f.Rest.Set("drop", `"silent"`)
		if i := slices.IndexFunc(t.refused, func(re refusal) bool { return !re.silent }); i >= 0 {
			t.r.note(t.refused[i].line, draft.Changed, "no refused client gets a response, because `drop` applies to all of them", "without `drop`, their connections are reset")
		}
	}
}

func hasWord(f *draft.Frontend, word string) bool {
	return slices.ContainsFunc(f.Rest.Items, func(i draft.Item) bool { return i.Word == word })
}

// refuse adds a refusal to the lists of f. A client has to pass all refusals.
func (r *reader) refuse(f *draft.Frontend, re refusal) {
	word := "deny"
	if !re.inside {
		word = "allow"
	}
	name := f.Name + "-" + word
	list := r.addressLists[name]
	switch {
	case list == nil:
		list = &addressList{block: &draft.Block{Place: place(re.line), Kind: "list", Name: name}, networks: slices.Clone(re.networks)}
		r.addressLists[name] = list
		r.draft.Parts = append(r.draft.Parts, list.block)
		r.nameList(f, word, name)
	case re.inside:
		list.networks = append(list.networks, re.networks...)
	default:
		both := shared(r.spelledOut(re.line, list.networks), r.spelledOut(re.line, re.networks))
		if len(both) == 0 {
			r.refuse(f, refusal{line: re.line, networks: everybody, inside: true})
			return
		}
		list.networks = both
	}
	list.block.Above = append(list.block.Above, re.above...)
}

// fillAddressLists writes the networks into the blocks, once all refusals are known.
func (r *reader) fillAddressLists() {
	for _, list := range r.addressLists {
		list.block.SetNetworks(list.networks)
	}
}

// nameList has f use a list. If f has one of that kind from the section that it is a part of, the new one takes its place and its networks.
func (r *reader) nameList(f *draft.Frontend, word, name string) {
	i := slices.IndexFunc(f.Rest.Items, func(i draft.Item) bool { return i.Word == word })
	if i < 0 {
		f.Rest.Set(word, draft.Quote(name))
		return
	}
	old := r.addressLists[strings.Trim(f.Rest.Items[i].Value, `"`)]
	f.Rest.Items[i].Value = draft.Quote(name)
	r.refuse(f, refusal{networks: old.networks, inside: word == "deny"})
}

// shared are the networks that lie within one of a and one of b.
func shared(a, b []string) (both []string) {
	for _, pair := range [2][2][]string{{a, b}, {b, a}} {
		around := map[netip.Prefix]bool{}
		for _, n := range pair[1] {
			around[network(n)] = true
		}
		for _, n := range pair[0] {
			p := network(n)
			for bits := p.Bits(); bits >= 0; bits-- {
				if around[netip.PrefixFrom(p.Addr(), bits).Masked()] {
					both = append(both, n)
					break
				}
			}
		}
	}
	slices.Sort(both)
	return slices.Compact(both)
}

// network reads an address or a prefix. What is neither lies within nothing.
func network(s string) netip.Prefix {
	if a, err := netip.ParseAddr(s); err == nil {
		return netip.PrefixFrom(a, a.BitLen())
	}
	p, _ := netip.ParsePrefix(s)
	return p.Masked()
}

// refusedInBackend gives the refusals of a backend to the frontends that lead there: skein refuses connections before it chooses a backend.
func (t *site) refusedInBackend() {
	if len(t.refused) == 0 {
		return
	}
	for _, p := range t.r.draft.Parts {
		f, is := p.(*draft.Frontend)
		if !is || !f.Leads(t.r.names[t.name]) {
			continue
		}
		t.refusals(f)
		for _, re := range t.refused {
			if len(f.Rules) > 0 {
				t.r.note(re.line, draft.Decide, "skein refuses connections before it chooses a backend; until you decide, this rule applies to all backends of frontend "+f.Name,
					"use a separate port or address for this backend")
			}
		}
	}
}
