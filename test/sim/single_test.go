package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/state"
)

const database = `
backend "db" {
  balance = "single"
  check "script" {
    name     = "db"
    interval = "500ms"
    fall     = 2
  }
  server "db1" { address = "198.51.100.31:3306" }
  server "db2" { address = "198.51.100.32:3306" }
  server "db3" { address = "198.51.100.33:3306" }
}
frontend "db" {
  vip     = "public"
  tcp     = 3306
  backend = "db"
  timeouts { client = "1h" }
}
`

// withDatabase runs f when all nodes send the clients of the backend to its first server. The world
// fails whenever two nodes are open to different servers.
func withDatabase(t *testing.T, seed uint64, size int, f func(w *World)) {
	inBubble(t, seed, size, func(w *World, c *Clients) {
		if err := c.Apply(w.Leader(), edge+database); err != nil {
			w.Fatalf("apply: %v", err)
		}
		w.allUse("db1", 5*time.Second, w.Nodes...)
		f(w)
	})
}

func (w *World) allUse(server string, limit time.Duration, nodes ...*Node) time.Duration {
	return w.Until(fmt.Sprintf("%d nodes to use %q", len(nodes), server), limit, func() bool {
		for _, n := range nodes {
			if w.database.usedBy(n) != server {
				return false
			}
		}
		return true
	})
}

func (w *World) except(n *Node) (others []*Node) {
	for _, o := range w.Nodes {
		if o != n {
			others = append(others, o)
		}
	}
	return others
}

func TestSingleMovesOnceAndStaysThroughARestartOfAllNodes(t *testing.T) {
	withDatabase(t, 90, 3, func(w *World) {
		w.database.fail("db1", true)
		w.allUse("db2", 1200*time.Millisecond, w.Nodes...) // Two checks fail within a second.
		w.database.fail("db1", false)
		w.Run(5 * time.Second)
		w.allUse("db2", 0, w.Nodes...)
		for _, n := range w.Nodes {
			n.powerOff()
		}
		for _, n := range w.Nodes {
			n.boot()
		}
		w.allUse("db2", 20*time.Second, w.Nodes...)
		w.Settled(20 * time.Second)

		c := w.Nodes[1].client()
		defer c.Close()
		if s, err := c.PromoteServer(context.Background(), "db", "db3"); err != nil || s.Chosen == nil {
			w.Fatalf("promote: got %+v, %v", s, err)
		}
		w.allUse("db3", 0, w.Nodes...)
		w.database.fail("db1", true)
		w.Run(2 * time.Second)
		if _, err := c.PromoteServer(context.Background(), "db", "db1"); err == nil || !strings.Contains(err.Error(), "only 0 of 3 nodes") {
			w.Fatalf("promote a server that is down: got %v", err)
		}
	})
}

// The leader is cut off together with the chosen server, which the others find down.
func TestSingleClosesOnANodeThatIsCutOffBeforeTheOthersMove(t *testing.T) {
	withDatabase(t, 91, 3, func(w *World) {
		alone := w.Leader()
		w.Partition(alone)
		w.database.fail("db1", true, w.except(alone)...)
		w.database.fail("db2", true, alone)
		w.allUse("db2", 6*time.Second, w.except(alone)...)
		w.Run(10 * time.Second)
		w.allUse("", 0, alone)
		if got := fmt.Sprint(alone.report().Alarms); !strings.Contains(got, "no quorum") {
			w.Fatalf("the node's alarms do not name the cause: %s", got)
		}
		w.Heal()
		w.allUse("db2", 10*time.Second, w.Nodes...)
	})
}

func TestSingleKeepsItsServerWhenOneNodeLosesItOrANodeIsLost(t *testing.T) {
	withDatabase(t, 92, 3, func(w *World) {
		blind := w.Holder("public")
		w.database.fail("db1", true, blind)
		takenOver(w, "public", blind, 15*time.Second)
		w.database.fail("db1", false)
		w.Run(3 * time.Second)
		lost := w.Leader()
		lost.powerOff()
		w.Run(10 * time.Second)
		w.allUse("db1", 0, w.except(lost)...)
		if n := w.database.closings(); n > 0 {
			w.Fatalf("connections were closed %d times", n)
		}
		// The lost node's lease has ended long ago, so nothing waits for it.
		w.database.fail("db1", true)
		w.allUse("db2", 1200*time.Millisecond, w.except(lost)...)
	})
}

// Either node of a pair stays with the chosen server by itself, so neither may choose another.
func TestSingleInAPairChangesOnlyWithBothNodes(t *testing.T) {
	withDatabase(t, 93, 2, func(w *World) {
		voter := w.Leader()
		w.Run(time.Second)
		w.Partition(voter)
		w.database.fail("db1", true)
		w.Run(20 * time.Second)
		w.allUse("db1", 0, w.Nodes...)
		w.Heal()
		w.allUse("db2", 15*time.Second, w.Nodes...)
	})
}

