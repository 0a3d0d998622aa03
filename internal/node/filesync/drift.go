package filesync

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// drift is what `server add`, `server remove` and rollbacks have changed, and the files lack. Each
// host derives it from the revisions, and stores it, because the cluster keeps only the last ones.
// It is immutable.
type drift struct {
	Seen  change // It covers the revisions up to this one.
	Since uint64 // the index of the last revision that a file, an apply or a restore has made

	// Source is the sum of this host's file, if that file with the drift is the running configuration.
	Source string `json:",omitempty"`

	Servers    map[string]string   `json:",omitempty"` // by "backend/server", the address in the files; "": they lack it
	RolledBack map[string][]string `json:",omitempty"` // by block, the sums of its undone versions; "": its absence

	// Rollbacks has the index of the rollback of each block in RolledBack. Rollbacks that share a
	// block count as the later one.
	Rollbacks map[string]uint64 `json:",omitempty"`
}

func (d *drift) any() bool { return d != nil && len(d.Servers)+len(d.RolledBack) > 0 }

func (d *drift) clone() *drift {
	next := *d
	next.Servers, next.RolledBack = map[string]string{}, map[string][]string{}
	maps.Copy(next.Servers, d.Servers)
	maps.Copy(next.RolledBack, d.RolledBack)
	next.Rollbacks = map[string]uint64{}
	for name := range d.RolledBack {
		next.Rollbacks[name] = d.Rollbacks[name]
	}
	return &next
}

// revision is a stored configuration, which is parsed only if that is needed.
type revision struct {
	state.ConfigRevision
	conf   *config.Config
	parses *config.Parses
}

func (r *revision) id() change { return change{r.Index, r.At.UnixNano()} }

func (r *revision) config() *config.Config {
	if r.conf == nil {
		r.conf, _ = r.parses.Stored(r.Text)
	}
	return r.conf
}

// addresses returns the address of each server, by "backend/server".
func addresses(c *config.Config) map[string]string {
	all := map[string]string{}
	if c != nil {
		for _, b := range c.Backends {
			for _, s := range b.Servers {
				all[b.Name+"/"+s.Name] = s.Where()
			}
		}
	}
	return all
}

// movedServers returns the servers that after has added, removed or moved, with their addresses in
// before.
func movedServers(before, after *config.Config) map[string]string {
	was, is := addresses(before), addresses(after)
	for key := range is {
		if _, had := was[key]; !had {
			was[key] = ""
		}
	}
	maps.DeleteFunc(was, func(key, address string) bool { return is[key] == address })
	return was
}

// follow returns d after the revisions of v. d may be nil. last is the revision d.Seen, or nil if
// this process has not seen it. loaded is the text that this host has loaded last.
func (d *drift) follow(v *state.View, last *revision, loaded string, parses *config.Parses) *drift {
	var all []*revision
	for _, r := range v.Revisions {
		all = append(all, &revision{ConfigRevision: r, parses: parses})
	}
	all = append(all, currentRevision(v, parses))
	seen := slices.IndexFunc(all, func(r *revision) bool { return d != nil && r.id() == d.Seen })
	switch {
	case seen < 0:
		d, seen = d.bridge(last, all[0], loaded), 0
	case last != nil && last.id() == d.Seen:
		d, all[seen] = d.clone(), last
	default:
		d = d.clone()
	}
	for i := seen + 1; i < len(all); i++ {
		d.step(v, all[:i+1])
		all[i-1].conf = nil
	}
	d.Seen = all[len(all)-1].id()
	return d
}

func currentRevision(v *state.View, parses *config.Parses) *revision {
	if v.ConfigError != nil {
		return &revision{ConfigRevision: v.Revision, parses: parses}
	}
	return &revision{v.Revision, v.Config, parses}
}

// bridge returns the drift at the oldest stored revision, for a host that has missed those before
// it. If only servers have changed meanwhile, and not by a file, commands count as the cause.
func (d *drift) bridge(last, oldest *revision, loaded string) *drift {
	fresh := (&drift{Since: oldest.Index}).clone()
	if oldest.Number == 1 || strings.HasPrefix(oldest.Author, AuthorPrefix) || oldest.config() == nil {
		return fresh
	}
	from, next := &revision{ConfigRevision: state.ConfigRevision{Text: []byte(loaded)}, parses: oldest.parses}, fresh.clone()
	if d != nil && last != nil && last.Number < oldest.Number {
		from, next = last, d.clone()
	}
	if from.config() == nil {
		return fresh
	}
	moved := movedServers(from.config(), oldest.config())
	text, _ := repeatServerEdits(from.parses, from.Text, from.config(), from.config(), oldest.config(), moved)
	if !sameConfiguration(oldest.parses, text, oldest.config()) {
		return fresh
	}
	next.noteServers(moved, oldest.config())
	return next
}

func sameConfiguration(parses *config.Parses, text []byte, running *config.Config) bool {
	conf, _ := parses.Stored(text)
	return conf != nil && len(config.Diff(running, conf)) == 0
}

