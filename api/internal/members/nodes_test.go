package members_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
)

func TestExplainAsksEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.New(t, "lb1", "lb2", "lb3")
		c.Nodes["lb3"].Set(func(w *apitest.World) { w.Dead = true })
		kit.MustApply(t, c.Client(t, "lb1"), 0, kit.Shop)
		ex, err := c.Client(t, "lb1").ExplainVIP(t.Context(), "public")
		if err != nil {
			t.Fatal(err)
		}
		want := []document.NodeExplanation{
			{Node: "lb1", Lines: []string{"does not hold it: it is not placed here"}},
			{Node: "lb2", Lines: []string{"does not hold it: it is not placed here"}},
			{Node: "lb3", Lines: []string{}, Error: "no response within 500ms"},
		}
		if d := cmp.Diff(want, ex.Nodes); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
	})
}

func TestRemovedNodeIsGoneFromTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.New(t, "lb1", "lb2")
		cl := c.Client(t, "lb1")
		if _, err := cl.RemoveNode(t.Context(), "lb2"); err != nil {
			t.Fatal(err)
		}
		l, err := cl.Nodes(t.Context())
		if err != nil || len(l.Nodes) != 1 {
			t.Fatalf("%d nodes, %v", len(l.Nodes), err)
		}
		var e *document.Error
		if _, err := cl.RemoveNode(t.Context(), "lb1"); !errors.As(err, &e) || e.Code != document.CodeConflict {
			t.Errorf("removing the only node: %v, want a conflict", err)
		}
		if got := c.Nodes["lb1"].World().Removed; !slices.Equal(got, []string{"lb2"}) {
			t.Errorf("removed %v", got)
		}
	})
}
