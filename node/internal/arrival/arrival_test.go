package arrival

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// world has the watchers of lb1 and lb2, and clients that come every 100 ms.
type world struct {
	views    watch.Value[*state.View]
	guards   map[string]*watch.Value[vip.State]
	watchers map[string]*Watcher
	outcomes map[string]outcome.Tally // by node

	mu sync.Mutex
	// mu guards the following.
	counts map[string]vipstate.Clients // by node
	moves  []string
}

func (w *world) place(node string, drain time.Duration) {
	v := *w.views.Get()
	v.Index++
	v.Placements = maps.Clone(v.Placements)
	v.Placements["public"] = state.Placement{VIP: "public", Node: node, Epoch: state.Epoch{Index: v.Index}, Drain: drain}
	w.views.Set(&v)
	synctest.Wait()
	for name, g := range w.guards {
		s := vip.State{}
		if name == node {
			s.Held = map[string]vip.Holding{"public": {Epoch: vip.Epoch{Index: v.Index}}}
		}
		g.Set(s)
	}
}

// served gives each node the same outcomes whenever it holds the VIP.
type served struct {
	*world
	node string
}

func (s served) Recent(_ []string, since time.Time) outcome.Tally {
	_, holds := s.guards[s.node].Get().Held["public"]
	if !holds && time.Since(since) < followWithin {
		return outcome.Tally{}
	}
	return s.outcomes[s.node]
}

func (w *world) start(name string, mayHold bool) {
	w.watchers[name] = New(Options{
		Node: name, Log: slog.New(slog.DiscardHandler), Views: &w.views, Guard: w.guards[name],
		Outcomes: served{w, name},
		MayHold:  func(string) bool { return mayHold },
		Clients: func() map[string]vipstate.Clients {
			w.mu.Lock()
			defer w.mu.Unlock()
			return map[string]vipstate.Clients{"web": w.counts[name]}
		},
		Report: func(_ context.Context, node string) *document.NodeReport {
			r := &document.NodeReport{Level: state.Level, Served: w.watchers[node].Status().Served}
			for held := range w.guards[node].Get().Held {
				r.VIPs = append(r.VIPs, document.HeldVIP{Name: held})
			}
			return r
		},
		Propose: func(_ context.Context, c state.Command) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.moves = append(w.moves, c.(state.Move).Node)
			return nil
		},
	})
}

func TestWhichMovesAreTakenBack(t *testing.T) {
	connect := vipstate.Clients{Connections: 1, Requests: 1}
	type traffic func(holder string, moved bool) (to string, c vipstate.Clients)
	follow := func(holder string, _ bool) (string, vipstate.Clients) { return holder, connect }
	all := outcome.Exact(40, 0, 20)
	blocked := func(holder string, _ bool) (string, vipstate.Clients) {
		return map[string]string{"lb1": "lb1"}[holder], connect
	}
	for name, c := range map[string]struct {
		traffic  traffic
		where    string // the frontend listens; the default is the VIP
		drained  bool
		lb1, lb2 outcome.Tally
		want     string // the moves after the first one, and the alarms
	}{
		"clients follow":             {traffic: func(holder string, _ bool) (string, vipstate.Clients) { return holder, connect }, want: "[] []"},
		"all are served":             {traffic: follow, lb1: all, lb2: all, want: "[] []"},
		"only a monitor follows":     {traffic: follow, lb1: all, lb2: outcome.Exact(4, 0, 1), want: "[lb1] [move_taken_back]"},
		"they get errors":            {traffic: follow, lb1: all, lb2: outcome.Exact(40, 20, 20), want: "[lb1] [move_taken_back]"},
		"they had errors before":     {traffic: follow, lb1: outcome.Exact(40, 18, 20), lb2: outcome.Exact(40, 20, 20), want: "[] []"},
		"no clients":                 {traffic: func(string, bool) (string, vipstate.Clients) { return "", connect }, want: "[] []"},
		"a firewall":                 {traffic: blocked, want: "[lb1] [move_taken_back]"},
		"a stale router":             {traffic: func(string, bool) (string, vipstate.Clients) { return "lb1", connect }, want: "[lb1] [move_taken_back]"},
		"from a drained node":        {traffic: blocked, drained: true, want: "[] [move_not_followed]"},
		"clients of other addresses": {traffic: blocked, where: `bind = "0.0.0.0"`, want: "[] []"},
		"the traffic ends with the move": {
			traffic: func(_ string, moved bool) (string, vipstate.Clients) {
				return map[bool]string{false: "lb1"}[moved], connect
			},
			want: "[lb1 lb2] []",
		},
		"clients keep their connections": {
			traffic: func(string, bool) (string, vipstate.Clients) { return "lb1", vipstate.Clients{Requests: 1} },
			want:    "[] []",
		},
	} {
		if c.where == "" {
			c.where = `vip = "public"`
		}
		conf, found := config.Parse("x.hcl", []byte(strings.ReplaceAll(`vip "public" { address = "192.0.2.10/24" }
frontend "web" {
  WHERE
  http    = 80
  backend = "b"
}
backend "b" {
  server "s1" { address = "198.51.100.21:8080" }
}
`, "WHERE", c.where)))
		if conf == nil {
			t.Fatal(found)
		}
		synctest.Test(t, func(t *testing.T) {
			w := &world{
				guards:   map[string]*watch.Value[vip.State]{"lb1": {}, "lb2": {}},
				outcomes: map[string]outcome.Tally{"lb1": c.lb1, "lb2": c.lb2},
				watchers: map[string]*Watcher{}, counts: map[string]vipstate.Clients{},
			}
			w.views.Set(&state.View{Config: conf, Nodes: []state.Node{{Name: "lb1"}, {Name: "lb2"}}, Placements: map[string]state.Placement{}})
			w.start("lb1", !c.drained)
			w.start("lb2", true)
			for _, each := range w.watchers {
				go each.Run(t.Context())
			}
			w.place("lb1", 0)
			for step, made := 0, 0; step < 400; step++ {
				time.Sleep(100 * time.Millisecond)
				synctest.Wait()
				if step == 100 {
					w.place("lb2", time.Minute)
				}
				if len(w.moves) > made {
					w.place(w.moves[made], time.Minute)
					made++
				}
				to, add := c.traffic(w.views.Get().Placements["public"].Node, step >= 100)
				w.mu.Lock()
				w.counts[to] = vipstate.Clients{Connections: w.counts[to].Connections + add.Connections, Requests: w.counts[to].Requests + add.Requests}
				w.mu.Unlock()
			}
			var codes []string
			for _, a := range w.watchers["lb1"].Status().Alarms {
				codes = append(codes, a.Code)
			}
			if got := fmt.Sprint(w.moves, codes); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}
