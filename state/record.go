package state

import (
	"slices"

	model "github.com/skeinlb/skein/internal/config"
)

// record is a setting on its way from one text to another. A list of records has the latest first,
// and may have several for one thing.
type record struct {
	Setting
	under   *textIndex // It has reached this text last, and has the names of this text.
	cleared bool       // A command has cleared the thing, so it only hides the earlier records.
	start   *record    // This is how it has begun the way back; nil: It has not moved.
}

func recordsOf(settings []Setting, under *textIndex) (all []record) {
	for _, s := range withoutVIPs(settings) {
		all = append(all, record{Setting: s, under: under})
	}
	return all
}

// withoutVIPs leaves out the places of VIPs. Failovers change them too, so the machine alone
// decides on them.
func withoutVIPs(all []Setting) []Setting {
	return slices.DeleteFunc(slices.Clone(all), func(s Setting) bool { return s.Kind == VIPSetting })
}

// in returns the setting with the names that its objects have in t.
func (r record) in(t *textIndex) Setting {
	if r.Kind == ListSetting { // No site names a list, so bans make no text be parsed.
		return r.Setting
	}
	return r.renamed(r.under.renamesTo(t))
}

func (s Setting) renamed(renames model.Renames) Setting {
	switch s.Kind {
	case ServerSetting, EntrySetting:
		s.Object = renames.Backend(s.Object)
	case MapSetting:
		s.Value = renames.Backend(s.Value)
	case SplitSetting:
		s.Object = renames.Split(s.Object)
	}
	return s
}

// latestUnder returns the latest record of each thing that has reached t, unless it is cleared.
func latestUnder(t *textIndex, records []record) map[SettingID]Setting {
	all := map[SettingID]Setting{}
	for _, r := range slices.Backward(records) {
		switch {
		case r.under != t:
		case r.cleared:
			delete(all, r.ID())
		default:
			all[r.ID()] = r.Setting
		}
	}
	return all
}

// ChangedSettings is DiffSettings without those that only follow a renamed site.
func ChangedSettings(before, after *View) (removed, added []Setting) {
	removed, added = DiffSettings(before, after)
	if len(removed) == 0 || len(added) == 0 || before.Written() == nil || after.Written() == nil {
		return removed, added
	}
	renames, now := model.RenamesOf(before.Written(), after.Written()), after.settings()
	followed := map[SettingID]bool{}
	removed = slices.DeleteFunc(removed, func(s Setting) bool {
		s = s.renamed(renames)
		follows := s.equal(now[s.ID()])
		followed[s.ID()] = followed[s.ID()] || follows
		return follows
	})
	return removed, slices.DeleteFunc(added, func(s Setting) bool { return followed[s.ID()] })
}
