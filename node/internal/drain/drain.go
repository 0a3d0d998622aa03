package drain

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Guard is the process that holds the addresses. *vip.Agent is one.
type Guard interface {
	State() *watch.Value[vip.State]
	Drained(vip string, at vip.Epoch)
}

// Engine serves the connections. *engine.Engine is one.
type Engine interface {
	Leave([]netip.Addr)
	Clients() int64
}

// http3Engine is an engine with HTTP/3. The kernel does not list those connections.
type http3Engine interface {
	Listeners() []engine.Listener
	HTTP3Mark() [vip.QUICMark]byte
	HTTP3Connections([]netip.Addr) []engine.HTTP3Connection
	EndHTTP3([]netip.Addr)
}

// forwarder forwards packets to the node that has their connection. *vip.Handover is one.
type forwarder interface {
	ServeQUIC(at []netip.AddrPort, mark [vip.QUICMark]byte) error
	ServePorts(tcp, udp []netip.AddrPort)
	ServeRanges(tcp, udp map[netip.AddrPort]uint16)
	SetTunnel(own netip.Addr, others, vips []netip.Addr) error
	Set([]vip.Hand) (changed bool, err error)
	ForgetClosed()
	Intact() bool
	Again() error
	Forwarded(addrs []netip.Addr) ([]vip.Flow, error)
	Activity() (sent, received map[netip.Addr]time.Time, err error)
	Detach()
	Close()
}

// socketTable lists the connections of this host. *vip.Flows is one.
type socketTable interface {
	Each(addrs []netip.Addr, f func(vip.Flow)) error
	EachPulse(addrs []netip.Addr, f func(vip.Flow, vip.Pulse)) error
	EachTranslated(addrs []netip.Addr, f func(vip.Flow)) error
	Reset(addrs []netip.Addr) (int, error)
	ResetIf(addrs []netip.Addr, match func(vip.Flow) bool) (int, error)
	Tickle(ctx context.Context, flows []vip.Flow) (int, error)
	Close()
}

// Options are the inputs of a Drainer.
type Options struct {
	Node    string
	Log     *slog.Logger
	Views   *watch.Value[*state.View]
	Cluster *cluster.Cluster
	Guard   Guard
	Engine  Engine

	// Receives reports whether a provider still sends new clients of a VIP here. It may be nil.
	Receives func(vip string) bool
	// CheckLimit returns how long a drain may last because a check of this host fails, or 0.
	// It may be nil.
	CheckLimit func(vip string) time.Duration
	// Fault returns how this host compares with the others for a VIP. It may be nil.
	Fault func(vip string) vipstate.Fault
	// Severed reports whether clients cannot reach this node's connections to a VIP. It may be nil.
	Severed func(vip string) bool
	// NetworkLost reports whether this host has lost the network of a VIP, or may have. It may be nil.
	NetworkLost func(vip string) (lost, suspected bool)
	// Hooks returns the hooks of this host. It may be nil.
	Hooks func() []*config.Hook
	// Network is nil in a simulation.
	Network Network

	Kernel bool // It uses nftables and the kernel's list of sockets. A simulation does not.
}

// Drainer drains the connections of one node.
type Drainer struct {
	// Immutable until Close.
	Options
	http3     http3Engine   // nil if the engine has no HTTP/3
	rules     forwarder     // nil without Kernel, or if the kernel cannot forward
	sockets   socketTable   // nil without Kernel, or if the kernel cannot list sockets
	table     func() string // It returns the name of the rules' table; nil without rules.
	openError string        // why rules or sockets is nil

	forwardError watch.Value[string]                 // why connections would not survive a move
	forwarding   watch.Value[vip.State]              // The rules were last set for this state.
	counts       watch.Value[map[string]int]         // by VIP that is served here; -1 means unknown
	longLived    watch.Value[[]flow]                 // this node's connections, sorted
	closing      watch.Value[bool]                   // AskAllToClose was called.
	stopsAt      watch.Value[time.Time]              // It is zero unless the agent is stopping.
	overdue      atomic.Bool                         // The time of a stop is over.
	doubts       watch.Value[[]engine.Doubt]         // It is set at each look of the examiner.
	mute         watch.Value[map[string]vip.Epoch]   // the drains in which no client answers
	examined     watch.Value[map[string]vip.Parking] // the drains at the last count
	peerFlows    peerFlows
	providers    providerDrains
	deadline     operatorDeadline
	failedCheck  checkDeadline
	shares       watch.Value[map[string]vipstate.Share]
	translated   translatedFlows
	stranded     strandedFlows
	gateways     gateways
	lastResets   watch.Value[map[string]lastReset] // by VIP

	activityRead time.Time                            // It belongs to SetForwarding, which also writes the following.
	forwardedTo  watch.Value[map[string][]netip.Addr] // the newest reports, by peer
	deliveries   watch.Value[map[string]delivery]     // by VIP that drains here
	blocked      watch.Value[map[string]delivery]     // those that have ended in a reset
}

