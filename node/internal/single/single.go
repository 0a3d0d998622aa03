// Package single makes all nodes send the clients of a backend with balance = "single" to the same
// server.
//
// The leader writes its choice into the log. Every node that hears of it closes its connections,
// and reports that. Then the leader settles the choice, and the nodes open to the new server. A
// node that cannot be asked has closed by itself, because it needs a lease from the voters.
// DESIGN.md has the reasons. The one rule: no node is open to one server while another is open to
// a server that was chosen before it.
//
// The package also follows the roles of replicated databases, with any balancing method, and keeps
// clients from a primary that has other data than the one in use.
package single

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
	"github.com/skeinlb/skein/state"
)

const (
	// lease is how long a node may stay open after it has sent a frame that the others have echoed.
	lease = 3 * time.Second
	// margin is the further time that a node gets to notice the end of its lease, and to close.
	margin = time.Second
	// tick is the time between two frames, and between two looks at the lease.
	tick = 250 * time.Millisecond
	// proposeWithin bounds the wait for one command of the leader.
	proposeWithin = 5 * time.Second
)

// Plane is the data plane of the node.
type Plane interface {
	Choose(backend, server, address string)
	Fence(backend string) error
	FenceAt(time.Time)
	Exclude(why map[healthcheck.Key]string)
	Served() *watch.Value[*config.Config]
	Verdicts() *watch.Value[healthcheck.Verdicts]
}

// Options are the inputs of a Switch.
type Options struct {
	Node    string
	Log     *slog.Logger
	Plane   Plane
	Views   *watch.Value[*state.View]
	Propose func(context.Context, state.Command) error

	// Leads reports whether this node leads and has applied the whole log. The channels of both
	// functions are closed after a change.
	Leads  func() (bool, <-chan struct{})
	Voters func() ([]string, <-chan struct{})

	File string       // The node stores its choices there. Without a file it stores none.
	Disk func() error // A simulation delays or fails each write with it. It may be nil.

	Listener net.Listener // It accepts the other nodes. It is nil without a cluster.
	Dial     feed.Dial
	Notes    note.Carrier // It may be nil.

	// After an upgrade, Inherited is the result of the predecessor's HandOver, and
	// FenceFormers closes the connections of that process, and of those before it.
	Inherited    []byte
	FenceFormers func(ctx context.Context, backend string) error
}

// Switch opens and closes the backends with balance = "single" on one node, and chooses their
// servers while the node leads. Any goroutine may call its methods.
type Switch struct {
	// Immutable.
	opts    Options
	started time.Time
	store   *store

	heard    watch.Value[struct{}] // It is set when a frame needs a step.
	own      watch.Value[*report]  // It is set under mu, so that a frame's echo and report agree.
	statuses watch.Value[[]gateStatus]
	lacking  watch.Value[[]string]

	// Owned by Run.
	gates      map[string]*gate // by backend
	synced     bool             // This process knows every choice from before its start.
	keeper     keeper
	removals   removals
	primaries  primaries
	electorate uint64    // It is the fingerprint of the last step.
	changed    time.Time // The electorate has changed then.
	listening  time.Time // This process began to listen to the other nodes then.
	deadline   time.Time // The engine fences by itself then; it is zero without a lease.

	// mu guards the following.
	mu    sync.Mutex
	peers map[string]*peer
	noted stamp // All notes have this stamp until the next tick.
}

// New returns a Switch. It opens only what a predecessor had open.
func New(o Options) *Switch {
	s := &Switch{opts: o, started: time.Now(), gates: map[string]*gate{}, peers: map[string]*peer{}}
	s.own.Set(&report{})
	s.primaries.hint = func(k healthcheck.Key) string { return "give those up with `skein server promote " + k.String() + "`" }
	s.store = openStore(o)
	s.inherit(o.Inherited)
	return s
}

