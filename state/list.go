package state

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
)

// SetList changes what is in an address list. What it says of a network outranks the
// configuration until it is cleared, or the configuration changes that network.
type SetList struct {
	List     string
	Add      []netip.Prefix `json:",omitempty"`
	Remove   []netip.Prefix `json:",omitempty"` // not in the list, whatever the configuration or a larger network says
	Clear    []netip.Prefix `json:",omitempty"` // as the configuration says
	ClearAll bool           `json:",omitempty"` // all of them, before the others are carried out
	By       string
	At       time.Time

	Until time.Time `json:",omitzero"` // when Add and Remove end; zero: never
}

func (SetList) isCommand() {}

// ListEntry is what was set of one network of a list.
type ListEntry struct {
	config.ListEntry
	By string
	At time.Time // by the proposer's clock, for people only

	Until time.Time `json:",omitzero"` // see ExpireListEntries
}

// MaxListEntries bounds what can be set on one list. What is longer belongs into the configuration.
const MaxListEntries = limits.ListEntries

func comparePrefix(a, b netip.Prefix) int {
	return cmp.Or(a.Addr().Compare(b.Addr()), cmp.Compare(a.Bits(), b.Bits()))
}

func (v *View) setList(c SetList) Result {
	if !v.Scope.HasList(c.List) {
		return refuse(UnknownList, "list %q is not in the configuration", c.List)
	}
	var entries []ListEntry
	if !c.ClearAll {
		entries = slices.Clone(v.Lists[c.List])
	}
	find := func(p netip.Prefix) (int, bool) {
		return slices.BinarySearchFunc(entries, p, func(e ListEntry, p netip.Prefix) int { return comparePrefix(e.Prefix, p) })
	}
	for _, change := range []struct {
		prefixes []netip.Prefix
		set, in  bool
	}{{c.Clear, false, false}, {c.Remove, true, false}, {c.Add, true, true}} {
		for _, p := range change.prefixes {
			if !p.IsValid() || p != p.Masked() || p.Addr().Is4In6() {
				return refuse(Invalid, "%v is not a network", p)
			}
			i, ok := find(p)
			e := ListEntry{config.ListEntry{Prefix: p, In: change.in}, c.By, c.At.UTC(), c.Until.UTC()}
			switch {
			case !change.set && ok:
				entries = slices.Delete(entries, i, i+1)
			case !change.set:
			case ok:
				entries[i] = e
			default:
				entries = slices.Insert(entries, i, e)
			}
		}
	}
	if len(entries) > MaxListEntries {
		return refuse(Invalid, "list %q would have %d networks from commands; the maximum is %d", c.List, len(entries), MaxListEntries)
	}
	v.Lists = with(v.Lists, c.List, entries)
	if len(entries) == 0 {
		delete(v.Lists, c.List)
	}
	return Result{}
}

// IsTimedBan reports whether c bans networks for some time.
func (c SetList) IsTimedBan() bool { return c.List == config.Bans && !c.Until.IsZero() }

// WithoutShorterBans returns c without the bans that would end before the present ones do. Of two
// bans the later end counts, so that a script cannot end the ban of an operator.
func (v *View) WithoutShorterBans(c SetList) SetList {
	if !c.IsTimedBan() {
		return c
	}
	c.Add = slices.DeleteFunc(slices.Clone(c.Add), func(p netip.Prefix) bool {
		e, banned := v.ListEntry(config.Bans, p)
		return banned && e.Outlasts(c.Until)
	})
	return c
}

// ListEntry returns what a command has set for exactly this network of a list.
func (v *View) ListEntry(list string, p netip.Prefix) (_ ListEntry, found bool) {
	i, found := slices.BinarySearchFunc(v.Lists[list], p, func(e ListEntry, p netip.Prefix) int { return comparePrefix(e.Prefix, p) })
	if !found {
		return ListEntry{}, false
	}
	return v.Lists[list][i], true
}

// Outlasts reports whether e ends after that time, or never.
func (e ListEntry) Outlasts(t time.Time) bool { return e.Until.IsZero() || e.Until.After(t) }

// forgetLists drops what was set on lists that the configuration does not have any more.
func (v *View) forgetLists() (notes []string) {
	for _, name := range missing(v.Lists, cmp.Compare, v.Scope.HasList) {
		notes = append(notes, fmt.Sprintf("deleted the runtime changes of list %s, which is not in the configuration any more", name))
		lists := map[string][]ListEntry{}
		for k, e := range v.Lists {
			if k != name {
				lists[k] = e
			}
		}
		v.Lists = lists
	}
	return notes
}

// HasList reports whether the configuration names the list, or it is that of the bans.
func (s *Scope) HasList(name string) bool {
	_, ok := slices.BinarySearch(s.Lists, name)
	return ok || name == config.Bans
}

// ListEntries returns what was set on a list, as the engine takes it.
func (v *View) ListEntries(name string) []config.ListEntry {
	var all []config.ListEntry
	for _, e := range v.Lists[name] {
		all = append(all, e.ListEntry)
	}
	return all
}

// InList reports whether the whole network p is in a list because of p itself or of the smallest network around it. except is
// left out of what was set.
func (v *View) InList(name string, p netip.Prefix, except netip.Prefix) bool {
	in, bits := false, -1
	look := func(o netip.Prefix, is bool) {
		if o.Bits() >= bits && o.Bits() <= p.Bits() && o.Contains(p.Addr()) {
			in, bits = is, o.Bits()
		}
	}
	if v.Config != nil {
		if l := v.Config.List(name); l != nil {
			for _, o := range l.CIDRs {
				look(o, true)
			}
		}
	}
	for _, e := range v.Lists[name] { // after the file's: what was set outranks the same network there
		if e.Prefix != except {
			look(e.Prefix, e.In)
		}
	}
	return in
}
