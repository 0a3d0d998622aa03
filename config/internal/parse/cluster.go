package parse

import (
	"slices"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// maxTiebreak bounds the addresses that are asked. Each gets a packet per node, every 50 ms while the peer is not heard.
const maxTiebreak = limits.TiebreakAddresses

// cluster reads the block about the cluster as a whole.
func (p *Parser) cluster(b *syntax.Body) {
	pair := &config.Pairing{Pos: p.Pos(b.Header)}
	without, mode, tiebreak := b.Attr("without_majority"), b.Attr("pair"), b.Attr("tiebreak")
	settings.ClusterSettings.Read(b, p.Config)
	p.connectionGrace(b)
	hasPlain := slices.ContainsFunc(settings.ClusterSettings.Words(), b.Contains)
	if without == nil && mode == nil && tiebreak == nil && !hasPlain {
		p.Errorf(b.Header, `write without_majority = "serve" or "stop", or delete the block`, "%s is empty", b.What)
	}
	if without != nil {
		v, _ := p.OneOf(without, `"without_majority"`, string(config.Serve), string(config.Stop))
		p.Config.WithoutMajority = config.WithoutMajority(v)
	}
	if mode != nil {
		p.Config.Pair = pair
		switch v, _ := p.OneOf(mode, `"pair"`, config.PairTiebreak.String(), config.PairAvailable.String()); v {
		case config.PairTiebreak.String():
			pair.Mode = config.PairTiebreak
		case config.PairAvailable.String():
			pair.Mode = config.PairAvailable
		}
	}
	if tiebreak != nil {
		for _, t := range p.Strs(tiebreak, `"tiebreak"`) {
			a, err := syntax.AddressOf(t.Value)
			switch {
			case err != nil:
				p.Errorf(t.Range, `write an address that answers ping, as in "192.0.2.1"`, "%q is not an address", t.Value)
			case a.Is4In6():
				p.Mapped(t, a)
			case a.Zone() != "", a.Is6() && a.IsLinkLocalUnicast():
				p.Errorf(t.Range, "use a global address, or one of fd00::/8", "%s is a link-local address, which works only on one link", a)
			case !syntax.IsHostAddress(a), a.IsLoopback():
				p.Errorf(t.Range, "write the address of a router or another host that both nodes reach", "%s is an address of this host, which does not test the network", a)
			case slices.Contains(pair.Tiebreak, a):
				p.Errorf(t.Range, "", `"tiebreak" has %s twice`, a)
			case len(pair.Tiebreak) == maxTiebreak:
				p.Errorf(t.Range, "", `"tiebreak" has more than %d addresses`, maxTiebreak)
			default:
				pair.Tiebreak = append(pair.Tiebreak, a)
			}
		}
		if pair.Mode == config.PairAvailable {
			p.Errorf(b.NameRange("tiebreak"), `write pair = "tiebreak", or delete it`, `"tiebreak" has no effect with pair = "available"`)
		} else if mode == nil && p.Config.WithoutMajority == config.Stop {
			p.Errorf(b.NameRange("tiebreak"), `write without_majority = "serve", or delete it`, `"tiebreak" has no effect with without_majority = "stop"`)
		}
	}
	b.Done()
	p.Config.Tiebreak = pair.Tiebreak
	p.ranges[&p.Config.Tiebreak] = b.ValueRange("tiebreak")
}

// validatePair reports addresses that cannot break a tie: whoever holds a VIP reaches it in any case.
func (p *Parser) validatePair() {
	for _, v := range p.Config.VIPs {
		for _, a := range v.Addresses {
			if slices.Contains(p.Config.Tiebreak, a.Addr()) {
				p.Errorf(p.ranges[&p.Config.Tiebreak], "write the address of a router or another host that both nodes reach", "%s is an address of vip %q, which its active node always reaches", a.Addr(), v.Name)
			}
		}
	}
}

func (p *Parser) changes(b *syntax.Body) {
	c := &p.Config.Changes
	settings.ChangeSettings.Read(b, c)
	if c.Strict && c.NoSample {
		p.Errorf(b.ValueRange("strict"), "delete one of them", `"strict" needs sampled traffic, but sample = false`)
	}
	if c.Watch > 0 && c.NoSample {
		p.Errorf(b.ValueRange("watch"), "delete one of them", `"watch" needs sampled traffic, but sample = false`)
	}
	b.Done()
}

// connectionGrace reads that word of the cluster block. It is no plain setting, because writing the
// default has an effect on VIPs with hooks.
func (p *Parser) connectionGrace(b *syntax.Body) {
	e := b.Attr("connection_grace")
	if e == nil {
		return
	}
	if d, ok := p.Duration(e, `"connection_grace"`, 0, config.MaxConnectionGrace); ok {
		p.Config.ConnectionGrace = &d
	}
}
