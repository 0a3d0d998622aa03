package sharing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed/feedtest"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const maxConnections = 10

// The backend "held" is behind a VIP, and "everywhere" behind the nodes' own addresses.
var text = fmt.Sprintf(`vip "v" { address = "198.18.0.100/24" }
limit "few" { connections = 2 }
limit "scanners" {
  errors = "1/m"
  ban    = "1h"
}
frontend "held" {
  vip     = "v"
  http    = 80
  limit   = ["few", "scanners"]
  backend = "held"
}
frontend "everywhere" {
  bind    = ["0.0.0.0"]
  http    = 81
  backend = "everywhere"
}
backend "held" {
  server "s" {
    address         = "198.18.0.1:80"
    max_connections = %[1]d
  }
}
backend "everywhere" {
  server "s" {
    address         = "198.18.0.1:81"
    max_connections = %[1]d
  }
}
`, maxConnections)

var names = []string{"a", "b", "c"}

// cluster has three nodes in virtual time.
type cluster struct {
	t     *testing.T
	views watch.Value[*state.View]
	guard watch.Value[vip.State]

	mu    sync.Mutex // It guards nodes.
	nodes map[string]*node
}

type node struct {
	*plan.Plan
	listener *feedtest.Listener
	began    time.Time
	stop     func()
}

func (n *node) Now() int64                    { return int64(time.Since(n.began)) + 1 }
func (n *node) SharesChanged([]*plan.Server)  {}
func (n *node) server(of string) *plan.Server { return n.Backend(of).Servers[0] }

func inCluster(t *testing.T, f func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, nodes: map[string]*node{}}
		c.place("a")
		c.declare()
		for _, name := range names {
			c.start(name)
		}
		defer func() {
			for _, n := range c.nodes {
				n.stop()
			}
		}()
		time.Sleep(2 * time.Second)
		f(c)
	})
}

func (c *cluster) place(holder string) {
	v := &state.View{Placements: map[string]state.Placement{"v": {VIP: "v", Node: holder}}}
	for _, name := range names {
		v.Nodes = append(v.Nodes, state.Node{Name: name, Role: state.Balancer})
	}
	c.views.Set(v)
}

// declare has the guards agree on which nodes are dead.
func (c *cluster) declare(dead ...string) {
	peers := map[string]vip.PeerState{}
	for _, name := range names {
		peers[name] = vip.PeerState{AgentAlive: true, Fit: true, ConfirmedDead: slices.Contains(dead, name)}
	}
	c.guard.Set(vip.State{Peers: peers})
}

func (c *cluster) start(name string) {
	conf, found := config.ParseFile("f", []byte(text))
	if conf == nil {
		c.t.Fatal(found)
	}
	p, err := plan.Compile(conf, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	n, plans := &node{Plan: p, listener: feedtest.NewListener(), began: time.Now()}, &watch.Value[*plan.Plan]{}
	dial := func(ctx context.Context, to string) (net.Conn, error) {
		c.mu.Lock()
		other := c.nodes[to]
		c.mu.Unlock()
		if other == nil {
			return nil, errors.New("it has not started")
		}
		time.Sleep(time.Millisecond)
		return other.listener.Dial(ctx)
	}
	s := New(Options{Node: name, Views: &c.views, Guard: &c.guard, Plans: plans, Listener: n.listener, Dial: dial},
		func(func(*plan.Plan)) Engine { return n })
	s.prepare(p)
	plans.Set(p)
	ctx, cancel := context.WithCancel(c.t.Context())
	done := make(chan struct{})
	n.stop = func() { cancel(); <-done }
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[name] = n
	go func() { defer close(done); _ = s.Run(ctx) }()
}

func (c *cluster) wantShares(when, backend string, want map[string]int64) {
	c.t.Helper()
	time.Sleep(time.Second)
	got := map[string]int64{}
	for name := range want {
		got[name], _ = c.nodes[name].server(backend).Places()
	}
	if !maps.Equal(got, want) {
		c.t.Fatalf("%s: got the shares %v, want %v", when, got, want)
	}
}

// use has a node try for n connections in all, and returns how many it has then.
func use(s *plan.Server, n int64) int64 {
	for s.Open.Load() > n {
		s.Release()
	}
	for s.Open.Load() < n && s.Acquire() {
	}
	s.Active.Store(s.Open.Load())
	s.Room().Waiting.Store(n - s.Open.Load())
	return s.Open.Load()
}

func TestTheOnlyNodeThatServesHasTheWholeLimit(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.wantShares("at first", "held", map[string]int64{"a": 10, "b": 0, "c": 0})
		use(c.nodes["a"].server("held"), 4)
		c.place("b")
		c.wantShares("after a move", "held", map[string]int64{"a": 4, "b": 6, "c": 0})
		use(c.nodes["a"].server("held"), 0)
		c.wantShares("after the drain", "held", map[string]int64{"a": 0, "b": 10, "c": 0})

		use(c.nodes["b"].server("held"), 10)
		c.nodes["b"].stop()
		c.declare("b")
		c.place("c")
		c.wantShares("after a failover", "held", map[string]int64{"a": 0, "c": 10})
	})
}

func TestANodeThatIsCutOffDoesNotKeepTheLimitFromTheNewHolder(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.nodes["a"].stop()
		c.place("b")
		c.wantShares("after the move", "held", map[string]int64{"b": 10, "c": 0})
	})
}

