package change

import (
	"fmt"
	"maps"
	"slices"

	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/config"
	model "github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// RenameNotes names the sites that conf only renames, and the sticky clients that they lose.
// continuesTables reports whether all nodes can keep a renamed sticky table.
func RenameNotes(v *state.View, conf *config.Config, continuesTables func(*state.View) bool) (notes []string) {
	if v.Written() == nil {
		return nil
	}
	renames := model.RenamesOf(v.Written(), conf)
	if len(renames.Sites) == 0 {
		return nil
	}
	var sites, cookies, tables []string
	for _, was := range slices.Sorted(maps.Keys(renames.Sites)) {
		sites = append(sites, was+" to "+renames.Sites[was])
	}
	backends, aliases := config.BackendsByName(conf), model.BackendAliases(conf)
	for was, is := range renames.Backends {
		if backends[is].StickyCookie != nil && !slices.Contains(aliases[is], was) {
			cookies = append(cookies, was)
		}
	}
	for _, t := range v.Scope.Tables {
		if renames.Backend(t.Name) != t.Name {
			tables = append(tables, t.Name)
		}
	}
	slices.Sort(cookies)
	slices.Sort(tables)

	notes = append(notes, "renamed sites keep their runtime changes: "+phrase.List(sites))
	if cookies != nil {
		notes = append(notes, fmt.Sprintf("the sticky cookies that were set under the name %s become invalid, because that host is gone", phrase.List(cookies)))
	}
	switch {
	case tables == nil, v.Level() >= state.RenamedTableLevel:
	case continuesTables(v):
		notes = append(notes, fmt.Sprintf("keeping the stick table of %s raises the cluster's level to %d, which rules out a downgrade to the previous version",
			phrase.List(tables), state.RenamedTableLevel))
	default:
		notes = append(notes, fmt.Sprintf("the stick table of %s starts empty, because the cluster is below level %d: finish the upgrade of all nodes first to keep it",
			phrase.List(tables), state.RenamedTableLevel))
	}
	return notes
}
