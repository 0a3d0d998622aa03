package drain

import (
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// parkingHost is a guard with one parked VIP, and an engine.
type parkingHost struct {
	state   watch.Value[vip.State]
	drained watch.Value[time.Time]
}

func (h *parkingHost) State() *watch.Value[vip.State] { return &h.state }
func (h *parkingHost) Leave([]netip.Addr)             {}
func (h *parkingHost) Clients() int64                 { return 1 }

func (h *parkingHost) Drained(string, vip.Epoch) {
	h.drained.Set(time.Now())
	h.state.Set(vip.State{})
}

// Connections get most of their time, and are reset while the address can still send.
func TestAShortDrainIsNotEndedAtOnce(t *testing.T) {
	for _, drain := range []time.Duration{300 * time.Millisecond, time.Second, 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			host, views := &parkingHost{}, &watch.Value[*state.View]{}
			views.Set(&state.View{Config: oneVIP(t)})
			d := &Drainer{Options: Options{Log: slog.New(slog.DiscardHandler), Views: views, Guard: host, Engine: host}}
			go d.drainParked(t.Context())
			begin := time.Now()
			for time.Since(begin) < drain && host.drained.Get().IsZero() {
				parking := vip.Parking{Planned: true, For: time.Since(begin), Left: drain - time.Since(begin)}
				host.state.Set(vip.State{Parked: map[string]vip.Parking{"v": parking}})
				time.Sleep(500 * time.Millisecond)
				synctest.Wait()
			}
			if got := host.drained.Get().Sub(begin); got < drain*3/4 || got >= drain {
				t.Errorf("a drain of %v was ended after %v", drain, got)
			}
		})
	}
}
