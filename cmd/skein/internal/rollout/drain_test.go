package rollout

import (
	"encoding/json"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
)

// VIPs that leave several nodes at once, one of which cannot count its connections.
func TestWhatOneNodeCannotCountMakesTheSumALowerBound(t *testing.T) {
	none, some := 0, 1318
	for _, x := range []struct {
		nodes []*int
		want  string
		none  bool
	}{
		{nil, "0 connections", true},
		{[]*int{&none}, "0 connections", true},
		{[]*int{&some, &some}, "2,636 connections", false},
		{[]*int{nil}, "an unknown number of connections", false},
		{[]*int{&none, nil}, "an unknown number of connections", false},
		{[]*int{nil, &some}, "at least 1,318 connections", false},
	} {
		var r Remaining
		for _, n := range x.nodes {
			r.Add(n)
		}
		if r.String() != x.want || r.None() != x.none {
			t.Errorf("%q, none: %v; want %q, %v", r, r.None(), x.want, x.none)
		}
	}
}

// The new holder answers, and the agent of the former one has not heard from its guard yet. The
// command said that no connections were left.
func TestAMoveIsNotOverWhileTheFormerHolderReportsTheAddress(t *testing.T) {
	moved := &document.Moved{VIPs: []document.MovedVIP{{Name: "public", From: "lb1", To: "lb2"}}}
	for _, c := range []struct {
		name, placed string
		holds        []string // of lb1
		here         bool
	}{
		{"its report is late", "lb2", []string{"public"}, true},
		{"it holds another one", "lb2", []string{"other"}, false},
		{"it was given the address again", "lb1", []string{"public"}, false},
	} {
		s := &document.Status{
			Nodes: []document.NodeStatus{{Name: "lb1", Holds: c.holds}, {Name: "lb2", Holds: []string{"public"}}},
			VIPs:  []document.VIPStatus{{Name: "public", Placed: c.placed}, {Name: "other", Placed: "lb2"}},
		}
		if got := LeftOfMove(s, moved).Held; got != c.here {
			t.Errorf("%s: still there: %v, want %v", c.name, got, c.here)
		}
	}
}

func TestADrainIsOverOnlyWhenItsNodeSaysSoOrIsDead(t *testing.T) {
	for i, c := range []struct {
		node   document.NodeStatus
		drains bool
	}{
		{document.NodeStatus{Alive: true}, true},
		{document.NodeStatus{Alive: true, Report: &document.NodeReport{Parked: []document.ParkedVIP{{Name: "public"}}}}, true},
		{document.NodeStatus{Alive: true, Report: &document.NodeReport{}}, false},
		{document.NodeStatus{}, false},
	} {
		c.node.Name = "lb1"
		s := &document.Status{Nodes: []document.NodeStatus{c.node}, VIPs: []document.VIPStatus{{Name: "public"}}}
		if got := LeftOnNode(s, "lb1").drains; got != c.drains {
			t.Errorf("case %d: drains = %v, want %v", i, got, c.drains)
		}
	}
}

func TestAMoveWaitsForTheReportOfAFormerHolderThatIsAlive(t *testing.T) {
	moved := &document.Moved{VIPs: []document.MovedVIP{{Name: "public", From: "lb1", To: "lb2"}}}
	for _, alive := range []bool{true, false} {
		s := &document.Status{
			Nodes: []document.NodeStatus{{Name: "lb1", Alive: alive}},
			VIPs:  []document.VIPStatus{{Name: "public", Placed: "lb2"}},
		}
		if got := LeftOfMove(s, moved); got.drains != alive || got.Left.None() == alive {
			t.Errorf("alive: %v, got %+v", alive, got)
		}
	}
}

// The previous node needs 100 ms to look at its connections.
func TestAMoveWithoutAWaitReportsWhatItHasDoneToConnections(t *testing.T) {
	moved := &document.Moved{VIPs: []document.MovedVIP{{Name: "public", From: "lb1", To: "lb2"}}}
	for name, later := range map[string]document.NodeReport{
		"nothing":   {Parked: []document.ParkedVIP{{Name: "public"}}},
		"a reset":   {Resets: []document.ConnectionReset{{VIP: "public", Connections: 2}}},
		"a gateway": {Parked: []document.ParkedVIP{{Name: "public", Gateway: true}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin, listener := time.Now(), make(pipeListener)
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				report := &later
				if time.Since(begin) < 100*time.Millisecond {
					report = &document.NodeReport{Parked: []document.ParkedVIP{{Name: "public", Unexamined: true}}}
				}
				w.Header().Set("Content-Type", "application/json")
				_ = json.NewEncoder(w).Encode(document.Status{
					Nodes: []document.NodeStatus{{Name: "lb1", Report: report}},
					VIPs:  []document.VIPStatus{{Name: "public", Placed: "lb2"}},
				})
			})}
			go func() { _ = server.Serve(listener) }()
			defer server.Close()
			got := (&Cluster{Agent: client.NewDial("lb1", listener.dial)}).FirstLook(t.Context(), begin, moved)
			if len(got.Resets) != len(later.Resets) || got.Gateway != (name == "a gateway") || got.Left.None() == (name == "nothing") {
				t.Errorf("%s: got %+v", name, got)
			}
		})
	}
}
