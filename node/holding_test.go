package node

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/node/internal/announce"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// holdingGuard holds the VIP "public", and lets go of it a moment after its node has begun to stop.
type holdingGuard struct{ lateGuard }

func (g *holdingGuard) SetFit(_ bool, why string) {
	if why == "the agent is stopping" {
		time.AfterFunc(100*time.Millisecond, func() {
			g.state.Update(func(s vip.State) vip.State { s.Held, s.Fit = nil, false; return s })
		})
	}
}

// holding runs lb1, the only node of its cluster, until stop is called. It holds the VIP "public".
func holding(t *testing.T, hooks ...*config.Hook) (n *Node, g *holdingGuard, stop func()) {
	t.Helper()
	return holdingWith(t, nil, hooks)
}

func holdingWith(t *testing.T, announcers []announce.Announcer, hooks []*config.Hook) (n *Node, g *holdingGuard, stop func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conf := &config.Node{Name: "lb1", DataDir: t.TempDir(), Advertise: netip.MustParseAddr("127.0.0.1"), Port: uint16(freePort(t)), Role: config.Balancer, Hooks: hooks}
	if _, err := Found(conf); err != nil {
		t.Fatal(err)
	}
	text := []byte(`vip "public" { address = "198.18.0.100/24" }`)
	c, diags := config.Parse("t.hcl", text)
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	g = &holdingGuard{}
	g.state.Set(vip.State{Connected: true, Fit: true, Held: map[string]vip.Holding{"public": {}}})
	n, stop = running(t, Options{Config: conf, Guard: g, Announcers: announcers})
	_, err := n.machine.Views().Wait(ctx, (*state.View).Founded)
	if err == nil {
		err = n.Propose(ctx, state.SetConfig{Text: text, Scope: state.ScopeOf(c)})
	}
	if err == nil {
		_, err = n.machine.Views().Wait(ctx, func(v *state.View) bool { return v.Placements["public"].Node == "lb1" })
	}
	if err != nil {
		stop()
		t.Fatal(err)
	}
	return n, g, stop
}

func freePort(t *testing.T) int {
	t.Helper()
	port, err := lab.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// planeWith returns a data plane with the engine e.
func planeWith(e Engine) *dataplane.Plane {
	p, _ := dataplane.New(dataplane.Options{Engine: e, Log: slog.New(slog.DiscardHandler)})
	return p
}

// stillGuard is a guard of which nothing is new.
type stillGuard struct {
	Guard
	state watch.Value[vip.State]
}

func (g *stillGuard) State() *watch.Value[vip.State] { return &g.state }
