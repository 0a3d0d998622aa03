package decision

import (
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// Runtime is what commands have set on maps, lists and splits, by their names.
type Runtime struct {
	Entries map[string][]config.MapEntry
	Lists   map[string][]config.ListEntry
	Splits  []config.SplitState
}

// RuntimeOf returns what commands have set in v.
func RuntimeOf(v *state.View) Runtime {
	set := Runtime{map[string][]config.MapEntry{}, map[string][]config.ListEntry{}, v.SplitStates()}
	for name, entries := range v.Maps {
		for _, e := range entries {
			set.Entries[name] = append(set.Entries[name], e.MapEntry)
		}
	}
	for name, entries := range v.Lists {
		for _, e := range entries {
			set.Lists[name] = append(set.Lists[name], e.ListEntry)
		}
	}
	return set
}

// Compile returns the plan of c with these changes. It serves nothing.
func (set Runtime) Compile(c *config.Config) (*plan.Plan, error) { return set.CompileAssuming(c, nil) }

// CompileAssuming is Compile for a plan whose comparisons a decides, unless that is nil.
func (set Runtime) CompileAssuming(c *config.Config, a plan.Assumer) (*plan.Plan, error) {
	p, err := plan.CompileAssuming(c, a)
	if err != nil {
		return nil, err
	}
	for name, entries := range set.Entries {
		p.SetMap(name, entries)
	}
	for name, entries := range set.Lists {
		p.SetList(name, entries)
	}
	p.SetSplits(set.Splits)
	return p, nil
}

// sharesOf returns the shares in force of a route with a split.
func (set Runtime) sharesOf(r *config.Route) []config.Share {
	for _, s := range set.Splits {
		if s.Name == config.SplitName(r) {
			return s.Shares
		}
	}
	return r.Split
}
