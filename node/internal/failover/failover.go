package failover

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Guard is the process that holds the addresses. *vip.Agent is one.
type Guard interface {
	State() *watch.Value[vip.State]
	Update(vip.Setup) error
	SetFit(ok bool, why string)
}

// Options are the inputs of a Controller.
type Options struct {
	Node      *config.Node
	Version   string // of this agent
	Log       *slog.Logger
	Views     *watch.Value[*state.View]
	Cluster   *cluster.Cluster
	Propose   func(context.Context, state.Command) error
	Guard     Guard
	Checks    *host.Checks                              // of this host
	Addresses func() []netip.Addr                       // of this host; nil in a simulation
	Gateways  func(vips []netip.Addr) []segment.Gateway // of this host; it may be nil

	// SourceVIPs returns the VIPs that have replaced an address of this host as its source. It may
	// be nil.
	SourceVIPs func(vips []netip.Addr) []netip.Addr

	Running     *watch.Value[document.Running] // the revision in force
	BlockedVIPs func(*config.Config) []string  // with a listener or an address that clients cannot reach
	Routers     *watch.Value[vipstate.Routers] // that this node announces to by BGP

	ServerReach *watch.Value[fitness.ServerReach]

	// Facts are published by other parts. Those with a fact.Rule that is Reported are gossiped.
	Facts []*watch.Value[fact.Set]
	// HostFacts returns the facts about this node's disk and the checks of its host.
	HostFacts func() fact.Set
	// Served reports whether this node has clients, and they are served; also at each of these
	// frontends.
	Served func(frontends []string) bool

	// Undone returns a view after a provisional undo, and a channel that is closed at the next one.
	Undone func(*state.View) (*state.View, <-chan struct{})

	// BeforeSetup is called before the guard gets a view, and after each change of the guard.
	BeforeSetup func(*state.View, vip.State)
	// CanForward means that this host can pass packets on to the node that has their connection.
	CanForward bool
}

// Controller is one node's part in failover. Any goroutine may call its methods.
type Controller struct {
	Options

	briefed       watch.Value[briefing]
	missing       watch.Value[netip.Addr]               // `advertise`, while the host lacks it
	strays        watch.Value[[]string]                 // VIPs that another program has put on this host
	sourceVIPs    watch.Value[[]netip.Addr]             // see Options.SourceVIPs
	reach         watch.Value[map[string]segment.Reach] // by VIP
	contacts      watch.Value[map[string]contact]       // by interface
	gossipedReach watch.Value[map[string]state.Reach]   // by VIP, with the contacts
	returns       watch.Value[[]failback]               // planned by this node, while it leads
	around        watch.Value[*surroundings]
	leaving       watch.Value[bool]

	observer  observer
	judged    watch.Value[observation] // Its View is nil until the node has started.
	ownReport watch.Value[*RankReport]
	linkLoss  watch.Value[map[linkID]float64] // in percent of the heartbeats that this node receives
	yielded   watch.Value[[]string]           // see yieldedVIPs

	handedOver watch.Value[map[string]string] // the reason by VIP, see handovers
	claiming   watch.Value[string]            // the VIP of a call of Claim
	withheld   watch.Value[[]netip.Addr]      // see withheld.go
	health     watch.Value[string]            // see healthReport

	released atomic.Bool // Release was called.
	stranded atomic.Bool // The log does not work, and the addresses cannot move.
	fitMu    sync.Mutex  // It makes judging the fitness and telling the guard one step.
}

// New returns a Controller that does nothing yet.
func New(o Options) *Controller {
	f := &Controller{Options: o}
	if o.Routers != nil { // After an upgrade, the first gossip must not deny the sessions that stand.
		f.ownReport.Set(&RankReport{Routers: o.Routers.Get()})
	}
	return f
}

// Run does the Controller's work until ctx ends.
func (f *Controller) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	if f.Addresses != nil {
		wg.Go(func() { f.watchAddresses(ctx) })
	}
	select {
	case <-f.Cluster.Started(): // Views from the middle of the log must move nothing.
	case <-ctx.Done():
		return nil
	}
	f.loadWithheld()
	f.lookAround() // After an upgrade, the first setup must have the gateways.
	for _, loop := range []func(context.Context){
		f.updateGuard, f.judgeFitness, f.placeAddresses, f.watchSuperseded,
		f.transferLeadership, f.electOnLoss, f.watchSurroundings,
		f.recordClaims, f.reportOwn, f.judgeNodes,
	} {
		wg.Go(func() { loop(ctx) })
	}
	if f.Addresses != nil && f.Node.Role != config.Witness {
		wg.Go(func() { f.watchReach(ctx) })
		wg.Go(func() { f.watchContact(ctx) })
		wg.Go(func() { f.combineReach(ctx) })
	}
	return nil
}

// Leaving is true from the moment at which the node is asked to stop. The node sets it.
func (f *Controller) Leaving() *watch.Value[bool] { return &f.leaving }

// briefing is how new the guard's setup and this node's fitness are.
type briefing struct {
	revision uint64 // in force when the fitness was judged
	index    uint64 // of the view that the setup was made of
}

// AwaitBriefed returns when the fitness and the setup for the guard are as new as the node is now.
// A guard acts at once on the first message of a successor, so an older one would cost the
// addresses.
func (f *Controller) AwaitBriefed(ctx context.Context) error {
	revision, index := f.Running.Get().Revision, f.Views.Get().Index
	_, err := f.briefed.Wait(ctx, func(b briefing) bool { return b.revision >= revision && b.index >= index })
	return err
}
