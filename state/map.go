package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
)

// SetMap changes which backends a map leads to. What it says of a key outranks the
// configuration until it is cleared, or the configuration changes that key.
type SetMap struct {
	Map      string
	Set      []config.MapEntry `json:",omitempty"`
	Remove   []string          `json:",omitempty"` // keys: no such entry, whatever the configuration says
	Clear    []string          `json:",omitempty"` // keys: as the configuration says
	ClearAll bool              `json:",omitempty"` // all of them, before the others are carried out
	By       string
	At       time.Time
}

func (SetMap) isCommand() {}

// MapEntry is what was set of one key of a map.
type MapEntry struct {
	config.MapEntry
	By string
	At time.Time // by the proposer's clock, for people only
}

// MaxMapEntries bounds what can be set on one map. What is longer belongs into the configuration.
const MaxMapEntries = limits.MapEntries

func (v *View) setMap(c SetMap) Result {
	if !v.Scope.HasMap(c.Map) {
		return refuse(UnknownMap, "map %q is not in the configuration", c.Map)
	}
	entries := map[string]MapEntry{}
	if !c.ClearAll {
		for _, e := range v.Maps[c.Map] {
			entries[e.Key] = e
		}
	}
	for _, key := range c.Clear {
		delete(entries, key)
	}
	changes := slices.Clone(c.Set)
	for _, key := range c.Remove {
		changes = append(changes, config.MapEntry{Key: key})
	}
	for i, e := range changes {
		switch {
		case e.Key == "" || len(e.Key) > config.MaxMapKey:
			return refuse(Invalid, "a key of a map has 1 to %d bytes, not %d", config.MaxMapKey, len(e.Key))
		case i < len(c.Set) && !v.Scope.HasBackend(e.Backend):
			return refuse(Invalid, "backend %q is not in the configuration", e.Backend)
		}
		entries[e.Key] = MapEntry{e, c.By, c.At.UTC()}
	}
	if len(entries) > MaxMapEntries {
		return refuse(Invalid, "map %q would have %d entries from commands; the maximum is %d", c.Map, len(entries), MaxMapEntries)
	}
	v.noteOverwritten(c.Map, entries)
	v.keepMap(c.Map, slices.SortedFunc(maps.Values(entries), func(a, b MapEntry) int { return cmp.Compare(a.Key, b.Key) }))
	return Result{}
}

func (e MapEntry) setting(name string) Setting {
	return Setting{Kind: MapSetting, Object: name, Key: e.Key, Value: e.Backend, By: e.By, At: e.At}
}

// keepMap makes entries what was set on a map.
func (v *View) keepMap(name string, entries []MapEntry) {
	v.Maps = with(v.Maps, name, entries)
	if len(entries) == 0 {
		delete(v.Maps, name)
	}
}

// followMaps drops what was set on maps that the configuration does not have any more. Where an entry leads to a backend that is gone, the
// configuration is refused, or else the entry goes, too.
func (v *View) followMaps(drop bool) (notes []string, r Result) {
	for _, name := range missing(v.Maps, strings.Compare, v.Scope.HasMap) {
		notes = append(notes, fmt.Sprintf("deleted the runtime changes of map %s, which is not in the configuration any more", name))
		v.keepMap(name, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(v.Maps)) {
		astray := func(e MapEntry) bool { return e.Backend != "" && !v.Scope.HasBackend(e.Backend) }
		i := slices.IndexFunc(v.Maps[name], astray)
		if i < 0 {
			continue
		}
		e := v.Maps[name][i]
		if !drop {
			return nil, refuse(InUse, "map %q leads %q to backend %q, which this configuration does not have; keep the backend, or first `skein map clear %s %s`",
				name, e.Key, e.Backend, name, e.Key)
		}
		notes = append(notes, fmt.Sprintf("deleted runtime entries of map %s whose backends are not in the configuration any more, for example backend %s", name, e.Backend))
		v.keepMap(name, slices.DeleteFunc(slices.Clone(v.Maps[name]), astray))
	}
	return notes, Result{}
}

// HasMap reports whether the configuration names the map.
func (s *Scope) HasMap(name string) bool {
	_, ok := slices.BinarySearch(s.Maps, name)
	return ok
}

// HasBackend reports whether the configuration has the backend. Each has a server at least.
func (s *Scope) HasBackend(name string) bool {
	_, ok := slices.BinarySearchFunc(s.Servers, name, func(k ServerKey, name string) int { return cmp.Compare(k.Backend, name) })
	return ok
}

// MapEntries returns what was set on a map, as the engine takes it.
func (v *View) MapEntries(name string) []config.MapEntry {
	var all []config.MapEntry
	for _, e := range v.Maps[name] {
		all = append(all, e.MapEntry)
	}
	return all
}

func mapWords(c SetMap) string {
	var parts []string
	if c.ClearAll {
		parts = append(parts, "all as in the configuration")
	}
	switch {
	case len(c.Set) == 1:
		parts = append(parts, c.Set[0].Key+" leads to "+c.Set[0].Backend)
	case len(c.Set) > 1:
		parts = append(parts, fmt.Sprintf("%d set", len(c.Set)))
	}
	for _, part := range []struct {
		what string
		keys []string
	}{{"removed", c.Remove}, {"as in the configuration", c.Clear}} {
		switch len(part.keys) {
		case 0:
		case 1:
			parts = append(parts, part.keys[0]+" "+part.what)
		default:
			parts = append(parts, fmt.Sprintf("%d %s", len(part.keys), part.what))
		}
	}
	return "map " + c.Map + ": " + strings.Join(parts, ", ")
}
