package upgrade

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

func TestIdleConnectionsCloseOnlyWhenTheRulesHaveChanged(t *testing.T) {
	entries := make([]state.ListEntry, 1)
	for name, c := range map[string]struct {
		change        func(*state.View)
		early, closes bool
	}{
		"a revision":                    {change: func(v *state.View) { v.Revision.Index = 11 }, closes: true},
		"a revision in the handover":    {change: func(v *state.View) { v.Revision.Index = 11 }, early: true, closes: true},
		"a secret in the handover":      {change: func(v *state.View) { v.Secrets = []state.Secret{{Index: 11}} }, early: true, closes: true},
		"a secret without a leader":     {change: func(v *state.View) { v.Secrets = []state.Secret{{Index: 10, Value: []byte("b")}} }, closes: true},
		"a rollback without a leader":   {change: func(v *state.View) { v.Revision.Text = []byte("previous") }, closes: true},
		"an entry of a list":            {change: func(v *state.View) { v.Lists = map[string][]state.ListEntry{"office": entries} }, closes: true},
		"an entry of a map":             {change: func(v *state.View) { v.Maps = map[string][]state.MapEntry{"tenants": {{}}} }, closes: true},
		"a ban, which is passed on":     {change: func(v *state.View) { v.Lists = map[string][]state.ListEntry{config.Bans: entries} }},
		"a server, which is passed too": {change: func(v *state.View) { v.Servers = map[state.ServerKey]state.Admin{{}: {}} }},
	} {
		synctest.Test(t, func(t *testing.T) {
			first := state.View{Secrets: []state.Secret{{Index: 10, Value: []byte("a")}}}
			first.Cluster.ID, first.Revision.Index = "c", 10
			next, views := first, new(watch.Value[*state.View])
			c.change(&next)
			views.Set(&first)
			if c.early {
				views.Set(&next)
			}
			u := &Upgrader{Options: Options{Formers: NewFormers(slog.New(slog.DiscardHandler), true), Inherited: &Inheritance{}}}
			u.Inherited.take.Applied = 10
			go u.CloseIdleOnChange(t.Context(), views)
			synctest.Wait()
			views.Set(&next)
			synctest.Wait()
			if got := u.Formers.standing.Get().outdated; got != c.closes {
				t.Errorf("%s: got %v, want %v", name, got, c.closes)
			}
		})
	}
}
