package members

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// followTimeout is how long a move waits for clients. The former holder takes it back earlier.
const followTimeout = 7 * time.Second

// followed waits until clients are served by the new holder of the VIPs that had steady traffic in
// before. It returns an error if one of them leaves that node again.
func (s *Handlers) followed(ctx context.Context, before *document.Status, moved []document.MovedVIP) error {
	ctx, cancel := context.WithTimeout(ctx, followTimeout)
	defer cancel()
	for _, m := range moved {
		steady := func(each document.Served) bool { return each.VIP == m.Name && each.Steady }
		if from := before.ReportOf(m.From); from == nil || !slices.ContainsFunc(from.Served, steady) {
			continue
		}
		for pause := 10 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
			var former document.Served
			if r := s.peers.ReportOf(ctx, m.From); r != nil {
				former = r.ServedAt(m.Name)
			}
			if p := s.opts.Views.Get().Placements[m.Name]; p.Node == m.From && p.Epoch.String() != m.Epoch {
				if r := s.peers.ReportOf(ctx, m.From); r != nil { // It may have decided a moment ago.
					former = r.ServedAt(m.Name)
				}
				return document.Errorf(document.CodeConflict, "check the firewall of "+m.To+", and whether switches and routers accept its announcements",
					"%s, so vip %q was moved back to %s", cmp.Or(former.Lost, "no traffic has reached "+m.To), m.Name, m.From)
			}
			if r := s.peers.ReportOf(ctx, m.To); r == nil || r.ServedAt(m.Name).Arrived && !former.Judging {
				break
			}
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return nil // Clients that keep their connections need no new one.
			}
		}
	}
	return nil
}
