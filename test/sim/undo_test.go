package sim

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var simOperations = flag.Int("sim.operations", 0, "changes, rollbacks and looks at the history to play (0: a few)")

// past looks at the history through a node, and at the text of a former revision there. It returns that text, or "" when the node did not answer.
func (c *Clients) past(n *Node, rng *rand.Rand) string {
	cl := n.client()
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	h, err := cl.History(ctx)
	if err != nil {
		return ""
	}
	var kept []uint64
	before := uint64(1 << 62)
	for _, p := range h.Changes {
		if p.Revision == 0 {
			continue
		}
		if p.Revision >= before {
			c.w.violate("%s has revision %d before %d in its history", n.Name, p.Revision, before)
		}
		if before = p.Revision; p.Kept {
			kept = append(kept, p.Revision)
		}
	}
	if len(kept) == 0 {
		return ""
	}
	number := kept[rng.IntN(len(kept))]
	doc, err := cl.Revision(ctx, number)
	if err != nil {
		return "" // it was kept until a moment ago
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if text, ok := c.texts[number]; ok && text != doc.Text {
		c.w.violate("%s has another text for revision %d than was acknowledged", n.Name, number)
	}
	return doc.Text
}

// Operators change the configuration, bring back former ones and look at the history, through all nodes at once, while one leader after the other loses
// its power. Some order of all that explains what each of them was told, and what was acknowledged stands in every history.
func TestChangesAndRollbacksHaveOneOrder(t *testing.T) {
	total := int64(400)
	if os.Getenv("SKEIN_TEST_LONG") != "1" {
		total = 100
	}
	if *simOperations > 0 {
		total = int64(*simOperations)
	}
	inBubble(t, 71, 3, func(w *World, c *Clients) {
		var done, back, looks atomic.Int64
		var all sync.WaitGroup
		for i := range 6 {
			all.Go(func() {
				rng := rand.New(rand.NewPCG(71, uint64(i)))
				for done.Load() < total {
					n := w.Nodes[rng.IntN(len(w.Nodes))]
					switch text := ""; rng.IntN(5) {
					case 0:
						c.past(n, rng)
						looks.Add(1)
					case 1, 2:
						if text = c.past(n, rng); text != "" && c.Apply(n, text) == nil {
							back.Add(1)
						}
					default:
						_ = c.Apply(n, fmt.Sprintf("# change %d\n%s", c.next(), c.conf)) // what came of it is noted there
					}
					done.Add(1)
					time.Sleep(time.Duration(rng.IntN(20)) * time.Millisecond)
				}
			})
		}
		lost := 0
		for next := total / 4; done.Load() < total; w.Run(50 * time.Millisecond) {
			if done.Load() < next {
				continue
			}
			next += max(total/50, 100)
			if l := w.Leader(); l != nil {
				l.powerOff()
				w.Run(2 * time.Second)
				l.boot()
				lost++
			}
		}
		all.Wait()
		w.Settled(30 * time.Second)
		c.Check()
		t.Logf("%d operations, of them %d rollbacks that were acknowledged and %d looks; %d changes acknowledged, %d leaders lost", done.Load(), back.Load(), looks.Load(), c.acked, lost)
		if back.Load() == 0 || lost == 0 {
			w.Fatalf("%d rollbacks and %d lost leaders: that shows nothing", back.Load(), lost)
		}
	})
}
