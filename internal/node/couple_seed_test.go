package node

import (
	"context"
	"testing"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/node/dataplane"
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
		conf: &config.Node{Name: "lb1"}, machine: state.New(), cluster: &cluster.Cluster{}, plane: planeWith(accepting{}),
		inherited: &Inheritance{take: take{Down: []string{"b/one"}}},
	}
	n.plane.Seed(n.inherited.verdicts())
	once, cancel := context.WithCancel(t.Context())
	cancel()
	n.coupleSeed(once)
	if err := n.plane.Apply(dataplane.Desired{Config: c}); err != nil {
		t.Fatal(err)
	}
	if v, known := n.plane.Verdicts().Get()[healthcheck.Key{Backend: "b", Server: "one"}]; !known || v.Up {
		t.Errorf("got %+v, want the server to be down", v)
	}
}

// accepting is an engine that accepts a configuration.
type accepting struct{ Engine }

func (accepting) Apply(*config.Config) error      { return nil }
func (accepting) SetAdmins([]engine.ServerAdmin)  {}
func (accepting) SetHealth([]engine.ServerHealth) {}
