// Package apitest is a cluster without Raft for the tests of package api and of whoever uses it.
//
// The API servers and the replicas of the state are real; the log is a lock, the network is memory, and what a node would observe
// is made up. It runs in virtual time. The one rule: it holds no opinion of its own that a test could then prove.
//
// It is not meant for other programs.
package apitest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/admin/replay"
	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/tail"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// Cluster is a log without Raft: what one node proposes, all replicas apply at once. The replicas and the API servers are real.
type Cluster struct {
	Nodes map[string]*Node // by name
	first string           // the leader

	mu sync.Mutex
	// mu guards the following.
	index uint64
	fail  error // of every proposal
}

// Node is one replica with its API, and what a test says of it. The zero values are a node that is well.
type Node struct {
	Tail tail.Hub // A test publishes the requests of the node here.

	name    string
	cluster *Cluster
	machine *state.Machine
	running watch.Value[document.Running]
	server  *api.Server
	pipe    pipeListener
	started time.Time
	taken   *config.Config // Owned by take.

	mu sync.Mutex
	// mu guards the following.
	world World
	conns []net.Conn // of its peers to it
}

// World is what a test says of a node.
type World struct {
	Dead    bool                       // nobody reaches it
	Missed  bool                       // It responds, but does not count as alive.
	Closed  time.Time                  // it refuses connections until then, and is alive
	Refuse  string                     // why its engine takes no new configuration
	Blocked []document.BlockedListener // what it cannot open of a new configuration
	Slow    time.Duration              // of its engine to take one
	Edit    func(*document.NodeReport) // changes what it reports; nil: nothing
	Removed []string                   // by it, in order
	Replies []document.ReceiverReply   // to a test message
	Cached  int                        // answers that a purge removes

	AcceptsEmpty bool // its engine takes a configuration without frontends, as a real one does

	Connections []document.Connection // of clients, the newest first
	Debug       []document.DebugFile  // what it says of itself and its host
	Secrets     []string              // of its own file

	// Of its program.
	Version string // that runs; "" is programVersion
	OnDisk  string // that lies at its path; "": the same
	PID     int    // of the agent

	Level       int    // of the commands that it applies; 0: state.Level
	LevelOnDisk int    // that the binary at its path applies; 0: the same
	Outdated    string // why it has stopped applying the log

	Unready error // why a process of that binary would not be ready to follow

	NeedsProcess []string // the settings of node.hcl that a reload cannot apply in place
	ReloadError  error    // why a reload of node.hcl fails

	Breaks string                  // why one that was ready fails; "": it does not
	Failed *document.FailedUpgrade // such an attempt

	EndRollback   func() (bool, error) // It ends --keep-rollback; nil: the node does not have that.
	ProviderError error                // why it cannot run the script of a provider

	FormerAgent *document.FormerAgent // nil: it has none

	GuardVersion string // "": the guard does not report one
	GuardRefuses string // why it keeps its version
	GuardFails   string // how it fails in its upgrade

	// Of a VIP that moves away from it.
	Draining int       // connections that stay; negative: it cannot count them
	Until    time.Time // when they end
}

// New starts the named nodes, of which the first founds the cluster and the others join it. They end with the test.
func New(t testing.TB, names ...string) *Cluster {
	t.Helper()
	return NewAt(t, state.Level, names...)
}

// NewAt is New for a cluster at an older level.
func NewAt(t testing.TB, level int, names ...string) *Cluster {
	t.Helper()
	c := Young(t, names...)
	key := make([]byte, 32)
	c.Must(t, state.Found{ClusterID: "c1", Gossip: key, Heartbeat: key, Node: member(c.first, 1), Level: level})
	for i, name := range names[1:] {
		c.Must(t, state.PutNode{Node: member(name, i+2), Level: state.Level})
	}
	return c
}

// Young starts the named nodes, which have not heard yet what their cluster is.
func Young(t testing.TB, names ...string) *Cluster {
	t.Helper()
	c := &Cluster{Nodes: map[string]*Node{}, first: names[0]}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	for i, name := range names {
		n := &Node{name: name, cluster: c, machine: state.New(), pipe: newPipeListener(), started: time.Now().Add(-26 * time.Hour)}
		n.world.Slow = time.Duration(4+3*i) * time.Millisecond // so that answers have an order
		c.Nodes[name] = n
		s := api.New(n.Options())
		n.server = s
		wg.Go(func() {
			if err := s.Serve(ctx, n.pipe); err != nil {
				t.Error(err)
			}
		})
		wg.Go(func() { n.machine.Views().Each(ctx, n.take) })
	}
	return c
}

// Observe has a node keep what happens from now on, as real ones do. It ends with the test.
func (c *Cluster) Observe(t testing.TB, node string) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	wg.Go(func() { c.Nodes[node].server.Observe(ctx) })
}