// New returns a Drainer. It works without the kernel's help too, and then raises an alarm.
func New(o Options) *Drainer {
	d := &Drainer{Options: o}
	d.http3, _ = o.Engine.(http3Engine)
	if !o.Kernel {
		return d
	}
	rules, rulesErr := vip.OpenHandover()
	if rulesErr == nil {
		rules.SetTransit(d.isTransit)
		d.rules, d.table = rules, rules.Table
	}
	sockets, socketsErr := vip.OpenFlows()
	if socketsErr == nil {
		sockets.SetTransit(d.isTransit)
		d.sockets = sockets
	}
	if err := errors.Join(rulesErr, socketsErr); err != nil {
		d.openError = err.Error()
		d.forwardError.Set(d.openError)
	}
	return d
}

// Run drains parked addresses, and exchanges lists of connections with the peers, until ctx ends.
func (d *Drainer) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	if d.sockets != nil {
		wg.Go(func() { d.sendToPeers(ctx) })
		wg.Go(func() { d.wakeClients(ctx) })
	}
	if e, probes := d.Engine.(probingEngine); probes && d.sockets != nil {
		wg.Go(func() { d.examineDrains(ctx, e) })
		wg.Go(func() { d.doubts.Each(ctx, e.Examine) }) // A loop that hangs must delay no reset.
	}
	wg.Go(func() { d.receiveFromPeers(ctx) })
	// Until the shares are known, the connections of a predecessor would look like leftovers.
	if _, err := d.shares.Wait(ctx, func(m map[string]vipstate.Share) bool { return m != nil || !d.Kernel }); err == nil {
		d.drainParked(ctx)
	}
	return nil
}

// Status is the Drainer's part of a node's report.
type Status struct {
	Parked []document.ParkedVIP // addresses that have moved away, and still have connections here
	Resets []document.ConnectionReset
	Alarms fact.Set
}

// Status returns the status for the guard's state.
func (d *Drainer) Status(guard vip.State) (s Status) {
	counts := d.counts.Get()
	for name, p := range d.effectiveState(guard, d.shares.Get()).Parked {
		if end := d.stopsAt.Get(); !end.IsZero() {
			p.Left = min(p.Left, max(0, time.Until(end)))
		}
		parked := document.ParkedVIP{Name: name, Epoch: p.Epoch.String(), Planned: p.Planned, ForMs: p.For.Milliseconds(), LeftMs: p.Left.Milliseconds()}
		if count, counted := counts[name]; counted && count >= 0 {
			parked.Connections = &count
		}
		_, examined := d.examined.Get()[name]
		parked.Unexamined, parked.Gateway = !examined && d.Kernel, d.gateways.hadTransit(vipstate.Addresses(d.Views.Get(), name))
		parked.Forwarding = d.deliveries.Get()[name].status()
		s.Parked = append(s.Parked, parked)
	}
	s.Resets = d.resetsSince(time.Now().Add(-resetsShownFor))
	d.addBlockedAlarms(&s.Alarms)
	if why := d.forwardError.Get(); why != "" && len(d.Views.Get().Scope.VIPs) > 0 {
		s.Alarms.Add(fact.HandoverUnavailable, "", sandbox.Advice("`modprobe nf_tables` on this host, then restart the agent; the kernel needs nftables' netdev family"),
			"established connections will not survive a switchover to this node: %s", why)
	}
	return s
}

// Tables returns the nftables tables that the Drainer has made, each with its family.
func (d *Drainer) Tables() []string {
	if d.table == nil {
		return nil
	}
	return []string{"netdev " + d.table()}
}

// CanForward reports whether the connections of other nodes can survive a move to this one.
func (d *Drainer) CanForward() bool { return d.rules != nil || !d.Kernel }

// Shares is an input: the VIPs whose packets the director steers. Nil means that it is not known
// yet.
func (d *Drainer) Shares() *watch.Value[map[string]vipstate.Share] { return &d.shares }

// Connections has the number of connections to each VIP that is served here; -1 means unknown.
func (d *Drainer) Connections() *watch.Value[map[string]int] { return &d.counts }

// Detach is Close for an upgrade. The rules stay active until the next agent has made its own.
func (d *Drainer) Detach() {
	if d.rules != nil {
		d.rules.Detach()
		d.rules = nil
	}
	d.Close()
}

// Close removes the rules from the kernel. Run has returned. A second call does nothing.
func (d *Drainer) Close() {
	if d.rules != nil {
		d.rules.Close()
	}
	if d.sockets != nil {
		d.sockets.Close()
	}
	d.rules, d.sockets = nil, nil
}
