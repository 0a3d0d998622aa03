package change

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// KeepShutOut returns cmd without the entries whose end would undo an earlier command's shutting out.
// A list has one entry for each network, so that end would leave only what the file says. Of two
// entries that both only shut out, the later end counts, as for bans. One that admits is refused.
func KeepShutOut(v *state.View, cmd state.SetList) (state.SetList, error) {
	if cmd.Until.IsZero() || cmd.ClearAll || v.Config == nil {
		return cmd, nil
	}
	var refusal error
	outright, hinted := refusedBy(v.Config, cmd.List)
	refused := cmp.Or(outright, hinted) // An allow list may also choose a limit.
	without := func(networks []netip.Prefix, in bool) []netip.Prefix {
		return slices.DeleteFunc(slices.Clone(networks), func(p netip.Prefix) bool {
			earlier, found := v.ListEntry(cmd.List, p)
			ends := found && earlier.Outlasts(cmd.Until) && !slices.Contains(cmd.Clear, p)
			undoes := ends && changesAtItsEnd(v, cmd.List, earlier) && refused.shutsOut(earlier.In)
			if undoes && (earlier.In != in || outright.members && outright.others) && refusal == nil {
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

// refusedClients says whether clients are refused somewhere because they are in a list, and because
// they are not.
type refusedClients struct{ members, others bool }

// shutsOut reports whether an entry that adds, or one that removes, shuts clients out. Where the use
// of a list does not show that, a removal counts.
func (r refusedClients) shutsOut(in bool) bool {
	if in {
		return r.members
	}
	return r.others || !r.members
}

// refusedBy reads the uses of a list. hinted is what its logins, limits and other routes suggest.
func refusedBy(c *config.Config, list string) (outright, hinted refusedClients) {
	note := func(when *config.Cond, refuses, hinders bool) {
		r := &hinted
		if refuses {
			r = &outright
		}
		for leaf, negated := range when.Comparisons() {
			if leaf.Op == config.InList && leaf.Value == list {
				r.members = r.members || (refuses || hinders) != negated
				r.others = r.others || (refuses || hinders) == negated
			}
		}
	}
	for _, f := range c.Frontends {
		outright.members = outright.members || slices.Contains(f.Deny, list)
		outright.others = outright.others || slices.Contains(f.Allow, list)
		for _, r := range f.Routes {
			note(r.When, r.Drop != config.Answered || r.Respond != nil && r.Respond.Status >= 400, false)
		}
		for _, r := range f.Rules {
			note(r.Refused, true, false)
			note(r.When, r.Refused != nil, r.Auth != "" || r.Limits != nil)
		}
	}
	return outright, hinted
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