// Run follows the log, the checks and the other nodes until ctx ends. What is open then stays open.
func (s *Switch) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	var subscribed watch.Value[[]string]
	if s.opts.Listener != nil {
		wg.Go(func() { feed.Serve(ctx, s.opts.Listener, s.publish) })
		wg.Go(func() { feed.Subscribe(ctx, &subscribed, s.opts.Dial, s) })
	}
	if s.opts.Notes != nil {
		s.opts.Notes.OnNote(s.receiveNote)
		defer s.opts.Notes.OnNote(nil)
	}
	wg.Go(func() { s.store.run(ctx) })
	s.listening = time.Now()
	s.recall(s.opts.Views.Get())
	var due watch.Value[[]state.Command]
	wg.Go(func() { s.proposeAll(ctx, &due) })
	for {
		view, viewed := s.opts.Views.Watch()
		served, applied := s.opts.Plane.Served().Watch()
		_, judged := s.opts.Plane.Verdicts().Watch()
		leads, elected := s.opts.Leads()
		voters, revoted := s.opts.Voters()
		_, stored := s.store.written.Watch()
		_, heard := s.heard.Watch()

		commands := s.step(ctx, view, served, voters, leads)
		if len(commands)+len(due.Get()) > 0 {
			due.Set(commands)
		}
		var others []string
		var again <-chan time.Time
		gated := len(s.gates)+len(commands) > 0
		if gated || len(s.primaries.reports) > 0 {
			others, again = otherMembers(view, s.opts.Node), watch.Again(tick)
		} else {
			judged = nil
		}
		if gated {
			s.sendNotes(others)
		}
		if !slices.Equal(others, subscribed.Get()) {
			subscribed.Set(others)
		}
		if !watch.Next(ctx, again, viewed, applied, judged, elected, revoted, stored, heard) {
			return nil
		}
	}
}

// step opens and closes the backends, publishes the report, and returns what this node proposes.
func (s *Switch) step(ctx context.Context, v *state.View, served *config.Config, voters []string, leads bool) []state.Command {
	s.followBackends(ctx, v, served, s.cluster(v, voters).unapplied(v))
	c := s.cluster(v, voters)
	s.synced = s.synced || leads || c.knowsAllChoices()
	if s.synced { // Before that, the log may replay old removals.
		c.removed = s.removals.leased(c.now, v.Nodes)
	}
	s.keeper.follow(v, c, s.synced)
	c.synced, c.keeps = s.synced, s.keeper.keeps
	for name, g := range s.gates {
		g.learn(v.Choices[name].Epoch, v.Choices[name])
		for _, r := range c.reports {
			g.learn(r.Backends[name].Known, r.Backends[name].Choice)
		}
	}
	// This precedes the gates, so that a server that an operator has promoted is usable when they open.
	s.primaries.step(v, served, s.opts.Plane.Verdicts().Get(), s.gates, s.heardReports(v))
	s.opts.Plane.Exclude(s.primaries.held)
	c.summary = summarize(seatOf(c.self, c.voters, c.fingerprint), s.gates)
	for _, name := range slices.Sorted(maps.Keys(s.gates)) {
		s.operate(ctx, s.gates[name], c)
	}
	s.setDeadline(c.needsNoLease())
	s.store.want(s.record(v))
	c.reports[s.opts.Node] = s.report(v, served, leads, c)
	s.publishStatus(v, served, c)
	commands := s.keeperCommands(v, c)
	if leads {
		commands = append(commands, c.decide(v)...)
	}
	return commands
}

// followBackends keeps a gate for each backend that has balance = "single" in the newest
// configuration or in the one that this node serves, or whose choice has not ended.
func (s *Switch) followBackends(ctx context.Context, v *state.View, served *config.Config, unapplied []string) {
	wanted := slices.Concat(v.Scope.Singles, orphans(v), unapplied)
	if served != nil {
		for _, b := range served.Backends {
			if b.Balance == config.Single {
				wanted = append(wanted, b.Name)
			}
		}
	}
	slices.Sort(wanted)
	for _, name := range wanted {
		if s.gates[name] == nil {
			s.gates[name] = newGate(name)
		}
	}
	for name, g := range s.gates {
		if _, stays := slices.BinarySearch(wanted, name); stays {
			continue
		}
		// Without its gate, nothing would ever close the connections of a backend.
		mayHaveConnections := g.open() || !g.Fenced
		if mayHaveConnections && !balancesOtherwise(served, name) && s.fence(ctx, name) != nil {
			continue
		}
		s.opts.Plane.Choose(name, "", "")
		delete(s.gates, name)
	}
}

// proposeAll proposes the newest commands, side by side. A command that fails is
// decided again by a later step.
func (s *Switch) proposeAll(ctx context.Context, due *watch.Value[[]state.Command]) {
	due.Each(ctx, func(commands []state.Command) {
		ctx, cancel := context.WithTimeout(ctx, proposeWithin)
		defer cancel()
		var wg sync.WaitGroup
		for _, cmd := range commands {
			wg.Go(func() {
				if err := s.opts.Propose(ctx, cmd); err != nil {
					s.opts.Log.Debug("choice not recorded", "why", err)
				}
			})
		}
		wg.Wait()
	})
}

func otherMembers(v *state.View, self string) (names []string) {
	for _, n := range v.Nodes {
		if n.Name != self {
			names = append(names, n.Name)
		}
	}
	return names
}
