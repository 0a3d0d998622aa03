package upgrade

import (
	"context"
	"maps"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// CloseIdleOnChange closes the idle connections of the former agents once views has other rules than
// those with which they serve. They get no configuration, so they would serve one more request by
// the old ones. It returns then, or when ctx ends.
func (u *Upgrader) CloseIdleOnChange(ctx context.Context, views *watch.Value[*state.View]) {
	if u.Inherited == nil {
		return
	}
	applied := u.Inherited.State().Applied
	first, err := views.Wait(ctx, func(v *state.View) bool { return v != nil && v.Founded() })
	if err != nil {
		return
	}
	outdated := func(v *state.View) bool {
		replaced := func(s state.Secret) bool { return s.Index > applied }
		return v.Revision.Index > applied || slices.ContainsFunc(v.Secrets, replaced) || !sameRules(first, v)
	}
	if _, err := views.Wait(ctx, outdated); err == nil {
		u.Formers.CloseIdle()
	}
}

// sameRules compares what changes without a new index: by a command, or on a node without a leader.
// Bans and the states of servers reach previous agents anyway.
func sameRules(a, b *state.View) bool {
	sameSecret := func(a, b state.Secret) bool { return slices.Equal(a.Value, b.Value) }
	withoutBans := func(v *state.View) map[string][]state.ListEntry {
		lists := maps.Clone(v.Lists)
		delete(lists, config.Bans)
		return lists
	}
	return slices.Equal(a.Revision.Text, b.Revision.Text) && slices.EqualFunc(a.Secrets, b.Secrets, sameSecret) &&
		maps.EqualFunc(withoutBans(a), withoutBans(b), slices.Equal) && maps.EqualFunc(a.Maps, b.Maps, slices.Equal)
}