// member is the i-th node. Names that begin with "w" are witnesses.
func member(name string, i int) state.Node {
	role := state.Balancer
	if strings.HasPrefix(name, "w") {
		role = state.Witness
	}
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 51, 100, byte(i)}), 7940)
	return state.Node{Name: name, Role: role, Fingerprint: "fp-" + name, Advertise: addr}
}

// Must carries out a command on every replica.
func (c *Cluster) Must(t testing.TB, cmd state.Command) {
	t.Helper()
	b, _, err := c.propose(state.Encode(cmd))
	if err != nil {
		t.Fatal(err)
	}
	r, err := state.DecodeResult(b)
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		t.Fatalf("%T: %v", cmd, err)
	}
}

// Place gives a VIP to a node.
func (c *Cluster) Place(t testing.TB, vip, node string) {
	t.Helper()
	c.Must(t, state.Place{VIP: vip, Node: node, Expect: c.Nodes[node].View().Placements[vip].Epoch})
}

// Undo goes back to the revision before the current one, as a node does that leads.
func (c *Cluster) Undo(t testing.TB, node string) {
	t.Helper()
	v := c.Nodes[node].View()
	back, _ := v.FormerRevision(v.Revision.Number - 1)
	conf, _ := config.Parse("stored", back.Text)
	c.Must(t, state.SetConfig{Text: back.Text, Scope: state.ScopeOf(conf), BasedOn: v.Revision.Number, Author: "node " + node})
}

func (c *Cluster) names() []string { return slices.Sorted(maps.Keys(c.Nodes)) }

func (c *Cluster) propose(cmd []byte) (result []byte, index uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail != nil {
		return nil, 0, c.fail
	}
	c.index++
	for _, n := range c.Nodes {
		result = n.machine.Apply(c.index, cmd).([]byte)
	}
	c.lead()
	return result, c.index, nil
}

// lead gives away the VIPs of drained nodes, as a leader does. c.mu is held.
func (c *Cluster) lead() {
	v := c.Nodes[c.first].View()
	if len(v.Drained) == 0 {
		return
	}
	evidence := map[string]fitness.Evidence{}
	for name, n := range c.Nodes {
		var facts fact.Set
		facts.Note(fact.NodeDown, n.World().Dead)
		for _, u := range n.report().Guard.Unable {
			facts.NoteFor(fact.CannotHoldAddress, 1, []string{u.Name})
		}
		evidence[name] = fitness.Evidence{Facts: facts}
	}
	decisions, _ := state.Placer{View: v, Standings: v.Assess(evidence), Leader: c.first}.Placements()
	for _, d := range decisions {
		c.index++
		for _, n := range c.Nodes {
			n.machine.Apply(c.index, state.Encode(d.Command()))
		}
	}
}

// Fail makes every proposal fail with err from now on; nil: no longer.
func (c *Cluster) Fail(err error) {
	c.mu.Lock()
	c.fail = err
	c.mu.Unlock()
}

// Restart returns a client of a new agent of a node, which reads its log until started is closed.
func (c *Cluster) Restart(t testing.TB, node string, started <-chan struct{}) *client.Client {
	return c.ClientWith(t, node, func(o *api.Options) { o.Started = started })
}

// ClientWith returns a client of a new agent of a node, with edited options.
func (c *Cluster) ClientWith(t testing.TB, node string, edit func(*api.Options)) *client.Client {
	options, pipe := c.Nodes[node].Options(), newPipeListener()
	edit(&options)
	server := api.New(options)
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(t.Context(), pipe); err != nil {
			t.Error(err)
		}
	})
	cl := client.NewDial(node, pipe.dial)
	t.Cleanup(func() { cl.Close(); serving.Wait() })
	return cl
}

// Client returns a client of a node. It is closed with the test.
func (c *Cluster) Client(t testing.TB, node string) *client.Client {
	cl := client.NewDial(node, c.Nodes[node].DialAPI)
	t.Cleanup(cl.Close)
	return cl
}

// Set changes what is true of the node.
func (n *Node) Set(f func(*World)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(&n.world)
	if n.world.Dead {
		for _, c := range n.conns {
			c.Close()
		}
		n.conns = nil
	}
}

// World returns what is true of the node.
func (n *Node) World() World {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.world
}

// View returns the node's replica of the state.
func (n *Node) View() *state.View { return n.machine.Views().Get() }

// DialAPI connects to the node's API.
func (n *Node) DialAPI(ctx context.Context) (net.Conn, error) { return n.pipe.dial(ctx) }

