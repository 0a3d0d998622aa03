package drain

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/liveness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// A host that has lost a VIP for a fault may still serve its sessions. Their sockets decide, and
// not the kind of the fault. The engine ends each session whose server is silent, and package
// liveness decides when the clients' silence ends the whole drain.

const (
	lookEvery = time.Second
	// foreignLooks is how long a connection that is not the engine's lasts on a host that no server
	// responds to. Nothing shows whether the servers behind it are still reached.
	foreignLooks = 5
)

// probingEngine is an engine that probes the sessions of an address. *engine.Engine is one.
type probingEngine interface {
	Examine([]engine.Doubt)
	ProbeHTTP3(addrs []netip.Addr, wanted func(engine.HTTP3Connection, engine.HTTP3Pulse) bool)
}

// pulseTable reads and probes the connections of this host. *vip.Flows is one.
type pulseTable interface {
	EachPulse(addrs []netip.Addr, f func(vip.Flow, vip.Pulse)) error
	EachTranslated(addrs []netip.Addr, f func(vip.Flow)) error
	ResetTranslated(addrs []netip.Addr) (int, error)
	ResetIf(addrs []netip.Addr, match func(vip.Flow) bool) (int, error)
	Tickle(ctx context.Context, flows []vip.Flow) (int, error)
}

// examiner looks at the drains of a host with a fault. One goroutine uses it.
type examiner struct {
	*Drainer
	engine probingEngine
	table  pulseTable
	drains map[string]*examination // by VIP
}

// examination is what the clients of one drain have shown.
type examination struct {
	epoch   vip.Epoch
	clients liveness.Tracker
	cutOff  int // The looks in a row at which no server has responded.

	// These are from the last look.
	at   time.Time
	tcp  map[liveness.Conn]vip.Pulse
	quic map[liveness.Conn]engine.HTTP3Pulse
}

// examineDrains runs until ctx ends. It starts no timer while nothing drains.
func (d *Drainer) examineDrains(ctx context.Context, e probingEngine) {
	table, err := vip.OpenFlows() // The goroutine that counts has d.sockets to itself.
	if err != nil {
		d.Log.Warn("cannot probe the connections that drain after a fault", "why", err)
		return
	}
	defer table.Close()
	x := examiner{Drainer: d, engine: e, table: table}
	for {
		actual, guardChanged := d.Guard.State().Watch()
		shares, sharesChanged := d.shares.Watch()
		began := time.Now()
		guard := withShares(actual, shares, began)
		urgent := x.look(ctx, d.Views.Get(), guard)
		var running bool
		switch {
		case len(guard.Parked) == 0:
			running = watch.Next(ctx, nil, guardChanged, sharesChanged)
		case urgent:
			running = watch.Next(ctx, time.After(lookEvery))
		default: // Such a drain may last for hours.
			running = watch.Next(ctx, time.After(max(lookEvery, countShare*time.Since(began))))
		}
		if !running {
			return
		}
	}
}

// look examines each drain that has a fault, and publishes the results. It reports whether one is
// still waiting for its first answer.
func (x *examiner) look(ctx context.Context, view *state.View, guard vip.State) (urgent bool) {
	var doubts []engine.Doubt
	drains, mute := map[string]*examination{}, map[string]vip.Epoch{}
	for name, p := range guard.Parked {
		fault := x.fault(guard, name)
		if fault == vipstate.NoFault || x.Receives != nil && x.Receives(name) {
			continue
		}
		e, addrs := x.drains[name], vipstate.Addresses(view, name)
		if e == nil || e.epoch != p.Epoch {
			e = &examination{epoch: p.Epoch}
			x.Log.Info("probing the connections that drain, because this node has a fault", "vip", name)
		}
		drains[name] = e
		x.limitForeign(e, name, addrs, fault)
		suspect := fault >= vipstate.RemoteSilent
		if err := x.lookAtClients(ctx, e, addrs, suspect); err != nil {
			x.Log.Warn("cannot probe the connections that drain after a fault", "why", err)
			continue
		}
		// Without its gateway, the host still serves near clients. They must not keep the far ones
		// waiting, but alone they keep their sessions.
		farClientHangs := e.clients.AnySilent() && x.severed(guard, name)
		if farClientHangs || e.clients.Mute() && (suspect || !x.hasTranslated(addrs)) {
			mute[name] = p.Epoch
		}
		urgent = urgent || !e.clients.Answered()
		for _, a := range addrs {
			doubts = append(doubts, engine.Doubt{Addr: a, Answered: e.clients.Answered()})
		}
	}
	if len(drains)+len(x.drains) > 0 {
		x.doubts.Set(doubts)
	}
	if !maps.Equal(mute, x.mute.Get()) {
		x.mute.Set(mute)
	}
	x.drains = drains
	return urgent
}

