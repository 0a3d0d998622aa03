package drain

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// silentHost has one client of each kind that is set. None of them ever answers.
type silentHost struct {
	http3Engine // Only its listeners are read.

	tcp        string // the client's address
	kernelAsks bool   // The engine has the kernel probe that client.
	quic       bool
	translated bool
	err        error

	probes, resets int
	ended          bool // The socket of tcp was reset.
}

func (h *silentHost) EachPulse(addrs []netip.Addr, f func(vip.Flow, vip.Pulse)) error {
	var p vip.Pulse
	if h.kernelAsks {
		p.Unanswered = 2
	}
	if h.tcp != "" {
		f(vip.Flow{Client: netip.AddrPortFrom(netip.MustParseAddr(h.tcp), 1), VIP: netip.AddrPortFrom(addrs[0], 80)}, p)
	}
	return h.err
}

func (h *silentHost) EachTranslated(_ []netip.Addr, f func(vip.Flow)) error {
	if h.translated {
		f(vip.Flow{})
	}
	return nil
}

func (h *silentHost) ResetTranslated([]netip.Addr) (int, error) {
	h.resets++
	return 1, nil
}

func (h *silentHost) ResetIf(addrs []netip.Addr, match func(vip.Flow) bool) (int, error) {
	return 0, h.EachPulse(addrs, func(f vip.Flow, _ vip.Pulse) {
		if match(f) {
			h.tcp, h.ended = "", true
		}
	})
}

// Listeners has port 80 if the client is one of the engine.
func (h *silentHost) Listeners() []engine.Listener {
	if !h.kernelAsks {
		return nil
	}
	return []engine.Listener{{Addr: netip.MustParseAddrPort("0.0.0.0:80")}}
}

func (h *silentHost) Tickle(_ context.Context, flows []vip.Flow) (int, error) {
	h.probes += len(flows)
	return len(flows), nil
}

func (h *silentHost) Examine([]engine.Doubt) {}

func (h *silentHost) ProbeHTTP3(_ []netip.Addr, wanted func(engine.HTTP3Connection, engine.HTTP3Pulse) bool) {
	if h.quic && wanted(engine.HTTP3Connection{Client: netip.MustParseAddrPort("198.51.100.8:1")}, engine.HTTP3Pulse{}) {
		h.probes++
	}
}