func TestSingleNeverHasTwoServersUnderRandomPartitions(t *testing.T) {
	seeds, steps := 2, 25
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		seeds = 40
	}
	for seed := range uint64(seeds) {
		withDatabase(t, 1000+seed, 2+int(seed%4), func(w *World) {
			w.voteMoves = len(w.Nodes) == 2
			r := rand.New(rand.NewPCG(seed, 1))
			node := func() *Node { return w.Nodes[r.IntN(len(w.Nodes))] }
			for range steps {
				switch r.IntN(14) {
				case 0:
					w.Partition(node(), node())
				case 1:
					w.Cut(node(), node(), cutAll)
				case 2:
					w.Heal()
				case 3:
					n := node()
					n.powerOff()
					n.bootSlowly(time.Duration(r.IntN(5000)) * time.Millisecond)
				case 4: // One node is cut off, and only it can reach the server that it uses.
					n := node()
					w.Partition(n)
					w.database.fail(w.database.usedBy(n), true, w.except(n)...)
				case 5:
					w.database.fail(w.database.usedBy(node()), true)
				case 6:
					w.Cut(node(), node(), []cut{cutStreams, cutDatagrams}[r.IntN(2)])
				case 7, 8:
					_ = node().setText([]string{edge, edge + database, edge + renamedDatabase}[r.IntN(3)])
				case 9:
					_ = node().commitWithin(time.Second, state.SetNode{Name: w.Nodes[r.IntN(2)].Name, Drained: r.IntN(2) == 0, Drain: time.Minute})
				case 10:
					node().disk.hang(time.Duration(r.IntN(8000)) * time.Millisecond)
				default:
					for _, server := range []string{"db1", "db2", "db3"} {
						w.database.fail(server, false)
					}
				}
				w.Run(time.Duration(r.IntN(4000)) * time.Millisecond)
			}
			w.Heal()
			w.database.fail("db1", true)
			w.database.fail("db2", true)
			w.database.fail("db3", false)
			w.Until("the last change", time.Minute, func() bool { return node().setText(edge+database) == nil })
			w.allUse("db3", 30*time.Second, w.Nodes...)
		})
	}
}

var renamedDatabase = strings.NewReplacer(`backend "db"`, `backend "orders"`, `backend = "db"`, `backend = "orders"`).Replace(database)

func (n *Node) commitWithin(limit time.Duration, cmd state.Command) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return n.node.Propose(ctx, cmd)
}

// setText commits a configuration without waiting for any node to run it.
func (n *Node) setText(text string) error {
	c, diags := config.Parse("skein.hcl", []byte(text))
	if c == nil {
		n.w.Fatalf("parse: %v", diags)
	}
	return n.commitWithin(time.Second, state.SetConfig{Text: c.Text, Scope: state.ScopeOf(c), BasedOn: n.view().Revision.Number})
}

func (w *World) mustSetText(text string) {
	if err := w.Leader().setText(text); err != nil {
		w.Fatalf("apply: %v", err)
	}
}

// moveToSecond leaves the clients with db2, and all servers healthy.
func (w *World) moveToSecond() {
	w.database.fail("db1", true)
	w.allUse("db2", 6*time.Second, w.Nodes...)
	w.database.fail("db1", false)
	w.Run(3 * time.Second)
}

// keepsSessions fails if a node closes connections to the database during f.
func (w *World) keepsSessions(f func()) {
	before := w.database.closings()
	f()
	if n := w.database.closings() - before; n > 0 {
		w.Fatalf("connections were closed %d times", n)
	}
}

// The sessions under the former name end only when the writer changes, also on a node that was cut
// off before it heard of the new name.
func TestSingleKeepsItsWriterAndItsSessionsWhenRenamed(t *testing.T) {
	withDatabase(t, 94, 3, func(w *World) {
		w.moveToSecond()
		w.keepsSessions(func() {
			w.mustSetText(edge + renamedDatabase)
			w.Run(5 * time.Second)
		})
		if got := w.Leader().report().Chosen["orders"]; got != "db2" {
			w.Fatalf("the renamed backend uses %q, want db2", got)
		}
		alone := w.except(w.Leader())[0]
		w.Partition(alone)
		w.mustSetText(edge + strings.ReplaceAll(renamedDatabase, "orders", "third"))
		w.Run(time.Second)
		w.database.fail("db2", true, w.except(alone)...)
		w.allUse("db1", 8*time.Second, w.except(alone)...)
	})
}

func TestSingleClosesWhenRemovedAndARollbackBringsTheWriterBack(t *testing.T) {
	withDatabase(t, 95, 3, func(w *World) {
		w.moveToSecond()
		for _, pause := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond, time.Second, 10 * time.Second} {
			w.mustSetText(edge)
			w.Run(pause)
			if pause >= time.Second {
				w.allUse("", 0, w.Nodes...)
			}
			w.mustSetText(edge + database)
			w.Run(time.Second)
			w.allUse("db2", 0, w.Nodes...)
		}
	})
}

