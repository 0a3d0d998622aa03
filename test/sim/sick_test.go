package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/node/notify/incident"
)

// withChecks gives the servers a check with default timers, and prefers a node for the VIP public.
func withChecks(w *World, c *Clients, preferred *Node, settings string) {
	c.conf = strings.NewReplacer(
		`backend "shop" {`, "backend \"shop\" {\ncheck \"script\" { name = \"db\" }",
		`{ address = "192.0.2.10/24" }`, fmt.Sprintf("{\naddress = \"192.0.2.10/24\"\nprefer = [%q]\nfailback = \"5s\"\n}", preferred.Name),
		"cluster {", "cluster {\n"+settings,
	).Replace(c.conf)
	w.succeeds("apply", c.Apply(w.Leader(), c.conf))
	w.Until("the preferred node holds", 30*time.Second, func() bool { return w.Holder("public") == preferred })
	w.Run(5 * time.Second)
}

func (w *World) failChecks(fail bool, on ...*Node) {
	for _, server := range []string{"s1", "s2", "s3"} {
		w.database.fail(server, fail, on...)
	}
}

// sicken cuts n off from the servers, and in the given way from its peers. Its broadcasts pass.
func (w *World) sicken(n *Node, what cut) {
	w.failChecks(true, n)
	for _, o := range w.Nodes {
		if o != n && what != 0 {
			w.Cut(n, o, what)
			w.Cut(o, n, what)
		}
	}
}

func statusOn(n *Node) *document.Status {
	return call(n, "status", func(ctx context.Context, c *client.Client) (*document.Status, error) { return c.Status(ctx) })
}

// The VIP leaves a sick host once, in spite of failback, and returns after the repair. Both hosts
// name the sick one, and nothing else would become a message.
func TestSickHostGivesUpItsVIPs(t *testing.T) {
	need.FullRun(t)
	for name, c := range map[string]struct {
		sick     int
		cut      cut
		settings string
	}{
		"the cluster works":       {},
		"the leader is cut off":   {cut: cutAll},
		"the follower is cut off": {sick: 1, cut: cutAll},
		"the leader has no TCP":   {cut: cutStreams},
		"the follower has no TCP": {sick: 1, cut: cutStreams},
		"failover_after":          {cut: cutAll, settings: `failover_after = "20s"`},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, 1, 2, func(w *World, clients *Clients) {
				sick, healthy := w.Nodes[c.sick], w.Nodes[1-c.sick]
				withChecks(w, clients, sick, c.settings)
				takes := w.Takes("public")
				w.sicken(sick, c.cut)
				w.Until("the healthy host holds", 12*time.Second, func() bool { return w.Holder("public") == healthy })
				w.Run(20 * time.Second)
				if got := w.Takes("public") - takes; got != 1 || w.Holder("inside") != healthy {
					w.Fatalf("the VIP was taken %d times, or the other one has stayed", got)
				}
				for _, n := range w.Nodes {
					s := statusOn(n)
					problems := slices.DeleteFunc(incident.Problems(s), func(p incident.Problem) bool { return p.Unknown })
					if s.Verdict != document.Degraded || len(problems) != 1 || !strings.HasPrefix(problems[0].What, sick.Name+" reaches no server") {
						w.Fatalf("%s reports %s: %+v", n.Name, s.Verdict, problems)
					}
					if len(s.Problems) != 1 || s.Problems[0].Subject != sick.Name {
						w.Fatalf("%s lists %+v", n.Name, s.Problems)
					}
				}
				w.Heal()
				w.failChecks(false)
				w.Until("the failback", time.Minute, func() bool { return w.Holder("public") == sick })
			})
		})
	}
}

// A firewall blocks the cluster's ports. Each host still gets the other's broadcasts.
func TestHostThatIsHeardIsNotCalledDown(t *testing.T) {
	for active := range 2 {
		for _, what := range []cut{cutStreams, cutAll} {
			inSite(t, 1, 2, func(w *World, c *Clients) {
				withChecks(w, c, w.Nodes[active], "")
				w.Cut(w.Nodes[0], w.Nodes[1], what)
				w.Cut(w.Nodes[1], w.Nodes[0], what)
				w.Run(30 * time.Second)
				for _, n := range w.Nodes {
					s := statusOn(n)
					text := fmt.Sprint(s.Problems)
					if s.Verdict != document.Degraded || strings.Contains(text, "is down") || strings.Contains(text, "cluster takeover") {
						t.Errorf("%s reports %s: %+v", n.Name, s.Verdict, s.Problems)
					}
				}
			})
		}
	}
}

func TestSickHostKeepsWhatNoOtherCanServe(t *testing.T) {
	inSite(t, 2, 2, func(w *World, c *Clients) {
		active, standby := w.Nodes[0], w.Nodes[1]
		withChecks(w, c, active, "")
		before := w.placed()
		w.sicken(active, cutAll)
		w.Run(2 * time.Second)
		w.failChecks(true, standby)
		w.Run(15 * time.Second)
		w.failChecks(false, standby)
		w.Run(2 * time.Second)
		w.failChecks(false, active)
		w.Run(15 * time.Second)
		w.stays(before, "the servers were down for both")

		w.failChecks(true, active)
		takenOver(w, "public", active, 12*time.Second)
		standby.powerOff()
		takenOver(w, "public", standby, 2*time.Second)
	})
}

// One of two backends fails on the leader, whose log does not reach the other host.
func TestMoveThatDoesNotArriveIsNotRepeated(t *testing.T) {
	inSite(t, 3, 2, func(w *World, c *Clients) {
		leader, other := w.Nodes[0], w.Nodes[1]
		c.conf += strings.Replace(database, `balance = "single"`, "", 1)
		withChecks(w, c, leader, "")
		takes := w.Takes("public")
		w.sicken(leader, cutStreams)
		w.Run(30 * time.Second)
		if got := w.Takes("public") - takes; got > 1 || w.Holder("public") == nil {
			w.Fatalf("the VIP was taken %d times, or has no holder", got)
		}
		w.Heal()
		w.Until("the move arrives", 30*time.Second, func() bool { return w.Holder("public") == other })
	})
}

// Random hosts fall sick in random ways, while one stays healthy.
func TestSicknessSchedules(t *testing.T) {
	for seed := range some(12) {
		inSite(t, seed, 3-int(seed%2), func(w *World, c *Clients) {
			r := rand.New(rand.NewPCG(seed, 0))
			withChecks(w, c, w.Nodes[r.IntN(len(w.Nodes))], "")
			for range 2 { // A third fault in a row would count as following the VIP.
				var sick []*Node
				for _, i := range r.Perm(len(w.Nodes))[:1+r.IntN(len(w.Nodes)-1)] {
					sick = append(sick, w.Nodes[i])
					w.sicken(w.Nodes[i], []cut{0, cutStreams, cutDatagrams, cutAll}[r.IntN(4)])
					w.Run(time.Duration(r.IntN(3000)) * time.Millisecond)
				}
				w.Run(15 * time.Second)
				for name, holder := range w.placed() {
					if holder == nil || slices.Contains(sick, holder) {
						r := sick[0].report()
						w.Fatalf("seed %d: no healthy host holds %s; %s has %+v and %+v", seed, name, r.Name, r.Standings, r.SickHosts)
					}
				}
				w.Heal()
				w.failChecks(false)
				w.Run(20 * time.Second)
			}
		})
	}
}
