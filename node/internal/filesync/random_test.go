package filesync

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// version is a text with three independent settings. The last is the only written server of a pool.
type version [3]int

func (v version) text() string {
	return sites(v[0], v[1]) + fmt.Sprintf("site \"http://shop.test\" { servers = \"192.0.2.1:%d\" }\n", v[2])
}

// value is one setting of a version.
type value struct{ index, is int }

// modelRevision is what the manual promises about a revision. It shares no code with skein.
type modelRevision struct {
	version
	rolledBack map[value]bool // A reload refuses these.
	isRollback bool
	isOpen     bool      // A rollback has come since the last reload.
	byCommand  bool      // An apply or a restore has brought the text.
	undone     []version // It has gone back to a text from before these.
}

// week draws what a team does to a pair whose hosts get the same files.
type week struct {
	hosts  []*host // in the order of a deployment
	dice   *rand.Rand
	serial int

	file, loaded         version
	loadedAt, revertedAt int            // These count the revisions at that time.
	wasRefused           map[*host]bool // for a rolled-back change
	revisions            []modelRevision
	addedTo              map[string]int // the written server beside which each one was added
	backups              map[version]*document.Backup
	trace                []string

	// Below level 14, the rollback of a rollback looks like an apply once a revision follows it. So
	// what a later apply has changed is not exactly known, and the week has none.
	kindsAreLost bool
}

func (w *week) running() modelRevision { return w.revisions[len(w.revisions)-1] }

func (w *week) edited(v version) version {
	w.serial++
	i := w.dice.IntN(len(v))
	v[i] = w.serial
	if w.dice.IntN(2) == 0 { // A commit is reverted.
		v[i] = w.revisions[w.dice.IntN(len(w.revisions))].version[i]
	}
	return v
}

// follow is an apply or a restore, which ends a rollback for the values that it brings back.
func (w *week) follow(v version) {
	left := maps.Clone(w.running().rolledBack)
	maps.DeleteFunc(left, func(s value, _ bool) bool { return v[s.index] == s.is })
	w.revisions = append(w.revisions, modelRevision{version: v, rolledBack: left, isOpen: w.running().isOpen, byCommand: true})
}

// undoesCommand reports whether the file would undo a change of an apply or a restore that the hosts
// have never loaded. A third server replaces that of the command too.
func (w *week) undoesCommand() bool {
	running := w.running()
	if !running.byCommand || slices.Contains(running.undone, w.loaded) {
		return false
	}
	at := len(w.revisions)
	for at > max(w.loadedAt, 1) { // A rollback skips the revision before it.
		at--
		if w.revisions[at].isRollback {
			at--
		}
	}
	base := w.revisions[at-1].version
	for i, is := range running.version {
		if base[i] != is && (w.file[i] == base[i] || i == 2 && w.file[i] != is) {
			return true
		}
	}
	return false
}

// load reloads or restarts a host.
func (w *week) load(h *host, restart bool) {
	changed := w.file != w.loaded && w.file != w.running().version
	rolledBack := false
	for i, is := range w.file {
		rolledBack = rolledBack || changed && w.running().rolledBack[value{i, is}]
	}
	refused := rolledBack || changed && w.undoesCommand()
	reverted := w.file == w.running().version && w.running().isOpen && (w.file != w.loaded || w.wasRefused[h] || w.revertedAt == len(w.revisions))
	if rolledBack {
		w.wasRefused[h] = true
	}
	if changed && !refused || reverted {
		w.revisions, w.loaded = append(w.revisions, modelRevision{version: w.file}), w.file
		w.loadedAt = len(w.revisions)
		clear(w.wasRefused)
	}
	if restart {
		h.follower.NoteStop()
		h.start()
		return
	}
	results, err := h.follower.Reload(h.Context(), Request{})
	h.must(err)
	if got := results[0]; (got.State == document.FileRefused) != refused {
		h.Fatalf("the reload of %v gives %s (%v) after %+v; %v was loaded at revision %d", w.file, got.State, got.Error, w.revisions, w.loaded, w.loadedAt)
	} else if changed && !refused {
		h.wantRunning(w.file.text())
	}
}

func (w *week) rollBack(h *host) {
	undone, back := w.running(), w.revisions[len(w.revisions)-2]
	next := modelRevision{version: back.version, rolledBack: map[value]bool{}, isRollback: true}
	next.isOpen, next.byCommand, next.undone = true, back.byCommand, []version{undone.version}
	maps.Copy(next.rolledBack, back.rolledBack)
	for i, is := range undone.version {
		if is != back.version[i] && !undone.isRollback {
			next.rolledBack[value{i, is}] = true
		}
	}
	w.revisions = append(w.revisions, next)
	w.kindsAreLost = w.kindsAreLost || undone.isRollback && h.view().Level() < state.EntryLevel
	h.rollBack()
}