// step changes d, which must be a clone, by the last of these revisions of v.
func (d *drift) step(v *state.View, all []*revision) {
	r, before := all[len(all)-1], all[len(all)-2]
	if strings.HasPrefix(r.Author, AuthorPrefix) {
		d.Since, d.Source = r.Index, ""
		d.dropChanged(before, r)
		return
	}
	// The state records only for its newest revision whether it is a rollback. An older one counts as
	// such if it has returned to a previous text.
	isNewest := r.Number == v.Revision.Number
	_, undone := v.HadText(before.Text)
	returns := slices.ContainsFunc(all[:len(all)-1], func(o *revision) bool { return bytes.Equal(o.Text, r.Text) })
	switch moved := movedServers(before.config(), r.config()); {
	case isNewest && undone:
		d.noteRollback(before, r)
	case isServerEdit(before, r, moved):
		d.noteServers(moved, r.config())
	case !isNewest && returns:
		d.noteRollback(before, r)
	default: // After an apply or a restore, the next changed file counts as it is.
		*d = *(&drift{Since: r.Index}).clone()
	}
}

// isServerEdit reports whether r has the very text that `server add` or `server remove` makes of
// the revision before it. A revision does not record its command, so an apply of that text counts
// too.
func isServerEdit(before, r *revision, moved map[string]string) bool {
	if len(moved) != 1 || before.config() == nil || r.config() == nil {
		return false
	}
	key := slices.Collect(maps.Keys(moved))[0]
	with, without := before, r
	if moved[key] == "" {
		with, without = r, before
	}
	for _, b := range with.config().Backends {
		name, has := strings.CutPrefix(key, b.Name+"/")
		if !has || b.Server(name) == nil {
			continue
		}
		added, _ := r.parses.AddServer(without.Text, b.Name, name, b.Server(name).Where(), 0) // After an error it equals no text.
		if bytes.Equal(added, with.Text) {
			return true
		}
		removed, _ := r.parses.RemoveServer(with.Text, b.Name, name)
		return bytes.Equal(removed, without.Text)
	}
	return false
}

func (d *drift) noteServers(moved map[string]string, now *config.Config) {
	is := addresses(now)
	for key, was := range moved {
		if _, known := d.Servers[key]; !known {
			d.Servers[key] = was
		}
		if d.Servers[key] == "" && is[key] == "" {
			delete(d.Servers, key)
		}
	}
}

func (d *drift) noteRollback(before, r *revision) {
	moved := movedServers(before.config(), r.config())
	ofCommands := maps.Clone(moved)
	maps.DeleteFunc(ofCommands, func(key, _ string) bool { _, known := d.Servers[key]; return !known })
	undone := before.Text
	if len(ofCommands) > 0 && before.config() != nil && r.config() != nil {
		// To undo a command is no change of a block that the files have.
		undone, _ = repeatServerEdits(r.parses, undone, before.config(), before.config(), r.config(), ofCommands)
		is := addresses(r.config())
		maps.DeleteFunc(d.Servers, func(key, written string) bool {
			_, moves := ofCommands[key]
			return moves && is[key] == written
		})
		if sameConfiguration(r.parses, undone, r.config()) {
			return
		}
	}
	was, is := blocksOf(r.parses, undone), blocksOf(r.parses, r.Text)
	for _, name := range was.differing(is) {
		d.joinRollback(name, r.Index)
		sums, sum := d.RolledBack[name], was.byName[name].sum
		switch {
		case len(sums) > 0 && sums[0] == is.byName[name].sum: // It is as before its first rollback.
			delete(d.RolledBack, name)
		case !slices.Contains(sums, sum):
			d.RolledBack[name] = append(slices.Clip(sums), sum)
		}
	}
}

// joinRollback adds a block to a rollback, with the others of the block's previous rollback.
func (d *drift) joinRollback(name string, index uint64) {
	if _, again := d.RolledBack[name]; again {
		previous := d.Rollbacks[name]
		for other, at := range d.Rollbacks {
			if at == previous {
				d.Rollbacks[other] = index
			}
		}
	}
	d.Rollbacks[name] = index
}

// dropChanged forgets the servers and blocks that the file behind r has changed.
func (d *drift) dropChanged(before, r *revision) {
	if len(d.Servers) > 0 {
		for key := range movedServers(before.config(), r.config()) {
			delete(d.Servers, key)
		}
	}
	if len(d.RolledBack) > 0 {
		for _, name := range blocksOf(r.parses, before.Text).differing(blocksOf(r.parses, r.Text)) {
			delete(d.RolledBack, name)
		}
	}
}

// caughtUp returns d without what a newly loaded file has as it runs. If the file later returns to
// its previous version of such a server or block, that is an edit like any other.
func (d *drift) caughtUp(file []byte, running *revision) *drift {
	d = d.clone()
	if len(d.Servers) > 0 {
		conf, _ := running.parses.Stored(file)
		written := addresses(conf)
		maps.DeleteFunc(d.Servers, func(key, was string) bool { return written[key] != was })
	}
	if len(d.RolledBack) > 0 {
		conf, _ := running.parses.Stored(file)
		if conf != nil && running.config() != nil {
			file, _ = repeatServerEdits(running.parses, file, conf, conf, running.config(), d.Servers)
		}
		lacking := blocksOf(running.parses, file).differing(blocksOf(running.parses, running.Text))
		maps.DeleteFunc(d.RolledBack, func(name string, _ []string) bool { return !slices.Contains(lacking, name) })
	}
	return d
}