func TestABusyNodeGetsWhatTheOthersDoNotUse(t *testing.T) {
	inCluster(t, func(c *cluster) {
		a, b := c.nodes["a"].server("everywhere"), c.nodes["b"].server("everywhere")
		if got := use(a, 20); got != 3 && got != 4 {
			t.Errorf("at first a has %d connections, want a third", got)
		}
		c.wantShares("with one busy node", "everywhere", map[string]int64{"a": 10, "b": 0, "c": 0})
		use(a, 20)
		use(b, 20)
		c.wantShares("while the first keeps its connections", "everywhere", map[string]int64{"a": 5, "b": 0, "c": 0})
		use(a, 0)
		use(a, 20)
		c.wantShares("with two busy nodes", "everywhere", map[string]int64{"a": 5, "b": 5, "c": 0})
	})
}

func TestSharesAndConnectionsNeverExceedTheLimit(t *testing.T) {
	inCluster(t, func(c *cluster) {
		r, demand, busy := rand.New(rand.NewPCG(1, 2)), map[string]int64{}, int64(0)
		const steps = 10_000
		for i := range steps {
			if name := names[r.IntN(3)]; i%1000 == 999 {
				c.nodes[name].stop()
				c.declare(name)
				time.Sleep(time.Duration(r.IntN(300)) * time.Millisecond)
				for _, other := range names {
					use(c.nodes[other].server("everywhere"), demand[other])
				}
				c.declare()
				c.start(name)
			} else if i%100 == 0 {
				demand[name] = r.Int64N(15)
			}
			var open, shares int64
			for _, name := range names {
				s := c.nodes[name].server("everywhere")
				use(s, max(0, s.Open.Load()-r.Int64N(2)))
				open += use(s, demand[name])
			}
			synctest.Wait()
			for _, n := range c.nodes {
				share, _ := n.server("everywhere").Places()
				shares += share
			}
			if open > maxConnections || shares > maxConnections {
				t.Fatalf("step %d: %d connections, and shares of %d", i, open, shares)
			}
			busy += 100 * open / max(1, min(maxConnections, demand["a"]+demand["b"]+demand["c"]))
			time.Sleep(time.Duration(r.IntN(10_000)) * time.Microsecond)
		}
		if busy/steps < 90 {
			t.Errorf("%d %% of the possible connections were open", busy/steps)
		}
	})
}

func TestNoNodeStarvesAtAServerWithOnePlace(t *testing.T) {
	got := make([]int64, 3)
	for turn := range uint64(3) {
		for i, share := range divide(1, []party{{true, 1, 0}, {true, 1, 0}, {true, 1, 0}}, 0, turn) {
			got[i] += share
		}
	}
	if !slices.Equal(got, []int64{1, 1, 1}) {
		t.Errorf("three turns gave %v", got)
	}
}

func TestConnectionsOfAClientCountOnAllNodesUntilTheirNodeDies(t *testing.T) {
	inCluster(t, func(c *cluster) {
		client := netip.MustParseAddr("198.18.0.50")
		open := func(name string, want bool) (account uint64) {
			t.Helper()
			time.Sleep(100 * time.Millisecond)
			account, ok := c.nodes[name].Limit("few").Open(client, c.nodes[name].Now())
			if ok != want {
				t.Fatalf("%s: got %v", name, ok)
			}
			return account
		}
		open("a", true)
		account := open("b", true)
		open("c", false)
		c.nodes["b"].Limit("few").Close(account)
		open("c", true)
		open("b", false)
		c.declare("a") // Its stream has not ended yet.
		open("b", true)
	})
}

func TestABanOutlivesEveryNodeThatHasSeenIt(t *testing.T) {
	inCluster(t, func(c *cluster) {
		client := netip.MustParseAddr("198.18.0.50")
		watch := func(name string) (plan.Watch, time.Duration) {
			return c.nodes[name].Limit("scanners").Watch(nil, client, c.nodes[name].Now())
		}
		for _, name := range []string{"a", "a"} {
			w, _ := watch(name)
			w.Failed(c.nodes[name].Now())
		}
		for _, name := range names {
			time.Sleep(time.Minute)
			c.nodes[name].stop()
			c.start(name)
		}
		time.Sleep(time.Minute)
		for _, name := range names {
			if _, wait := watch(name); wait.Round(time.Second) != 56*time.Minute {
				t.Errorf("%s bans for %v, want 56 minutes", name, wait)
			}
		}
	})
}

func TestFramesThatAreCutShortAreRefused(t *testing.T) {
	usage := encodeUsage("limit", []plan.Usage{{Key: 1, Count: 2, Open: 3, Ahead: 4, Ban: time.Hour}})
	claims := encodeClaims(1, map[uint64]claim{2: {3, 4, 500}})
	_, _, errUsage := decodeUsage(usage[1 : len(usage)-1])
	_, _, errClaims := decodeClaims(claims[1 : len(claims)-1])
	if _, errReceipt := decodeReceipt([]byte{200, 1}, "a"); errUsage == nil || errClaims == nil || errReceipt == nil {
		t.Errorf("got %v, %v, %v", errUsage, errClaims, errReceipt)
	}
}
