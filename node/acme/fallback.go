package acme

import (
	"context"
	"slices"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// While an order goes on without DNS, its Error is fallbackNote and the reason. If the order fails
// then, the operator sees both causes, with afterFallback between them.
const (
	fallbackNote  = "DNS validation failed: "
	afterFallback = "; then "
)

// withoutDNS has the nodes answer for the names whose records could not be published, such as those
// in a zone that the provider does not have. It returns failed if one of them needs its record.
func (k *Keeper) withoutDNS(ctx context.Context, a *authority, conf *config.ACME, acct protocol.Account, o protocol.Order, m state.Managed, failed unpublished) (*state.Managed, error) {
	for _, name := range wildcardRecords(m.Name) {
		if failed[name] != nil {
			// The order and its records stay, so a later attempt outlasts a resolver's cache.
			return nil, failed
		}
	}
	kinds := proofs(k.Views.Get().Config, &m)
	order := *m.Order
	order.Challenges = slices.Clone(order.Challenges)
	var dropped []state.Challenge
	for _, url := range o.Authorizations {
		z, err := a.client.GetAuthorization(ctx, acct, url)
		if err != nil {
			return nil, err
		}
		for i, old := range order.Challenges {
			if old.Kind != byDNS || old.Name != z.Identifier.Value || failed[recordOf(old.Name)] == nil {
				continue
			}
			c := choose(z.Challenges, kinds)
			if c == nil {
				return nil, failed
			}
			dropped = append(dropped, old)
			order.Challenges[i] = state.Challenge{Kind: c.Type, Name: old.Name, Token: c.Token, Answer: c.KeyAuthorization}
		}
	}
	if len(dropped) == 0 {
		return nil, failed
	}
	_ = k.Records.Remove(ctx, conf.DNS, textsOf(dropped)) // Most of them were never added.
	k.Log.Info("falling back from DNS validation", "certificate", m.Name, "why", failed)
	m.Order, m.Error = &order, fallbackNote+message(failed)
	return &m, nil
}
