package replay

import (
	"cmp"
	"hash/crc32"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/config"
)

// addressSet is a list, or the networks in a condition. The longest prefix of an address decides
// whether it is in the set.
type addressSet struct {
	list     string // It is empty for the networks of a condition.
	networks map[netip.Prefix]bool
	lengths  []int // The networks have these, the longest first.
}

func newAddressSet(list string, written []netip.Prefix, set []config.ListEntry) *addressSet {
	s := &addressSet{list: list, networks: make(map[netip.Prefix]bool, len(written))}
	for _, p := range written {
		s.networks[p] = true
	}
	for _, e := range set {
		s.networks[e.Prefix] = e.In
	}
	for p := range s.networks {
		if !slices.Contains(s.lengths, p.Bits()) {
			s.lengths = append(s.lengths, p.Bits())
		}
	}
	slices.SortFunc(s.lengths, func(a, b int) int { return b - a })
	return s
}

// networkOf returns the narrowest network by which a is in one of the sets, or an invalid one.
func networkOf(a netip.Addr, sets ...*addressSet) (found netip.Prefix) {
	for _, s := range sets {
		for _, bits := range s.lengths {
			p := netip.PrefixFrom(a, bits).Masked()
			if in, known := s.networks[p]; known {
				if in && bits > found.Bits() {
					found = p
				}
				break
			}
		}
	}
	return found
}

// isNarrow reports whether a network can belong to one organization. A wider one in an access rule
// is as likely a typing error.
func isNarrow(p netip.Prefix) bool {
	if p.Addr().IsPrivate() || p.Addr().IsLoopback() || sharedSpace.Contains(p.Addr()) {
		return p.Bits() >= 8
	}
	return p.Addr().Is4() && p.Bits() >= 16 || p.Bits() >= 32
}

// widestProxy is the shortest prefix of trusted proxies. CDNs have wider networks than offices.
const widestProxy = 8

// sharedSpace (RFC 6598) is what overlay networks such as Tailscale use.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// isOneClient reports whether a network is that of a single client.
func isOneClient(p netip.Prefix) bool { return p.IsSingleIP() || p.Bits() >= 64 }

// listSets returns the lists with these names, with their runtime changes.
func (s *side) listSets(names ...string) (all []*addressSet) {
	for _, name := range names {
		if s.lists[name] == nil {
			s.lists[name] = newAddressSet(name, s.config.List(name).CIDRs, s.runtime.Lists[name])
		}
		all = append(all, s.lists[name])
	}
	return all
}

// banOf returns the network by which a command has banned the client of o or its proxy, or an
// invalid one.
func (s *side) banOf(o *outcome) netip.Prefix {
	return cmp.Or(networkOf(o.client, s.bans), networkOf(o.entry.Peer, s.bans))
}

// setOf returns the addresses for which a comparison of the client holds.
func (s *side) setOf(c *config.Cond) *addressSet {
	if c.Op == config.InList {
		return s.listSets(c.Value)[0]
	}
	if s.sets[c] == nil {
		networks := slices.Clone(c.CIDRs)
		for _, text := range constantsOf(c) {
			if a, err := netip.ParseAddr(text); err == nil {
				networks = append(networks, netip.PrefixFrom(a, a.BitLen()))
			}
		}
		s.sets[c] = newAddressSet("", networks, nil)
	}
	return s.sets[c]
}

// addressRule has the clients that a route or a frontend lets in, and those that it keeps out.
type addressRule struct{ allow, deny []*addressSet }

func (s *side) ruleOfFrontend(name string) addressRule {
	f := s.fronts[name]
	return addressRule{s.listSets(f.Allow...), s.listSets(f.Deny...)}
}

func (s *side) ruleOfRoutes(routes ...*config.Route) (rule addressRule) {
	for _, r := range routes {
		for c, admits := range comparisons(r) {
			switch {
			case c.Left.Field != config.FieldClient:
			case admits:
				rule.allow = append(rule.allow, s.setOf(c))
			default:
				rule.deny = append(rule.deny, s.setOf(c))
			}
		}
	}
	return rule
}

// standIns returns the networks that derived requests take to be in the source of a list. They are
// from ranges that no client has (RFC 1112, RFC 6666).
func standIns(source *config.Source) []netip.Prefix {
	sum := crc32.ChecksumIEEE([]byte(source.Address))
	a, b := byte(sum), byte(sum>>8)
	return []netip.Prefix{
		netip.PrefixFrom(netip.AddrFrom4([4]byte{240, a, b, 0}), 24),
		netip.PrefixFrom(netip.AddrFrom16([16]byte{1, 0, a, b}), 48),
	}
}

// addressBehind returns the first address after p, or an invalid one.
func addressBehind(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	for bit := p.Bits(); bit < 8*len(b); bit++ {
		b[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(b)
	return last.Next()
}