func (w *week) step() {
	h := w.hosts[w.dice.IntN(2)]
	pool, added := w.running().version[2], slices.Collect(maps.Keys(h.view().ServerEntries))
	switch action := w.dice.IntN(12); {
	case action < 4:
		w.file = w.edited(w.file)
		restart := w.dice.IntN(4) == 0
		for _, h := range w.hosts {
			h.write(edge, w.file.text())
		}
		for _, h := range w.hosts {
			w.load(h, restart)
		}
	case action < 5:
		w.load(h, w.dice.IntN(2) == 0)
	case action < 7 && len(w.revisions) > 1 && w.running().version != w.revisions[len(w.revisions)-2].version:
		w.rollBack(h)
	case action < 9 && w.kindsAreLost:
	case action < 8:
		w.serial++
		v := []version{w.file, w.running().version}[w.dice.IntN(2)]
		v[w.dice.IntN(len(v))] = w.serial
		w.follow(v)
		h.applyAs("other.hcl", v.text())
	case action < 9:
		backup, err := h.api().Backup(h.Context())
		h.must(err)
		w.backups[w.running().version] = backup
		if v := w.revisions[w.dice.IntN(len(w.revisions))].version; w.backups[v] != nil && v != w.running().version {
			_, err = h.api().Restore(h.Context(), document.RestoreRequest{Backup: *w.backups[v], BasedOn: &h.view().Revision.Number})
			h.must(err)
			w.follow(v)
		}
	case h.view().Level() >= state.EntryLevel:
		w.serial++
		name := fmt.Sprint("n", w.serial)
		_, err := h.api().AddServer(h.Context(), "shop.test", name, document.NewServer{Address: fmt.Sprint("192.0.2.2:", w.serial)})
		h.must(err)
		w.addedTo[name] = pool
	}
	awaitLooks()
	if w.file == w.running().version {
		if w.file != w.loaded || len(w.wasRefused) > 0 {
			w.revertedAt = len(w.revisions)
		}
		w.loaded, w.loadedAt = w.file, len(w.revisions)
		clear(w.wasRefused)
	}
	h.wantRunning(w.running().text())
	w.judgeServers(h, pool, added)
}

// judgeServers gets the pool and its added servers from before the step.
func (w *week) judgeServers(h *host, pool int, added []state.ServerKey) {
	v, now := h.view(), w.running().version[2]
	var names []string
	for _, s := range v.Config.Backend("shop.test").Servers[1:] {
		names = append(names, s.Name)
		if w.addedTo[s.Name] != now {
			h.Fatalf("%s was added to the pool %d, and serves in %d", s.Name, w.addedTo[s.Name], now)
		}
	}
	for _, k := range added {
		if pool == now && v.KindOf(v.Revision) != state.ByRestore && !v.KindOf(v.Revision).IsRollback() && !slices.Contains(names, k.Server) {
			h.Fatalf("%s has vanished from its pool", k)
		}
	}
	w.trace = append(w.trace, fmt.Sprint(v.Revision.Number, w.running().version, names))
}

// The running text is always one that somebody has supplied, byte for byte. A reload of a changed
// file runs that file, or is refused for a rolled-back change or for undoing an apply. The order of
// the hosts changes nothing.
func TestRandomReloadsRunWholeFiles(t *testing.T) {
	seeds := uint64(4)
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		seeds = 100
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var traces [2][]string
			for first := range traces {
				start := version{1, 1, 1}
				withFiles(t, bothLevels[seed%2], start.text(), func(a, b *host) {
					w := &week{
						hosts: [][]*host{{a, b}, {b, a}}[first], dice: rand.New(rand.NewPCG(seed, 1)), serial: 1, file: start, loaded: start,
						revisions: []modelRevision{{version: start}}, wasRefused: map[*host]bool{}, addedTo: map[string]int{}, backups: map[version]*document.Backup{},
					}
					for range 40 {
						w.step()
					}
					traces[first] = w.trace
				})
			}
			if !slices.Equal(traces[0], traces[1]) {
				t.Errorf("the order of the hosts matters:\n%q\n%q", traces[0], traces[1])
			}
		})
	}
}
