package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

// ProviderWait is how long a move waits for the provider of an address.
const ProviderWait = 90 * time.Second

// ProviderReport is an address of a held VIP with announce = "provider".
type ProviderReport struct {
	VIP       string `json:"vip"`
	Address   string `json:"address"`
	Confirmed bool   `json:"confirmed"`     // the provider sends it to this node
	Why       string `json:"why,omitempty"` // why that is not confirmed

	RetakenAt   time.Time `json:"retaken_at,omitzero"`    // when this holder last had to take it back
	RetakenFrom string    `json:"retaken_from,omitempty"` // the owner that the provider had named
}

// retakes has a finding for each address, which changes when its holder has taken it back.
func retakes(s *Status) (all []finding) {
	for _, v := range s.VIPs {
		r := s.reportOf(v.Holder)
		if r == nil {
			continue
		}
		for _, p := range r.Provided {
			if p.VIP != v.Name {
				continue
			}
			all = append(all, finding{key: "retake " + p.Address, is: p.RetakenAt.UTC().Format(time.RFC3339Nano), event: func(string) Event {
				if p.RetakenAt.IsZero() {
					return Event{}
				}
				return Event{
					Kind: EventVIP, Name: v.Name, Severity: Warning, Why: p.RetakenFrom + " had it",
					What: fmt.Sprintf("vip %s: %s took %s back at the provider", v.Name, v.Holder, p.Address),
				}
			}})
		}
	}
	return all
}

// providerMoved returns when the providers of the moved VIPs have confirmed the new holder.
func (s *Server) providerMoved(ctx context.Context, moved []MovedVIP, begin time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, ProviderWait)
	defer cancel()
	for i, m := range moved {
		if c := s.opts.Views.Get().Config.VIP(m.Name); c == nil || c.Provider == nil {
			continue
		}
		hint, why := "`skein status` shows the cause; "+m.From+" serves the clients meanwhile", "the node does not respond"
		for {
			if r := s.ReportOf(ctx, m.To); r != nil {
				waits := slices.IndexFunc(r.Provided, func(p ProviderReport) bool { return p.VIP == m.Name && !p.Confirmed })
				if waits >= 0 {
					why = r.Provided[waits].Why
				} else if slices.ContainsFunc(r.Provided, func(p ProviderReport) bool { return p.VIP == m.Name }) {
					break
				}
			}
			if p := s.opts.Views.Get().Placements[m.Name]; p.Node != m.To {
				return errorf(CodeConflict, hint, "the provider has not moved vip %q to %s, so it went to %s: %s", m.Name, m.To, p.Node, why)
			}
			if !watch.Next(ctx, time.After(100*time.Millisecond)) {
				return errorf(CodeConflict, hint, "%s holds vip %q, but the provider has not moved it after %v: %s", m.To, m.Name, ProviderWait, why)
			}
		}
		moved[i].TookMs = time.Since(begin).Milliseconds()
	}
	return nil
}
