package change

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// KeepShutOut returns cmd without the entries whose end would undo an earlier command's shutting out.
// A list has one entry for each network, so that end would leave only what the file says. Of two
// entries that both shut out, the later end counts, as for bans. One that admits is refused.
func KeepShutOut(v *state.View, cmd state.SetList) (state.SetList, error) {
	if cmd.Until.IsZero() || cmd.ClearAll || v.Config == nil {
		return cmd, nil
	}
	var refusal error
	without := func(networks []netip.Prefix, in bool) []netip.Prefix {
		return slices.DeleteFunc(slices.Clone(networks), func(p netip.Prefix) bool {
			earlier, found := v.ListEntry(cmd.List, p)
			ends := found && earlier.Outlasts(cmd.Until) && !slices.Contains(cmd.Clear, p)
			undoes := ends && changesAtItsEnd(v, cmd.List, earlier) && shutsOut(v.Config, cmd.List, earlier.In)
			if undoes && earlier.In != in && refusal == nil {
				refusal = refuseTimedEntry(cmd.List, p, earlier)
			}
			return undoes
		})
	}
	cmd.Add, cmd.Remove = without(cmd.Add, true), without(cmd.Remove, false)
	return cmd, refusal
}

// changesAtItsEnd reports whether the list may say something else of a network without e. A source
// may have any network.
func changesAtItsEnd(v *state.View, list string, e state.ListEntry) bool {
	l := v.Config.List(list)
	return v.InList(list, e.Prefix, e.Prefix) != e.In || l != nil && l.Source != nil
}

// shutsOut reports whether clients are refused somewhere because they are in a list, or because
// they are not. Where the use of a list does not show that, a removal counts.
func shutsOut(c *config.Config, list string, in bool) bool {
	var refusesMembers, refusesOthers bool
	note := func(when *config.Cond, refuses bool) {
		for leaf, negated := range when.Comparisons() {
			if leaf.Op == config.InList && leaf.Value == list {
				refusesMembers = refusesMembers || refuses != negated
				refusesOthers = refusesOthers || refuses == negated
			}
		}
	}
	for _, f := range c.Frontends {
		refusesMembers = refusesMembers || slices.Contains(f.Deny, list)
		refusesOthers = refusesOthers || slices.Contains(f.Allow, list)
		for _, r := range f.Routes {
			note(r.When, r.Drop != config.Answered || r.Respond != nil && r.Respond.Status >= 400)
		}
		for _, r := range f.Rules {
			note(r.Refused, true)
			note(r.When, r.Refused != nil || r.Auth != "" || r.Limits != nil)
		}
	}
	if in {
		return refusesMembers
	}
	return refusesOthers || !refusesMembers
}

func refuseTimedEntry(list string, p netip.Prefix, earlier state.ListEntry) error {
	verb := "removed from"
	if earlier.In {
		verb = "added to"
	}
	hint := fmt.Sprintf("leave out --for, and take the change back yourself; or end the earlier entry with `skein list clear %s %v`", list, p)
	return document.Errorf(document.CodeConflict, hint,
		"%v was %s list %q by %s, and the end of this entry would undo that; nothing was changed", p, verb, list, earlier.By)
}
