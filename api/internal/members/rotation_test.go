package members_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/state"
)

func TestANodeThatHasJustStartedReadsItsClusterBeforeARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := apitest.Young(t, "lb1")
		time.AfterFunc(time.Second, func() { cluster.Must(t, kit.Founding(1)) })
		o := cluster.Nodes["lb1"].Options()
		var knewCluster bool
		o.Rotate = func(context.Context) error {
			knewCluster = o.Views.Get().Founded()
			return nil
		}

		if code, got := kit.Call(api.New(o), "POST /v1/rotation", ""); code != 200 || !knewCluster {
			t.Errorf("got %d %s; the node knew its cluster: %v", code, got, knewCluster)
		}
	})
}

// levels records the level to which it is asked to raise the cluster.
type levels struct {
	obstacle string
	raised   int
}

func (l *levels) Obstacle(int) string { return l.obstacle }

func (l *levels) Raise(_ context.Context, to int) error {
	l.raised = to
	return nil
}

func TestARotationRaisesTheLevelIfAllNodesCanFollow(t *testing.T) {
	for obstacle, want := range map[string]int{"": state.PostQuantumLevel, "lb2 runs an older version": 0} {
		synctest.Test(t, func(t *testing.T) {
			o, l := apitest.NewAt(t, state.PostQuantumLevel-1, "lb1").Nodes["lb1"].Options(), &levels{obstacle: obstacle}
			atRotation := -1
			o.Levels, o.Rotate = l, func(context.Context) error {
				atRotation = l.raised
				return nil
			}
			if code, got := kit.Call(api.New(o), "POST /v1/rotation", ""); code != 200 || atRotation != want {
				t.Errorf("%q: got %d %s, after a raise to %d", obstacle, code, got, atRotation)
			}
		})
	}
}
