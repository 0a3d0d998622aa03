package dataplane

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/monitor"
)

func TestWhenANodeCountsAsServing(t *testing.T) {
	for name, c := range map[string]struct {
		frontend         string
		clients, failing byte // after ten good seconds
		want             bool
	}{
		"all are served":                {"web", 20, 0, true},
		"one client fails":              {"web", 20, 1, true},
		"half of them fail":             {"web", 20, 10, false},
		"no client arrives any more":    {"web", 0, 0, false},
		"only another port has clients": {"mail", 20, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			change := time.Now().Add(10 * time.Second)
			collect := func() (cells []outcome.Cell) {
				for i := range byte(20) {
					a := outcome.Attempt{Client: netip.AddrFrom4([4]byte{10, 0, 0, i}), Path: "/", Weight: 1}
					cause, changed := outcome.None, time.Now().After(change)
					if changed && i < c.failing {
						cause = outcome.Cause(plan.ConnectRefused.String())
					}
					if !changed || i < c.clients {
						cells = append(cells, outcome.One(outcome.Place{Frontend: "web"}, cause, a))
					}
				}
				return cells
			}
			p := &Plane{outcomes: monitor.New(monitor.Options{Collect: collect})}
			p.served.Set(&config.Config{Frontends: []*config.Frontend{{Name: "web"}, {Name: "mail"}}})
			go p.outcomes.Run(t.Context())
			time.Sleep(25 * time.Second)
			if got := p.Serves([]string{c.frontend}); got != c.want {
				t.Errorf("%s: got %v", name, got)
			}
		})
	}
}