func TestSingleBearsLostPackets(t *testing.T) {
	withDatabase(t, 96, 3, func(w *World) {
		lose := func(what cut, long time.Duration) {
			for _, o := range w.Nodes[1:] {
				w.Cut(w.Nodes[0], o, what)
				w.Cut(o, w.Nodes[0], what)
			}
			w.Run(long)
		}
		w.keepsSessions(func() {
			lose(cutDatagrams, 5*time.Second)
			for range 3 { // TCP takes longer to recover than the heartbeats do.
				w.Heal()
				lose(cutStreams, 4100*time.Millisecond)
				lose(cutAll, 2*time.Second)
			}
			w.Heal()
			lose(cutStreams, time.Second)
		})
		// Heartbeats do not keep a former choice alive.
		w.database.fail("db1", true)
		w.allUse("db2", 8*time.Second, w.Nodes[1:]...)
	})
}

func TestSingleIgnoresANodeThatHasJoinedAndNotStarted(t *testing.T) {
	for size := 1; size <= 3; size++ {
		withDatabase(t, 97, size, func(w *World) {
			started := w.Nodes
			c := started[0].client()
			defer c.Close()
			w.keepsSessions(func() {
				for _, name := range []string{"new1", "new2", "new3"} {
					token, err := c.NewToken(context.Background(), document.TokenRequest{Role: "balancer"})
					if err == nil {
						_, err = cluster.Join(context.Background(), w.host(name, config.Balancer).newcomer(), started[0].addr, token.Token)
					}
					if err != nil {
						w.Fatalf("join: %v", err)
					}
				}
				w.Run(6 * time.Second)
			})
			w.database.fail("db1", true)
			w.allUse("db2", 1200*time.Millisecond, started...)
		})
	}
}

// The standby of a pair loses all servers, is drained and switched off. It must not reopen the former
// server when it boots without a network.
func TestSingleInAPairGoesOnWithoutADrainedNode(t *testing.T) {
	withDatabase(t, 98, 2, func(w *World) {
		voter := w.Leader()
		standby := w.other(voter)
		w.keepsSessions(func() {
			w.database.fail("db1", true, standby)
			w.Run(3 * time.Second)
			if err := voter.commitWithin(time.Second, state.SetNode{Name: standby.Name, Drained: true, Drain: time.Minute}); err != nil {
				w.Fatalf("drain: %v", err)
			}
			w.Run(5 * time.Second)
		})
		standby.powerOff()
		w.database.fail("db1", true)
		w.allUse("db2", 5*time.Second, voter)
		w.Partition(standby)
		standby.boot()
		w.Run(10 * time.Second)
		w.Heal()
		w.allUse("db2", 10*time.Second, w.Nodes...)
	})
}

func TestSingleInAPairReopensItsStoredServerWithoutALeader(t *testing.T) {
	withDatabase(t, 99, 2, func(w *World) {
		w.moveToSecond()
		voter := w.Leader()
		survivor := w.other(voter)
		voter.powerOff()
		for range 2 {
			survivor.powerOff()
			survivor.boot()
			w.allUse("db2", 8*time.Second, survivor)
		}
	})
}

// A keeper whose file has the former server would reopen it after a power cut.
func TestSingleWaitsForTheDiskOfAKeeperAndOfNoOtherNode(t *testing.T) {
	for size, want := range map[int]string{2: "", 3: "db2"} {
		withDatabase(t, 100, size, func(w *World) {
			w.Run(time.Second)
			w.except(w.Leader())[0].disk.hang(8 * time.Second)
			w.database.fail("db1", true)
			w.Run(6 * time.Second)
			w.allUse(want, 0, w.Nodes...)
			w.allUse("db2", 5*time.Second, w.Nodes...)
		})
	}
}

func TestSingleStaysOpenOnANodeThatMissesAChangeOfTheVoters(t *testing.T) {
	withDatabase(t, 101, 3, func(w *World) {
		w.keepsSessions(func() {
			w.except(w.Leader())[1].disk.hang(20 * time.Second)
			w.Join("lb4", config.Balancer)
			w.Run(15 * time.Second)
		})
	})
}

// The survivor keeps its sessions through the takeover, and may choose afterwards. The other nodes
// return with the former server in their logs and files, and must not open it.
func TestSingleChoosesAfterATakeover(t *testing.T) {
	need.FullRun(t)
	for _, c := range []struct{ size, survivor int }{{2, 0}, {2, 1}, {3, 2}} {
		inSite(t, 102, c.size, func(w *World, _ *Clients) {
			w.mustSetText(serve + edge + database)
			w.Run(2 * time.Second)
			survivor := w.Nodes[c.survivor]
			for _, n := range w.except(survivor) {
				n.powerOff()
			}
			w.Run(10 * time.Second)
			w.keepsSessions(func() {
				w.succeeds("take over", survivor.takeOver())
				w.Run(5 * time.Second)
			})
			w.allUse("db1", 0, survivor)
			w.database.fail("db1", true)
			w.allUse("db2", 6*time.Second, survivor)
			w.database.fail("db1", false)
			w.keepsSessions(func() {
				for _, n := range w.except(survivor) {
					n.boot()
				}
				w.allUse("db2", 30*time.Second, w.Nodes...)
				w.Run(10 * time.Second)
			})
		})
	}
}
