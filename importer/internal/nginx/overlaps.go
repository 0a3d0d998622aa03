package nginx

import (
	"net/netip"
	"slices"
)

// overlaps finds the networks of `allow` or `deny` lines that share addresses with another line's.
// Comparing each line with each would take minutes for a long list.
type overlaps struct {
	sorted  []written // by address
	byValue map[netip.Prefix][]written
	unknown []written // They are no networks, so they may overlap anything.
}

// written is a network of the verdict with that index.
type written struct {
	text           string
	network        netip.Prefix
	verdict, index int
}

func networkOf(text string) netip.Prefix {
	if address, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(address, address.BitLen())
	}
	network, _ := netip.ParsePrefix(text) // Its zero value is not valid.
	return network.Masked()
}

// overlapsOf indexes the networks of the verdicts that do not have the name.
func overlapsOf(all []verdict, name string) overlaps {
	o := overlaps{byValue: map[netip.Prefix][]written{}}
	index := 0
	for i, v := range all {
		for _, text := range v.networks {
			index++
			switch w := (written{text, networkOf(text), i, index}); {
			case v.name() == name:
			case !w.network.IsValid() || w.network.Addr().Is4In6():
				o.unknown = append(o.unknown, w)
			default:
				o.sorted, o.byValue[w.network] = append(o.sorted, w), append(o.byValue[w.network], w)
			}
		}
	}
	slices.SortFunc(o.sorted, func(a, b written) int { return a.network.Addr().Compare(b.network.Addr()) })
	return o
}

// before returns the networks of earlier verdicts that overlap those of all[i], in the file's order.
func (o overlaps) before(all []verdict, i int) (texts []string) {
	found := slices.Clone(o.unknown)
	networks := all[i].networks
	if networks == nil {
		networks = []string{"all"}
	}
	for _, text := range networks {
		network := networkOf(text)
		if !network.IsValid() || network.Addr().Is4In6() {
			found = append(found, o.sorted...)
			break
		}
		for bits := range network.Bits() {
			found = append(found, o.byValue[netip.PrefixFrom(network.Addr(), bits).Masked()]...)
		}
		at, _ := slices.BinarySearchFunc(o.sorted, network.Addr(), func(w written, a netip.Addr) int { return w.network.Addr().Compare(a) })
		for ; at < len(o.sorted) && network.Contains(o.sorted[at].network.Addr()); at++ {
			found = append(found, o.sorted[at])
		}
	}
	slices.SortFunc(found, func(a, b written) int { return a.index - b.index })
	for _, w := range slices.Compact(found) {
		if w.verdict < i {
			texts = append(texts, w.text)
		}
	}
	return texts
}
