package sim

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/test/life"
)

var simLives = flag.Int("sim.lives", 0, "play this many lives of a pair (0: a few)")

// Every fifth pair has balance = "single", for which the world fails on two writers.
func TestTheLifeOfAPair(t *testing.T) {
	need.FullRun(t)
	var p played
	p.seeds(t, 200, 3, *simLives, func(t *testing.T, seed uint64) {
		head := ""
		if seed%5 == 0 {
			head = database
		}
		inEstate(t, seed, 2, head, func(e *estate) {
			e.split = true
			e.replicas.forked.Store(true)
			pair := simulatedPair{e}
			pair.Write(0, life.First)
			pair.Write(1, life.First)
			e.start(e.hosts...)
			e.whole(0)
			e.run(2 * time.Second)
			life.Play(newStoringPair(t, pair), seed, 8, head != "")
		})
	})
}

// simulatedPair implements life.Pair.
type simulatedPair struct{ *estate }

const lifeText = `backend "a" {
  server "s" { address = "198.51.100.1:%d" }
}
backend "b" {
  server "s" { address = "198.51.100.2:%d" }
}
`

func readLifeText(text []byte) (t life.Text) {
	_, _ = fmt.Sscanf(string(text), lifeText, &t[0], &t[1]) // Any other text is the zero Text.
	return t
}

func (p simulatedPair) Write(i int, t life.Text) {
	p.hosts[i].put("edge.hcl", fmt.Sprintf(lifeText, t[0], t[1])+p.head+lifeObjects+edge)
}

func (p simulatedPair) Reload(i int) bool {
	state := p.hosts[i].reload().State
	return state != "" && state != document.FileRefused
}

func (p simulatedPair) Restart(i int)                     { p.hosts[i].restart() }
func (p simulatedPair) PowerOff(i int)                    { p.hosts[i].off() }
func (p simulatedPair) Boot(i int)                        { p.start(p.hosts[i]) }
func (p simulatedPair) Wipe(i int)                        { p.hosts[i].wipe() }
func (p simulatedPair) Damage(i int)                      { p.damage(p.hosts[i], "raft.db") }
func (p simulatedPair) Sleep(d time.Duration)             { p.run(d) }
func (p simulatedPair) Await(what string, ok func() bool) { p.await(what, ok) }
func (p simulatedPair) Whole() bool                       { return p.isWhole(0) }

func (p simulatedPair) Stage(i int) {
	peer := p.hosts[1-i]
	staging, before := p.stage(p.hosts[i]), peer.view().LastChange()
	p.check(os.RemoveAll(filepath.Join(staging.dir, "set-aside")))
	p.start(staging)
	p.await("the copy sets its data aside", func() bool { return staging.setAside("cluster") })
	staging.off()
	if peer.view().LastChange() != before {
		p.Fatalf("the copy has changed production")
	}
}

// Cut also hides the writer from one host, which would then like to choose another.
func (p simulatedPair) Cut(cut bool) {
	p.database.fail("db1", false)
	p.pair.heal()
	if cut {
		p.pair.split()
		p.database.fail("db1", true, p.hosts[p.rng.IntN(2)].Node)
	}
}

func (p simulatedPair) Runs(i int) life.Text {
	if h := p.hosts[i]; h.up && len(h.report().Files) > 0 {
		return readLifeText(h.view().Revision.Text)
	}
	return life.Text{}
}

func (p simulatedPair) Saved(i int, t life.Text) bool {
	paths, err := filepath.Glob(filepath.Join(p.hosts[i].dir, "lost-changes", "*", "config.hcl"))
	p.check(err)
	return p.hosts[i].alarm("changes_lost") && slices.ContainsFunc(paths, func(path string) bool {
		text, err := os.ReadFile(path)
		return err == nil && readLifeText(text) == t
	})
}