func TestWhatBecomesOfADrainWhoseClientsAreSilent(t *testing.T) {
	const far = "198.51.100.7"
	view := &state.View{Config: oneVIP(t)}
	own := vipstate.Addresses(view, "v")[0].String()
	type result struct {
		doubted, answered, mute bool
		probes, resets          int
	}
	for name, c := range map[string]struct {
		host     silentHost
		fault    vipstate.Fault
		receives bool
		limit    time.Duration
		want     result
	}{
		"a healthy switchover":   {host: silentHost{tcp: far, kernelAsks: true, quic: true, translated: true}},
		"a provider that lags":   {host: silentHost{tcp: far}, fault: vipstate.ServersSilent, receives: true},
		"an unreadable table":    {host: silentHost{tcp: far, err: errors.New("timeout")}, fault: vipstate.RemoteSilent},
		"a client of the engine": {host: silentHost{tcp: far, kernelAsks: true}, fault: vipstate.ServesWorse, want: result{doubted: true, mute: true}},
		"a client of HTTP/3":     {host: silentHost{quic: true}, fault: vipstate.ServesWorse, want: result{doubted: true, mute: true, probes: 5}},
		"another program":        {host: silentHost{tcp: far}, fault: vipstate.ServesWorse, want: result{doubted: true, probes: 5}},
		"that, on a sick host":   {host: silentHost{tcp: far}, fault: vipstate.RemoteSilent, want: result{doubted: true, mute: true, probes: 5}},
		"a client on the host":   {host: silentHost{tcp: own}, fault: vipstate.RemoteSilent, want: result{doubted: true, answered: true}},
		"one on loopback":        {host: silentHost{tcp: "127.0.0.1"}, fault: vipstate.RemoteSilent, want: result{doubted: true, answered: true}},
		"that, and no server":    {host: silentHost{tcp: far}, fault: vipstate.ServersSilent, want: result{doubted: true, answered: true, probes: 3, resets: 1}},
		"the engine's, and no server": {
			host: silentHost{tcp: far, kernelAsks: true}, fault: vipstate.ServersSilent, want: result{doubted: true, mute: true, resets: 1},
		},
		"beside a container": {
			host: silentHost{tcp: far, kernelAsks: true, translated: true}, fault: vipstate.ServesWorse, want: result{doubted: true},
		},
		"beside it on a sick host": {
			host: silentHost{tcp: far, kernelAsks: true, translated: true}, fault: vipstate.RemoteSilent, want: result{doubted: true, mute: true},
		},
		"a container, and no server": {
			host: silentHost{translated: true}, fault: vipstate.ServersSilent, want: result{doubted: true, answered: true, resets: 1},
		},
		"the drain of a host check": {
			host: silentHost{translated: true}, fault: vipstate.ServersSilent, limit: time.Hour, want: result{doubted: true, answered: true},
		},
	} {
		d := New(Options{
			Log:        slog.New(slog.DiscardHandler),
			Fault:      func(string) vipstate.Fault { return c.fault },
			Receives:   func(string) bool { return c.receives },
			CheckLimit: func(string) time.Duration { return c.limit },
		})
		d.http3 = &c.host
		x := examiner{Drainer: d, engine: &c.host, table: &c.host}
		parking := vip.Parking{Epoch: vip.Epoch{Index: 1}}
		var urgent bool
		_, surveyed := d.doubts.Watch()
		for range 6 {
			urgent = x.look(t.Context(), view, vip.State{Parked: map[string]vip.Parking{"v": parking}})
		}
		doubts, unchanged := d.doubts.Watch()
		if c.fault == vipstate.NoFault && unchanged != surveyed {
			t.Errorf("%s: the engine walks its connections", name)
		}
		got := result{len(doubts) > 0, len(doubts) > 0 && doubts[0].Answered, isMute(d.mute.Get(), "v", parking), c.host.probes, c.host.resets}
		if got != c.want || urgent != (got.doubted && !got.answered) {
			t.Errorf("%s: got %+v, want %+v; urgent: %v", name, got, c.want, urgent)
		}
		if want := name == "that, and no server"; c.host.ended != want {
			t.Errorf("%s: the socket was reset: %v, want %v", name, c.host.ended, want)
		}
		parking.Epoch.Index++
		if isMute(d.mute.Get(), "v", parking) {
			t.Errorf("%s: the result applies to the next drain", name)
		}
		x.look(t.Context(), view, vip.State{Parked: map[string]vip.Parking{"v": parking}})
		if len(d.mute.Get()) > 0 {
			t.Errorf("%s: the next drain ends at once", name)
		}
		x.look(t.Context(), view, vip.State{})
		if len(d.doubts.Get()) > 0 {
			t.Errorf("%s: the engine goes on probing after the drain", name)
		}
	}
}

// nearHost also has a client that is not known to be silent.
type nearHost struct{ silentHost }

func (h *nearHost) EachPulse(addrs []netip.Addr, f func(vip.Flow, vip.Pulse)) error {
	f(vip.Flow{Client: netip.MustParseAddrPort("192.0.2.77:1"), VIP: netip.AddrPortFrom(addrs[0], 80)}, vip.Pulse{})
	return h.silentHost.EachPulse(addrs, f)
}

func TestANearClientKeepsTheDrainOfASeveredHostOnlyIfNoneIsSilent(t *testing.T) {
	view := &state.View{Config: oneVIP(t)}
	for _, c := range []struct {
		silent        string
		severed, ends bool
	}{{"198.51.100.7", true, true}, {"198.51.100.7", false, false}, {"", true, false}} {
		host := &nearHost{silentHost: silentHost{tcp: c.silent, kernelAsks: true}}
		d := New(Options{
			Log:     slog.New(slog.DiscardHandler),
			Fault:   func(string) vipstate.Fault { return vipstate.ServesWorse },
			Severed: func(string) bool { return c.severed },
		})
		x := examiner{Drainer: d, engine: host, table: host}
		for range 10 {
			x.look(t.Context(), view, vip.State{Parked: map[string]vip.Parking{"v": {}}})
		}
		if got := isMute(d.mute.Get(), "v", vip.Parking{}); got != c.ends {
			t.Errorf("%+v: the drain ends: %v", c, got)
		}
	}
}