// Options is what the node gives to its API server.
func (n *Node) Options() api.Options {
	return api.Options{
		Self: n.name, Views: n.machine.Views(), Running: &n.running, Report: n.report, Check: n.check, Explain: n.explain, Profiles: offered,
		Purge:         func(document.PurgeRequest) int { return n.World().Cached },
		TestReceivers: func(context.Context, string) []document.ReceiverReply { return n.World().Replies },
		Connections:   n.connections,
		Record:        record{time.Now()},
		Tail:          &n.Tail,
		Parses:        n.machine.Parses(),
		Test:          decision.RunTestsOf,
		Route:         decision.ExplainInJSON,
		Derive:        replay.DeriveOf,
		Debug: func(context.Context) ([]document.DebugFile, []string) {
			w := n.World()
			return slices.Clone(w.Debug), w.Secrets
		},
		RenewGuard: n.renewGuard, EndFormerAgents: n.endFormerAgents,
		EndRollback: func() (bool, error) {
			if end := n.World().EndRollback; end != nil {
				return end()
			}
			return false, nil
		},
		Reload:         func(context.Context, bool) ([]string, error) { return n.World().NeedsProcess, n.World().ReloadError },
		CheckProviders: func(*config.Config) error { return n.World().ProviderError },

		Seal:     cert.SealKey(make([]byte, 32)).Seal,
		Open:     cert.SealKey(make([]byte, 32)).Open,
		Proposer: n, Peers: n, Operations: n, Log: slog.New(slog.DiscardHandler),
	}
}

// take is the engine's side of a view.
func (n *Node) take(v *state.View) {
	w := n.World()
	if v.Revision.Number == n.running.Get().Revision && v.Config == n.taken {
		return
	}
	n.taken = v.Config
	time.Sleep(w.Slow) // virtual time
	if w.Refuse != "" {
		n.running.Update(func(r document.Running) document.Running {
			return document.Running{Revision: r.Revision, Tried: v.Revision.Number, Index: v.Index, Error: w.Refuse}
		})
		return
	}
	blocked := ""
	for _, b := range w.Blocked {
		blocked += fmt.Sprintf("frontend %q: listen on %s: %s", b.Frontend, b.Address, b.Error)
	}
	n.running.Set(document.Running{Revision: v.Revision.Number, Tried: v.Revision.Number, Index: v.Index, Blocked: blocked})
}

func (n *Node) report() document.NodeReport {
	v, run, w := n.View(), n.running.Get(), n.World()
	role := state.Balancer
	if m, ok := v.Node(n.name); ok {
		role = m.Role
	}
	r := document.NodeReport{
		Name: n.name, Version: cmp.Or(w.Version, programVersion), Role: string(role), At: time.Now(), StartedAt: n.started,
		PID: w.PID, Program: w.program(), Level: cmp.Or(w.Level, state.Level), Outdated: w.Outdated,
		Revision: document.RevisionReport{Committed: v.Revision.Number, Running: run.Revision, Error: run.Error},
		Blocked:  w.Blocked,

		KeepsSessions: true,
		Raft: document.RaftReport{
			State: "follower", Leader: n.cluster.first, Quorum: true, Term: 2, Voter: true, Voters: n.cluster.names(), AppliedIndex: v.Index,
		},
		Disk:  document.DiskReport{OK: true, FsyncMs: 1.5},
		Guard: w.guard(),
	}
	if w.FormerAgent != nil {
		r.FormerAgent, r.FormerAgents = true, []document.FormerAgent{*w.FormerAgent}
	}
	for _, p := range v.SortedPlacements() {
		if p.Node == n.name {
			r.VIPs = append(r.VIPs, document.HeldVIP{
				Name: p.VIP, Epoch: p.Epoch.String(), Interface: "eth0", Since: n.started.Add(time.Hour), LeaseLeftMs: 40,
			})
		}
	}
	for _, p := range v.SortedPlacements() {
		if left := n.World().Draining; time.Now().Before(n.World().Until) && p.Node != n.name && slices.Contains(p.Ring, n.name) {
			parked := document.ParkedVIP{Name: p.VIP, Epoch: "1.2", Planned: true, ForMs: 2000, LeftMs: max(p.Drain.Milliseconds()-2000, 0)}
			if left >= 0 {
				parked.Connections = &left
			}
			r.Parked = append(r.Parked, parked)
		}
	}
	if v.Config != nil && role != state.Witness {
		for i, f := range v.Config.Frontends {
			pace := document.Pace{Requests: 120.5, Failed: 0.2, BytesIn: 48_000, BytesOut: 3_500_000, P50Ms: 1.2, P99Ms: 18}
			if i > 0 {
				pace = document.Pace{Requests: float64(i)}
			}
			r.Frontends = append(r.Frontends, document.FrontendReport{
				Name: f.Name, Mode: f.Mode.String(), Active: 40, Connections: 900, Requests: 3000, BytesIn: 1 << 20, BytesOut: 1 << 26, Pace: pace,
			})
		}
		for _, b := range v.Config.Backends {
			for _, s := range b.Servers {
				r.Servers = append(r.Servers, document.ServerReport{
					Backend: b.Name, Server: s.Name, Checked: b.Check != nil, Up: true, Since: n.started, Active: 2, Requests: 1000,
					Pace: document.Pace{Requests: 30, BytesIn: 12_000, BytesOut: 870_000, P50Ms: 0.8, P99Ms: 11},
				})
			}
		}
	}
	if edit := n.World().Edit; edit != nil {
		edit(&r)
	}
	return r
}

