package events

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// eventsOfSilence returns the events that a sees, once a second, if b is silent from second 1 on.
func eventsOfSilence(seconds int64) (got []string) {
	const grace = 3
	var o detector
	for now := range int64(30) {
		silent := 1 <= now && now <= seconds
		peer := document.PeerReport{Name: "b", Alive: !silent, MayBePaused: silent && now <= grace}
		if now > seconds {
			peer.LastPause = &document.Pause{Number: 1, LengthMs: seconds * 1000, AgoMs: (now - seconds) * 1000}
		}
		s := &document.Status{AsOf: document.AsOf{Node: "a", At: time.Unix(now, 0)}, Nodes: []document.NodeStatus{
			{Name: "a", Reachable: true, Report: &document.NodeReport{Peers: []document.PeerReport{peer}}},
			{Name: "b", Reachable: !silent},
		}}
		if silent {
			s.Alarms = []document.Alarm{{Code: "node_down", Severity: document.Critical, What: "b is silent"}}
		}
		for _, e := range o.detect(s) {
			got = append(got, e.What)
		}
	}
	return got
}

func TestAPauseIsOneEventAndNoAlarm(t *testing.T) {
	for seconds, want := range map[int64][]string{
		3:  {"node b paused for 3s"},
		99: {"node b is down", "alarm: b is silent"},
	} {
		if got := eventsOfSilence(seconds); !slices.Equal(got, want) {
			t.Errorf("%d s of silence: got %q, want %q", seconds, got, want)
		}
	}
}

// Both nodes report the silence of the other. The report of b arrives three seconds later.
func TestACutCableIsOneEventAndNoPause(t *testing.T) {
	var o detector
	var got []string
	for now := range int64(30) {
		report := func(peer string) *document.NodeReport {
			p := document.PeerReport{Name: peer, Alive: true}
			if now >= 5 {
				p.LastPause = &document.Pause{Number: 1, LengthMs: 2000, AgoMs: (now - 5) * 1000}
			}
			return &document.NodeReport{Peers: []document.PeerReport{p}}
		}
		s := &document.Status{AsOf: document.AsOf{Node: "a", At: time.Unix(now, 0)}, Nodes: []document.NodeStatus{
			{Name: "a", Reachable: true, Report: report("b")}, {Name: "b", Reachable: true, Report: report("a")},
		}}
		if 5 <= now && now < 8 {
			s.Nodes[1] = document.NodeStatus{Name: "b"}
		}
		for _, e := range o.detect(s) {
			if strings.Contains(e.What, " for 2s") {
				got = append(got, e.What)
			}
		}
	}
	if want := []string{"nodes a and b could not reach each other for 2s"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
