package filesync

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// Version 0.11.0 wrote the servers of commands into the running text, and merged them and the
// rolled-back blocks into each reloaded file. This file keeps a reload from dropping those silently.

// maxNamed bounds the changes that a refusal names.
const maxNamed = 10

// drift is what version 0.11.0 has kept on this host.
type drift struct {
	Servers, RolledBack map[string]json.RawMessage // by "backend/server", and by block

	// The file with the sum Source, and with these changes, is the revision Seen.
	Source string
	Seen   change
}

func (l loaded) merged() (d drift) {
	if l.Drift == nil || json.Unmarshal(*l.Drift, &d) != nil {
		return drift{}
	}
	return d
}

func (l loaded) hasMerged() bool {
	d := l.merged()
	return len(d.Servers)+len(d.RolledBack) > 0
}

// kept names such changes, if the running text is still this file with them.
func (a *attempt) kept() (all []string) {
	d := a.loaded.merged()
	if d.Source != a.sum || d.Seen.Index != a.view.Revision.Index {
		return nil
	}
	for _, server := range slices.Sorted(maps.Keys(d.Servers)) {
		all = append(all, "server "+server)
	}
	return append(all, slices.Sorted(maps.Keys(d.RolledBack))...)
}

// runsMergedText reports whether the running text may have such changes. Another host may have
// made them, so the other hosts and the revisions count too.
func (a *attempt) runsMergedText(ctx context.Context) bool {
	v := a.view
	if kind := v.KindOf(v.Revision); kind == state.ByApply || kind == state.ByRestore || a.loaded.Sum == a.stored.sum {
		return false
	}
	for r, stored := v.Revision, true; stored && textSum(r.Text) != a.loaded.Sum; r, stored = v.FormerRevision(r.Number - 1) {
		if kind := v.KindOf(r); kind == state.ByServerCommand {
			return true
		} else if kind == state.ByApply || kind == state.ByRestore {
			break
		}
	}
	keeps := func(n document.NodeStatus) bool { return fileOf(n, configurationObject).Keeps }
	return a.loaded.hasMerged() || slices.ContainsFunc(a.peers.others(ctx), keeps)
}

// mergedObjection refuses a file that lacks such changes. base is its previous version on this
// host.
func (a *attempt) mergedObjection(ctx context.Context, base, next *config.Config) *document.Error {
	// The entries of later commands outrank all these texts, so their servers make no difference.
	v, running := a.view, a.view.Config
	base, next = v.WithServers(base), v.WithServers(next)
	var lost []string
	note := func(what string) {
		if len(lost) < maxNamed && !slices.Contains(lost, what) {
			lost = append(lost, what)
		}
	}
	compare := func(undone *config.Config) {
		for _, r := range config.Repeated(running, undone, next, slices.Values([]*config.Config{})) {
			note(document.RolledBackOf(0, 0, config.Repetition{Kind: r.Kind, Object: r.Object, Setting: r.Setting}).Describe(""))
		}
	}
	compare(base)
	// A file that replaces servers corrects a rollback, but it must not drop those of commands.
	byCommand := func(r state.ConfigRevision) bool { return v.KindOf(r) == state.ByServerCommand }
	if len(a.loaded.merged().Servers) > 0 || byCommand(v.Revision) || slices.ContainsFunc(v.Revisions, byCommand) {
		for _, c := range reverted(running, base, next) {
			if c.Kind == config.Removed && len(lost) == 0 {
				note("the removal of " + c.Object)
			}
		}
	}
	// This host may never have loaded what was rolled back.
	for r, stored := v.Revision, true; stored; r, stored = v.FormerRevision(r.Number - 1) {
		if undone, ok := v.FormerRevision(r.Number - 1); ok && v.KindOf(r).IsRollback() && r.Index >= a.loaded.Change.Index {
			if conf, _ := a.opts.Parses.Stored(undone.Text); conf != nil {
				compare(v.WithServers(conf))
			}
		}
	}
	if lost == nil {
		return nil
	}
	if refusal := a.rolledBackRefusal(ctx); refusal != nil {
		return refusal
	}
	return document.Errorf(document.CodeConflict,
		"copy those parts from `skein show` into the file, or give them up with `"+a.result.Command+"`",
		"it would undo server commands or rollbacks that the previous version of skein kept, by %s", strings.Join(lost, "; "))
}
