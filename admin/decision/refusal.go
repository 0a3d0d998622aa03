package decision

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

// Refusal is why a frontend keeps a client out. Exactly one of Ban, Deny and Allow is set.
type Refusal struct {
	Ban   string   `json:"ban,omitempty"`   // This is the banned address or network.
	Deny  string   `json:"deny,omitempty"`  // This list has the client.
	Allow []string `json:"allow,omitempty"` // None of these lists has the client.
	Words string   `json:"words"`           // This says the same for people.
}

// refusalAt explains why f refuses a client, in the order in which the engine asks.
func refusalAt(p *plan.Plan, f *config.Frontend, client netip.Addr) *Refusal {
	if bans := p.List(config.Bans); bans.Contains(client) {
		var longest netip.Prefix
		for _, e := range bans.Entries() {
			if e.In && e.Prefix.Contains(client) && e.Prefix.Bits() > longest.Bits() {
				longest = e.Prefix
			}
		}
		ban := longest.String()
		if longest.IsSingleIP() {
			ban = longest.Addr().String()
		}
		return &Refusal{Ban: ban, Words: fmt.Sprintf("the ban of %s refuses the client", ban)}
	}
	return refusalByLists(p, f.Allow, f.Deny, client)
}

// refusalByRule is refusalAt for a rule. It returns nil if the rule has the networks itself.
func refusalByRule(p *plan.Plan, r *config.Rule, client netip.Addr) *Refusal {
	var allow, deny []string
	for leaf, negated := range r.Refused.Comparisons() {
		switch {
		case leaf.Op != config.InList || !config.IsGoodName(leaf.Value):
		case negated:
			allow = append(allow, leaf.Value)
		default:
			deny = append(deny, leaf.Value)
		}
	}
	return refusalByLists(p, allow, deny, client)
}

func refusalByLists(p *plan.Plan, allow, deny []string, client netip.Addr) *Refusal {
	has := func(name string) bool { return p.List(name).Contains(client) }
	if i := slices.IndexFunc(deny, has); i >= 0 {
		return &Refusal{Deny: deny[i], Words: fmt.Sprintf("the client is in list %q, which is denied", deny[i])}
	}
	if allow == nil || slices.ContainsFunc(allow, has) {
		return nil
	}
	return &Refusal{Allow: allow, Words: `the client is not in list "` + strings.Join(allow, `" or "`) + `", which is allowed`}
}
