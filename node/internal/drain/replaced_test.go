package drain

import (
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// resetRecorder notes the client ports of the connections that are reset.
type resetRecorder struct {
	blindFlows
	ports []uint16
}

func (r *resetRecorder) ResetIf(addrs []netip.Addr, match func(vip.Flow) bool) (int, error) {
	err := r.Each(addrs, func(f vip.Flow) {
		if match(f) {
			r.ports = append(r.ports, f.Client.Port())
		}
	})
	return len(r.ports), err
}

func TestOnlyAConnectionThatTheHolderHasReplacedIsReset(t *testing.T) {
	holder := vip.PeerState{Alive: true, Held: []string{"v"}}
	for _, x := range []struct {
		what    string
		peer    vip.PeerState
		listAge time.Duration
		want    []uint16
	}{
		{"the holder's list", holder, time.Second, []uint16{2}},
		{"a list from before the move", holder, time.Hour, nil},
		{"a silent holder", vip.PeerState{Held: holder.Held}, time.Second, nil},
		{"another previous holder", vip.PeerState{Alive: true, Parked: holder.Held}, time.Second, nil},
	} {
		sockets := &resetRecorder{blindFlows: blindFlows{has: 3}}
		d := &Drainer{sockets: sockets, Options: Options{Log: slog.New(slog.DiscardHandler)}}
		view, now := &state.View{Config: oneVIP(t)}, time.Now()
		guard := vip.State{
			Parked: map[string]vip.Parking{"v": {Planned: true, For: time.Minute}},
			Peers:  map[string]vip.PeerState{"lb2": x.peer},
		}
		own := d.count(view, guard)
		d.peerFlows.known = map[string]map[flow]struct{}{"lb2": {own[1]: {}}}
		d.peerFlows.updated = map[string]time.Time{"lb2": now.Add(-x.listAge)}
		d.resetReplaced(view, guard, now, own)
		if !slices.Equal(sockets.ports, x.want) {
			t.Errorf("%s: the ports %v were reset, want %v", x.what, sockets.ports, x.want)
		}
	}
}
