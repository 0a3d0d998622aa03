package node

import (
	"context"
	"log/slog"
	"testing"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/state"
)

// A successor looks at the gossip of the others, of which there is none yet, before its configuration runs. That replaced what the former agent
// had found, and clients were sent to dead servers until these were probed.
func TestASuccessorKeepsWhatItsPredecessorFoundDown(t *testing.T) {
	c, diags := config.Parse("t.hcl", []byte("backend \"b\" {\n  check \"tcp\" {}\n  server \"one\" { address = \"127.0.0.1:1\" }\n}\n"))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	n := &Node{
		conf: &config.Node{Name: "lb1"}, machine: state.New(), cluster: &cluster.Cluster{}, engine: lingering{},
		checker: healthcheck.New(slog.New(slog.DiscardHandler)), inherited: &Inheritance{take: take{Down: []string{"b/one"}}},
	}
	n.checker.Seed(n.inherited.verdicts())
	once, cancel := context.WithCancel(t.Context())
	cancel()
	n.coupleSeed(once)
	n.checker.Set(healthcheck.Targets(c))
	if v, known := n.checker.Verdicts().Get()[healthcheck.Key{Backend: "b", Server: "one"}]; !known || v.Up {
		t.Errorf("got %+v, want the server to be down", v)
	}
}
