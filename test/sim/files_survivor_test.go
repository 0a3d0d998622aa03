package sim

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/state"
)

func drainServer(ctx context.Context, c *client.Client) error {
	_, err := c.SetServer(ctx, "shop", "s1", document.ServerRequest{State: new("drain")})
	return err
}

// The survivor has missed a revision. Its drain must not bring the older text back.
func TestAStaleSurvivorDisplacesNoConfiguration(t *testing.T) {
	inListedPair(t, "", func(e *estate, voter, survivor *listedHost) {
		survivor.off()
		e.write(2, voter)
		voter.reload()
		e.check(voter.flood(context.Background()))
		voter.off()
		survivor.more = func(n *config.Node) {
			n.Secrets = []config.SecretSource{{Name: "db", File: filepath.Join(survivor.etc, "db")}}
		}
		e.start(survivor)
		e.run(5 * time.Second)
		survivor.put("db", "from a watched file")
		e.run(15 * time.Second)
		err := survivor.call(func(ctx context.Context, c *client.Client) error {
			_, err := c.SetBans(ctx, document.BanRequest{Add: []string{"203.0.113.1"}})
			return err
		})
		if err == nil || len(survivor.view().Takeovers) > 0 {
			e.Fatalf("a routine write has taken over")
		}
		e.must(survivor, drainServer)
		e.start(voter)
		e.whole(2)
		e.await("the lost drain is shown", func() bool { return survivor.alarm("changes_lost") })
	})
}

// A pair is cut, and a deployment brings the first single backend to both sides.
func TestATextWithSingleTakesNothingOver(t *testing.T) {
	for _, tookOver := range []bool{false, true} {
		inListedPair(t, "", func(e *estate, voter, other *listedHost) {
			e.pair.split()
			e.database.fail("db1", true, other.Node)
			e.run(3 * time.Second)
			if tookOver {
				e.must(other, drainServer)
			}
			e.head = database
			e.write(2, voter, other)
			voter.reload()
			if got := other.reload(); got.State != document.FileRefused {
				e.Fatalf("the reload gives %q", got.State)
			}
			e.run(20 * time.Second)
			e.pair.heal()
			e.whole(2)
		})
	}
}

func TestTheLevelRisesOnlyForAChangeThatNeedsIt(t *testing.T) {
	inEstate(t, 1, 2, "", func(e *estate) {
		a, b := e.hosts[0], e.hosts[1]
		a.level, b.level = node.AutomaticLevel, node.AutomaticLevel
		e.start(a, b)
		e.whole(1)
		// A renamed site can keep its stick table only at the new level.
		rename := func(first string, level int) {
			e.run(10 * time.Second)
			site := "site \"http://" + first + ":8099, http://table.test:8099\" {\nbind = \"127.0.0.1\"\nservers = \"198.51.100.21:8080\"\nsticky \"table\" { key = client }\n}\n"
			a.put("edge.hcl", e.text(1)+site)
			if got := a.reload(); got.State != document.FileApplied || a.view().Level() != level {
				e.Fatalf("the first host %s gives %q (%v) at level %d, want level %d", first, got.State, got.Error, a.view().Level(), level)
			}
		}
		a.upgrade(state.Level)
		rename("one.test", node.AutomaticLevel)
		rename("two.test", node.AutomaticLevel)
		b.upgrade(state.Level)
		e.run(10 * time.Second)
		if got := a.view().Level(); got != node.AutomaticLevel {
			e.Fatalf("the upgrade alone has raised the level to %d", got)
		}
		rename("three.test", state.RenamedTableLevel)
	})
}

func TestTheLevelRisesOnlyForAWordThatNeedsIt(t *testing.T) {
	inEstate(t, 1, 2, "", func(e *estate) {
		a, b := e.hosts[0], e.hosts[1]
		a.level, b.level = node.AutomaticLevel, node.AutomaticLevel
		e.start(a, b)
		e.whole(1)
		const word = "acme { key = \"P-256\" }\n"
		reload := func(text string, want document.FileState, level int) document.FileResult {
			e.run(10 * time.Second)
			a.put("edge.hcl", text)
			got := a.reload()
			if got.State != want || a.view().Level() != level {
				e.Fatalf("got %q at level %d, want %q at %d", got.State, a.view().Level(), want, level)
			}
			return got
		}
		a.upgrade(state.Level)
		reload(e.text(2)+word, document.FileRefused, node.AutomaticLevel)
		b.upgrade(state.Level)
		reload(word, document.FileRefused, node.AutomaticLevel) // It would be an outage.
		reload(e.text(2), document.FileApplied, node.AutomaticLevel)
		if got := reload(e.text(3)+word, document.FileApplied, 15); !strings.Contains(got.Committed.Notes, "downgrade") {
			e.Fatalf("the notes are %q", got.Committed.Notes)
		}
		e.whole(3)
	})
}