func (n *Node) check(c *config.Config) error {
	if len(c.Frontends) == 0 && !n.World().AcceptsEmpty {
		return errors.New("nothing would listen")
	}
	return nil
}

func (n *Node) explain(vip string) []string {
	if p, ok := n.View().Placements[vip]; ok && p.Node == n.name {
		return []string{"holds it: placed here at epoch " + p.Epoch.String()}
	}
	return []string{"does not hold it: it is not placed here"}
}

// Propose implements api.Proposer.
func (n *Node) Propose(_ context.Context, cmd []byte) ([]byte, uint64, error) {
	return n.cluster.propose(cmd)
}

// Members implements api.Peers.
func (n *Node) Members() []api.Member {
	var out []api.Member
	for _, name := range n.cluster.names() {
		other := n.cluster.Nodes[name]
		out = append(out, api.Member{Name: other.name, Voter: true, Alive: !other.World().Dead && !other.World().Missed})
	}
	return out
}

// Dial implements api.Peers.
func (n *Node) Dial(ctx context.Context, node string) (net.Conn, error) {
	other := n.cluster.Nodes[node]
	if other.World().Dead { // packets vanish
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if time.Now().Before(other.World().Closed) {
		return nil, syscall.ECONNREFUSED
	}
	conn, err := other.pipe.dial(ctx)
	if err == nil {
		other.mu.Lock()
		other.conns = append(other.conns, conn)
		other.mu.Unlock()
	}
	return conn, err
}

// NewToken implements api.Operations.
func (n *Node) NewToken(_ context.Context, role string, expires time.Duration, uses int) (document.Token, error) {
	return document.Token{ID: "t1", Token: "c2tlaW4tZXhhbXBsZS10b2tlbg", Role: role, Uses: uses, ExpiresAt: time.Now().Add(expires), Address: "198.51.100.1:7940"}, nil
}

// Upgrade implements api.Operations: the successor serves at once, or the former agent goes on in another process.
func (n *Node) Upgrade(_ context.Context, drain time.Duration) (document.Successor, error) {
	w := n.World()
	if w.Unready != nil {
		return document.Successor{}, document.UpgradeRefused("put a working binary there, and try again", w.Unready)
	}
	p := w.program()
	next := document.Successor{Node: n.name, From: cmp.Or(w.Version, programVersion), To: p.Version, PID: w.PID + 1, DrainSeconds: drain.Seconds()}
	n.Set(func(w *World) {
		if w.PID, w.Failed = next.PID, nil; w.Breaks != "" {
			w.PID, w.Failed = next.PID+1, &document.FailedUpgrade{PID: next.PID, Version: next.To, Why: w.Breaks, At: time.Now()}
		} else {
			w.Version, w.Level = next.To, p.Level
		}
	})
	return next, nil
}

// endFormerAgents is api.Options.EndFormerAgents.
func (n *Node) endFormerAgents(_ context.Context, within time.Duration) error {
	n.Set(func(w *World) {
		if w.FormerAgent != nil {
			w.FormerAgent = &document.FormerAgent{PID: w.FormerAgent.PID, Until: time.Now().Add(within)}
		}
	})
	return nil
}

// programVersion is what every node runs that a test says nothing else of.
const programVersion = "v1.0.0"

// program is what it reports of its binary.
func (w *World) program() document.Program {
	runs := cmp.Or(w.Version, programVersion)
	lies := cmp.Or(w.OnDisk, runs)
	return document.Program{Path: "/usr/local/bin/skein", Version: lies, Level: cmp.Or(w.LevelOnDisk, w.Level, state.Level), Differs: lies != runs, Failed: w.Failed}
}

// RemoveNode implements api.Operations.
func (n *Node) RemoveNode(ctx context.Context, name string) error {
	n.Set(func(w *World) { w.Removed = append(w.Removed, name) })
	key := make([]byte, 32)
	removal := state.RemoveNode{Name: name, Gossip: key, Heartbeat: key, By: api.AuthorOf(ctx), At: time.Now()}
	_, _, err := n.cluster.propose(state.Encode(n.View().Annotate(removal, state.Annotation{Why: api.MessageOf(ctx)})))
	return err
}
