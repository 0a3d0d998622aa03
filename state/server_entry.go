package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
)

// EntryLevel has brought the entries of servers and splits, shifts, SetServers, SetConfig.Kind and
// SetConfig.StandingWatch.
const EntryLevel = 14

// MaxServerEntries bounds the servers that commands have added or removed, in all backends.
const MaxServerEntries = 20_000

// ServerEntry is a server that a command has added or removed. It outranks a written server of the
// same name.
type ServerEntry struct {
	Address string `json:",omitempty"` // "": the server is removed
	Weight  int    `json:",omitempty"` // 0: the default of the backend's servers
	By      string
	At      time.Time // by the proposer's clock; it orders the added servers of a backend
}

// Verb returns "added" or "removed".
func (e ServerEntry) Verb() string {
	if e.Address == "" {
		return "removed"
	}
	return "added"
}

// EditServer adds a server to a backend, or removes one with its admin state. The text of the
// configuration stays as it is.
type EditServer struct {
	ServerKey
	ServerEntry

	// Written reports that the added server is the one which the text has, and a command has
	// removed. Then only that entry ends, so that the server returns with all its settings.
	Written bool `json:",omitempty"`
}

func (EditServer) isCommand() {}

// Entry returns c as the configuration takes it.
func (c EditServer) Entry() config.ServerEntry {
	return config.ServerEntry{Backend: c.Backend, Server: c.Server, Address: c.Address, Weight: c.Weight}
}

func (v *View) editServer(c EditServer) Result {
	adds, written := c.Address != "", v.Scope.HasServer(c.ServerKey)
	switch {
	case !v.Scope.HasBackend(c.Backend):
		return refuse(UnknownServer, "backend %q is not in the configuration", c.Backend)
	case !c.setting().valid():
		return refuse(Invalid, "a server needs a name, and a weight from 1 to 256")
	case adds && v.hasServer(c.ServerKey):
		return refuse(Exists, "backend %q has a server %q already", c.Backend, c.Server)
	case !adds && !v.hasServer(c.ServerKey), c.Written && !written:
		return refuse(UnknownServer, "backend %q has no server %q", c.Backend, c.Server)
	case !adds && !v.hasServerBeside(c.ServerKey):
		return refuse(InUse, "%s is the only server of backend %q; add another one first, or disable it", c.Server, c.Backend)
	}
	c.At = c.At.UTC()
	v.ServerEntries = with(v.ServerEntries, c.ServerKey, c.ServerEntry)
	if adds && c.Written || !adds && !written {
		delete(v.ServerEntries, c.ServerKey)
	}
	if adds && len(v.ServerEntries) > MaxServerEntries {
		return refuse(Invalid, "commands have added or removed %d servers, which is the maximum; write them into the configuration", MaxServerEntries)
	}
	if !adds {
		v.Servers = maps.Clone(v.Servers)
		maps.DeleteFunc(v.Servers, func(k ServerKey, s Admin) bool {
			return k == c.ServerKey || k.Backend == c.Backend && s.Of == c.Server
		})
	}
	return Result{}
}

func (c EditServer) setting() Setting {
	return Setting{Kind: EntrySetting, Object: c.Backend, Key: c.Server, Value: c.Address, Weight: c.Weight, By: c.By, At: c.At}
}

// hasServer reports whether a server is written and not removed, or added.
func (v *View) hasServer(k ServerKey) bool {
	if e, set := v.ServerEntries[k]; set {
		return e.Address != ""
	}
	return v.Scope.HasServer(k)
}

func (v *View) hasServerBeside(k ServerKey) bool {
	other := func(o ServerKey) bool { return o.Backend == k.Backend && o != k && v.hasServer(o) }
	return slices.ContainsFunc(v.Scope.Servers, other) || slices.ContainsFunc(slices.Collect(maps.Keys(v.ServerEntries)), other)
}

// forgetServerEntries drops the entries whose backend or removed server the configuration lacks.
func (v *View) forgetServerEntries() (notes []string) {
	fits := func(k ServerKey) bool {
		return v.fits(EditServer{ServerKey: k, ServerEntry: v.ServerEntries[k]}.setting())
	}
	gone := missing(v.ServerEntries, ServerKey.Compare, fits)
	v.ServerEntries = maps.Clone(v.ServerEntries)
	for _, k := range gone {
		if v.ServerEntries[k].Address != "" {
			notes = append(notes, fmt.Sprintf("removed the added server %s, whose backend is not in the configuration any more", k))
		}
		delete(v.ServerEntries, k)
	}
	return notes
}

// ServerEdits returns the commands that would make the entries of v: first the added servers in
// their order, then the removed ones.
func (v *View) ServerEdits() (all []EditServer) {
	for k, e := range v.ServerEntries {
		all = append(all, EditServer{ServerKey: k, ServerEntry: e})
	}
	slices.SortFunc(all, func(a, b EditServer) int {
		return cmp.Or(cmp.Compare(a.Verb(), b.Verb()), a.At.Compare(b.At), a.Compare(b.ServerKey))
	})
	return all
}

// ConfigEntries returns the entries of v as a configuration takes them.
func (v *View) ConfigEntries() (all []config.ServerEntry) {
	for _, e := range v.ServerEdits() {
		all = append(all, e.Entry())
	}
	return all
}

// Written returns the configuration without the entries of servers.
func (v *View) Written() *config.Config { return cmp.Or(v.written, v.Config) }

// Read sets Config to written, which may be nil, with the entries of v. Only the maker of v may
// call it.
func (v *View) Read(written *config.Config) {
	v.Config, v.written = written, nil
	if written != nil && len(v.ServerEntries) > 0 {
		v.Config, v.written = v.WithServers(written), written
	}
}

// WithServers returns a configuration without entries with those of v.
func (v *View) WithServers(written *config.Config) *config.Config {
	joined, _ := joinServers(written, v.ConfigEntries())
	return joined
}

// joinServers returns written with the entries that it can take, and the others. The API proposes
// only entries that fit, and ends those that a new text cannot take. After a race between two
// commands, the rest of the configuration must run all the same.
func joinServers(written *config.Config, entries []config.ServerEntry) (joined *config.Config, unfit []config.ServerEntry) {
	if joined, _ = written.WithServers(entries); joined != nil {
		return joined, nil
	}
	// The additions to one backend stand or fall together, and so do its removals.
	joined = written
	var taken []config.ServerEntry
	for len(entries) > 0 {
		first := entries[0]
		alike := func(e config.ServerEntry) bool {
			return e.Backend == first.Backend && (e.Address == "") == (first.Address == "")
		}
		group := slices.DeleteFunc(slices.Clone(entries), func(e config.ServerEntry) bool { return !alike(e) })
		entries = slices.DeleteFunc(slices.Clone(entries), alike)
		if more, _ := written.WithServers(slices.Concat(taken, group)); more != nil {
			joined, taken = more, slices.Concat(taken, group)
		} else {
			unfit = append(unfit, group...)
		}
	}
	return joined, unfit
}

// rejoin follows a command that has changed the entries of v. Readers recognize a change by the
// pointer, so Config is a new one also when the last entry has ended.
func (v *View) rejoin() {
	if written := v.Written(); written != nil {
		v.Read(new(*written))
	}
}
