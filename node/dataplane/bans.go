package dataplane

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
)

// maxListedBans bounds the bans of limits in one answer.
const maxListedBans = 10_000

// LimitBans implements api.Options.LimitBans.
func (p *Plane) LimitBans(within []netip.Prefix, lift []document.LimitBan) (found []document.LimitBan) {
	e, ok := p.engine.(*engine.Engine)
	if !ok {
		return nil
	}
	var addresses []netip.Addr
	for _, network := range within {
		addresses = append(addresses, network.Addr())
	}
	lifted := map[plan.Ban]bool{}
	for _, b := range lift {
		lifted[plan.Ban{Limit: b.Limit, Key: b.Key}] = true
	}
	e.Bans(addresses, func(b plan.Ban) bool {
		chosen := len(within) == 0 || slices.ContainsFunc(within, func(n netip.Prefix) bool { return n.Contains(b.Client) })
		if chosen && len(lift) == 0 && len(found) < maxListedBans {
			ban := document.LimitBan{Limit: b.Limit, Key: b.Key, Seconds: b.Left.Seconds()}
			if b.Client.IsValid() {
				ban.Client = b.Client.String()
			}
			found = append(found, ban)
		}
		return lifted[plan.Ban{Limit: b.Limit, Key: b.Key}]
	})
	return found
}
