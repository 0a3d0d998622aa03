package observe_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/state"
)

func TestStatusShowsWhoCannotBeAskedWithinItsBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.New(t, "lb1", "lb2", "lb3")
		c.Nodes["lb3"].Set(func(w *apitest.World) { w.Dead = true })
		kit.MustApply(t, c.Client(t, "lb1"), 0, kit.Shop)
		start := time.Now()
		s, err := c.Client(t, "lb2").Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("status took %v with a dead node, want about 500ms", took)
		}
		var got []string
		for _, n := range s.Nodes {
			got = append(got, n.Name+" "+map[bool]string{true: "reachable", false: n.Error}[n.Reachable])
		}
		want := []string{"lb1 reachable", "lb2 reachable", "lb3 no response within 500ms"}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("nodes (-want +got):\n%s", d)
		}
		if s.Verdict == document.OK || s.AsOf.Node != "lb2" || s.Revision.Number != 1 {
			t.Errorf("verdict %s as of %+v, revision %d", s.Verdict, s.AsOf, s.Revision.Number)
		}
	})
}

func TestACompactAnswerIsShorterAndTheSameDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.New(t, "lb1", "lb2")
		kit.MustApply(t, c.Client(t, "lb1"), 0, kit.Shop)
		s := api.New(c.Nodes["lb1"].Options())
		compareCompact[document.Status](t, s, "GET /v1/status")
		compareCompact[document.NodeReport](t, s, "GET /v1/node")
	})
}

func TestAnOverviewDescribesOnlyTheNotableServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.New(t, "lb1", "lb2")
		c.Must(t, kit.SetConfig(t, c, `backend "b" { servers = ["192.0.2.1:80", "192.0.2.2:80"] }`))
		c.Must(t, state.SetServer{Backend: "b", Server: "192.0.2.2:80", Weight: new(7)})
		whole, err1 := c.Client(t, "lb1").BriefStatus(t.Context())
		short, err2 := c.Client(t, "lb1").Overview(t.Context())
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		want := whole.Backends
		plain := want[0].Servers[0]
		want[0].Servers[0] = document.ServerStatus{Address: "192.0.2.1:80", State: plain.State, Weight: plain.Weight}
		if d := cmp.Diff(want, short.Backends); d != "" {
			t.Errorf("backends (-want +got):\n%s", d)
		}
	})
}

func compareCompact[T any](t *testing.T, s *api.Server, route string) {
	t.Helper()
	var want, got T
	_, plain := kit.Call(s, route, "")
	_, compact := kit.Call(s, route+"?compact=true", "")
	if err := errors.Join(json.Unmarshal([]byte(plain), &want), json.Unmarshal([]byte(compact), &got)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) || !strings.Contains(plain, `"queued":0`) || strings.Contains(compact, `"queued":0`) {
		t.Errorf("%s: got %s, want this without its zeros: %s", route, compact, plain)
	}
}