// lookAtClients passes the progress of each connection to the tracker, and sends its probes.
func (x *examiner) lookAtClients(ctx context.Context, e *examination, addrs []netip.Addr, suspect bool) error {
	began, signs := time.Now(), map[liveness.Conn]liveness.Sign{}
	tcp, quic := map[liveness.Conn]vip.Pulse{}, map[liveness.Conn]engine.HTTP3Pulse{}
	// A client on this host answers whatever the network does.
	isRemote := func(c liveness.Conn) bool {
		return !c.Client.Addr().IsLoopback() && !slices.Contains(addrs, c.Client.Addr())
	}
	err := x.table.EachPulse(addrs, func(f vip.Flow, p vip.Pulse) {
		if c := (liveness.Conn{Client: f.Client, VIP: f.VIP}); isRemote(c) {
			was, known := e.tcp[c]
			moved := known && p.MovedSince(was, time.Since(e.at))
			tcp[c], signs[c] = p, liveness.Sign{Moved: moved, Unanswered: p.Unanswered >= liveness.Misses}
		}
	})
	if err != nil {
		return err
	}
	x.engine.ProbeHTTP3(addrs, func(h engine.HTTP3Connection, p engine.HTTP3Pulse) bool {
		if c := quicConn(h); isRemote(c) {
			was, known := e.quic[c]
			quic[c], signs[c] = p, liveness.Sign{Moved: known && p != was}
		}
		return false
	})
	e.at, e.tcp, e.quic = began, tcp, quic
	x.probe(ctx, addrs, e.clients.Look(signs, suspect))
	return nil
}

func quicConn(h engine.HTTP3Connection) liveness.Conn {
	return liveness.Conn{Client: h.Client, VIP: h.Address, QUIC: true}
}

// probe makes the clients of conns send an acknowledgement.
func (x *examiner) probe(ctx context.Context, addrs []netip.Addr, conns []liveness.Conn) {
	var tcp []vip.Flow
	quic := map[liveness.Conn]bool{}
	for _, c := range conns {
		if c.QUIC {
			quic[c] = true
		} else {
			tcp = append(tcp, vip.Flow{Client: c.Client, VIP: c.VIP})
		}
	}
	if len(tcp) > 0 {
		_, _ = x.table.Tickle(ctx, tcp) // What a host cannot send stays unanswered, as it should.
	}
	if len(quic) > 0 {
		x.engine.ProbeHTTP3(addrs, func(h engine.HTTP3Connection, _ engine.HTTP3Pulse) bool { return quic[quicConn(h)] })
	}
}

// hasTranslated reports whether there may be clients whose answers this host cannot see.
func (x *examiner) hasTranslated(addrs []netip.Addr) (found bool) {
	err := x.table.EachTranslated(addrs, func(vip.Flow) { found = true })
	return found || err != nil
}

// limitForeign ends the connections of other programs, and those that the kernel forwards to a
// container or another machine, once no server has responded for foreignLooks. The drain of a
// failed host check replaces that.
func (x *examiner) limitForeign(e *examination, name string, addrs []netip.Addr, fault vipstate.Fault) {
	if fault < vipstate.ServersSilent || x.CheckLimit != nil && x.CheckLimit(name) > 0 {
		e.cutOff = 0
		return
	}
	e.cutOff++
	if e.cutOff != foreignLooks {
		return
	}
	translated, natErr := x.table.ResetTranslated(addrs) // They may have the port of a frontend.
	count, err := x.table.ResetIf(addrs, x.ofOtherDaemons())
	if err = errors.Join(natErr, err); translated+count > 0 || err != nil {
		x.Log.Info("connections of other programs reset", "vip", name, "connections", translated+count,
			"why", "this node reaches no server", "err", err)
	}
}

// isMute reports whether no client of a drain answers this host any more.
func isMute(mute map[string]vip.Epoch, name string, p vip.Parking) bool {
	epoch, found := mute[name]
	return found && epoch == p.Epoch
}
