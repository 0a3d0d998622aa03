package failover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip"
)

// renewingGuard responds to Renew with err. If that is nil, it then reports as version 1.1.0 twice a
// second, and from the third report on as changed by fault.
type renewingGuard struct {
	Guard
	state watch.Value[vip.State]
	err   error
	fault func(*vip.State)
	hangs bool
	asked int
}

func workingGuard(version string) vip.State {
	return vip.State{
		Connected: true, PID: 7, Version: version, RenewalRevision: vip.RenewalRevision,
		Fit: true, RealTime: true, Locked: true, Gate: "nftables",
		Held: map[string]vip.Holding{"public": {}}, Peers: map[string]vip.PeerState{"lb2": {Alive: true}},
	}
}

func (g *renewingGuard) State() *watch.Value[vip.State] { return &g.state }

func (g *renewingGuard) Renew(ctx context.Context) error {
	g.asked++
	if g.err == nil {
		go g.report(ctx)
	}
	return g.err
}

func (g *renewingGuard) report(ctx context.Context) {
	for n := 1; watch.Next(ctx, time.After(500*time.Millisecond)) && (n < 3 || !g.hangs); n++ {
		s := workingGuard("1.1.0")
		if n >= 3 && g.fault != nil {
			g.fault(&s)
		}
		g.state.Set(s)
	}
}

func controllerOf(g Guard) *Controller {
	return New(Options{Node: &config.Node{Name: "lb1"}, Version: "1.1.0", Guard: g, Log: slog.New(slog.DiscardHandler)})
}

func TestARenewalCountsOnlyIfTheNewGuardStaysWell(t *testing.T) {
	for want, g := range map[string]*renewingGuard{
		"<nil>":                 {},
		"closed the connection": {err: errors.New("the guard closed the connection")},
		"stopped reporting":     {hangs: true},
		"was killed":            {fault: func(s *vip.State) { s.Connected, s.Problem = false, "it was killed" }},
		"was restarted":         {fault: func(s *vip.State) { s.PID++ }},
		"rejected its settings": {fault: func(s *vip.State) { s.Problem = "too large" }},
		"unhealthy":             {fault: func(s *vip.State) { s.Fit = false }},
		"real-time":             {fault: func(s *vip.State) { s.RealTime = false }},
		"lock its memory":       {fault: func(s *vip.State) { s.Locked = false }},
		"ARP gate":              {fault: func(s *vip.State) { s.Gate = "none: no nftables" }},
		"grants with lb2":       {fault: func(s *vip.State) { s.Peers["lb2"] = vip.PeerState{Alive: true, Alone: true} }},
		"lease of VIP public":   {fault: func(s *vip.State) { s.Held = nil }},
		"cannot hold VIP other": {fault: func(s *vip.State) { s.Unable = map[string]string{"other": "no interface"} }},
	} {
		synctest.Test(t, func(t *testing.T) {
			g.state.Set(workingGuard("1.0.0"))
			result, err := controllerOf(g).RenewGuard(t.Context())
			if !strings.Contains(fmt.Sprint(err), want) || result.Refused != "" || g.asked != 1 {
				t.Errorf("got %+v and %v after %d requests, want %q after one", result, err, g.asked, want)
			}
		})
	}
}

func TestOnlyAnOlderGuardOfTheSameRevisionIsAskedToRenew(t *testing.T) {
	for _, c := range []struct {
		version         string
		revision, asked int
	}{
		{"1.0.0", vip.RenewalRevision, 1},
		{"1.1.0+build", vip.RenewalRevision, 1},
		{"1.1.0", vip.RenewalRevision, 0},
		{"1.2.0", vip.RenewalRevision, 0},
		{"1.0.0", vip.RenewalRevision + 1, 0},
		{"0.10.2", 0, 0},
	} {
		g, s := &renewingGuard{err: vip.RenewalRefused("VIP public is moving")}, workingGuard(c.version)
		s.RenewalRevision = c.revision
		g.state.Set(s)
		result, err := controllerOf(g).RenewGuard(t.Context())
		if err != nil || result.Refused == "" || g.asked != c.asked {
			t.Errorf("%+v: got %+v and %v after %d requests, want a refusal", c, result, err, g.asked)
		}
	}
}
