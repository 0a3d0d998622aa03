package failover

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
)

// slowGuard is told that its node is fit, and stops halfway for what then does.
type slowGuard struct {
	Guard
	then func()

	mu   sync.Mutex
	said []bool
}

func (g *slowGuard) SetFit(ok bool, _ string) {
	if ok {
		g.then()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.said = append(g.said, ok)
}

func (g *slowGuard) has(ok bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.said, ok)
}

// A node is judged fit, and begins to stop before the guard has heard of it. The last that the guard hears is that it stops: else it would
// keep its addresses, or take some again, until the agent does not run.
func TestTheLastWordToTheGuardIsThatTheNodeStops(t *testing.T) {
	stopped := make(chan struct{})
	g := &slowGuard{}
	n := New(Options{Node: &config.Node{Role: config.Balancer}, Cluster: &cluster.Cluster{}, Guard: g})
	g.then = func() {
		go func() { n.Release(); close(stopped) }()
		for !n.released.Load() {
			runtime.Gosched()
		}
		for range 10_000 {
			if g.has(false) {
				return
			}
			runtime.Gosched()
		}
	}
	n.reportFitness(document.Running{Revision: 3, Tried: 3}, nil)
	<-stopped
	if want := []bool{true, false}; !slices.Equal(g.said, want) {
		t.Errorf("the guard heard %v, want %v", g.said, want)
	}
	n.reportFitness(document.Running{Revision: 4, Tried: 4}, nil)
	if g.said[len(g.said)-1] {
		t.Error("a new configuration made a node fit that stops")
	}
}

func TestWhoMayHold(t *testing.T) {
	balancer, witness := New(Options{Node: &config.Node{Role: config.Balancer}, Cluster: &cluster.Cluster{}}), New(Options{Node: &config.Node{Role: config.Witness}, Cluster: &cluster.Cluster{}})
	leaving := New(Options{Node: &config.Node{Role: config.Balancer}, Cluster: &cluster.Cluster{}})
	leaving.released.Store(true)
	for _, c := range []struct {
		name    string
		node    *Controller
		running document.Running
		disk    error
		want    string // "": fit
	}{
		{"serves", balancer, document.Running{Revision: 3, Tried: 3}, nil, ""},
		{"serves an older one than it should", balancer, document.Running{Revision: 3, Tried: 4, Error: "no port"}, nil, ""},
		{"nothing yet", balancer, document.Running{}, nil, "no configuration is loaded yet"},
		{"the first one failed", balancer, document.Running{Tried: 1, Error: "port 80 is taken"}, nil, "port 80 is taken"},
		{"witness", witness, document.Running{Revision: 3}, nil, "a witness holds no VIPs"},
		{"stopping", leaving, document.Running{Revision: 3}, nil, "the agent is stopping"},
		{"disk", balancer, document.Running{Revision: 3}, fmt.Errorf("fsync: EIO"), "fsync: EIO"},
	} {
		ok, why := c.node.fit(c.running, c.disk)
		if ok != (c.want == "") || why != c.want {
			t.Errorf("%s: fit %v, %q; want %q", c.name, ok, why, c.want)
		}
	}
}
