// Package bgp announces the VIPs that have announce = "bgp", by way of the speaker's process.
//
// It does not decide who holds an address: the guard does, by leases. The one rule: a node
// announces an address only while its guard has it on the host and its engine runs a configuration
// with it, or while the node serves it as one of several.
//
// It is not meant for other programs.
package bgp

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/bgp/speaker"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// restartPause is the least time between two starts of the speaker.
const restartPause = time.Second

// Options are the inputs of an Announcer.
type Options struct {
	Node   *config.Node
	Log    *slog.Logger
	Config *watch.Value[*config.Config] // in force, with its secrets
	Views  *watch.Value[*state.View]
	Guard  *watch.Value[vip.State]

	Running *watch.Value[document.Running] // the revision of Config
	// Members returns the gossip of the nodes, and a channel that is closed when it has changed.
	Members func() (map[string]Member, <-chan struct{})

	// Spread names the VIPs that this node announces as one of several equal paths. One that leaves
	// the list is withdrawn as in a planned move.
	Spread *watch.Value[[]string]

	// Stopping reports whether the node ends for good. If Run ends otherwise, a successor follows.
	Stopping func() bool
}

// Announcer keeps a speaker running where BGP is configured, and tells it the routes.
type Announcer struct {
	Options
	socket string

	routers watch.Value[vipstate.Routers]
	report  watch.Value[vipstate.BGPReport]
	speaker watch.Value[speaker.Status]
	problem watch.Value[string] // why no speaker runs
	routes  watch.Value[[]document.BGPRoute]
	outcome watch.Value[outcome]

	// Owned by Run.
	client   *speaker.Client
	sent     *speaker.Config // to client; nil: this process is not its agent
	started  time.Time
	planner  planner
	rollout  rollout
	revision revisionSeen
	lost     lostNodes
}

// New returns an Announcer that knows the sessions of a speaker that runs already. So the
// successor in an upgrade never tells the guard that the node has no router.
func New(o Options) *Announcer {
	socket, _ := filepath.Abs(filepath.Join(o.Node.DataDir, "bgp.sock"))
	a := &Announcer{Options: o, socket: socket, lost: lostNodes{}}
	if o.Node.Role == config.Balancer {
		if a.client, _ = speaker.Dial(a.socket); a.client != nil {
			a.rollout.inUse = a.client.Status().Get().Configured
			a.publish(a.client.Status().Get())
		}
	}
	return a
}

// Routers says which families this node can announce at present.
func (a *Announcer) Routers() *watch.Value[vipstate.Routers] { return &a.routers }

// Report is what the other nodes have to learn by gossip.
func (a *Announcer) Report() *watch.Value[vipstate.BGPReport] { return &a.report }

// PartlyRouted returns the VIPs of which this node can announce only one family.
func (a *Announcer) PartlyRouted(c *config.Config) (names []string) {
	if c == nil {
		return nil
	}
	routers := routersOf(a.speaker.Get(), nil)
	for _, v := range c.VIPs {
		if n := routers.Count(v.Addresses); v.BGP && n > 0 && n < len(v.Addresses) {
			names = append(names, v.Name)
		}
	}
	return names
}

// Run follows its inputs until ctx ends.
func (a *Announcer) Run(ctx context.Context) error {
	beat := time.NewTicker(speaker.BeatEvery)
	defer beat.Stop()
	for {
		running, runningChanged := a.Running.Watch() // Config is at least as new as this.
		c, configChanged := a.Config.Watch()
		// Without BGP nothing else matters, and an idle node does not wake up for it.
		if a.client == nil && !a.uses(c) {
			a.problem.Set("")
			a.rollout = rollout{settings: settingsID(a.Views.Get().Cluster.ID, c)}
			setIfChanged(&a.outcome, outcome{revision: running.Revision})
			a.publishReport(0, c)
			if !watch.Next(ctx, nil, configChanged, runningChanged) {
				return nil
			}
			continue
		}
		view, viewChanged := a.Views.Watch()
		guard, guardChanged := a.Guard.Watch()
		spread, spreadChanged := a.Spread.Watch()
		members, membersChanged := a.Members()
		var statusChanged, ended <-chan struct{}
		if a.connect(ctx, c); a.client != nil {
			var status speaker.Status
			status, statusChanged = a.client.Status().Watch()
			ended = a.client.Done()
			a.publish(status)
		}
		switch {
		case c == nil:
		// In an upgrade the predecessor stays the speaker's agent until it is not the guard's.
		case a.client != nil && (guard.Connected || a.sent != nil):
			a.step(running.Revision, c, view, guard, spread, members)
		default:
			setIfChanged(&a.outcome, outcome{revision: running.Revision})
		}
		if !watch.Next(ctx, beat.C, configChanged, runningChanged, viewChanged, guardChanged, spreadChanged, membersChanged, statusChanged, ended) {
			break
		}
	}
	if a.client != nil && a.Stopping() {
		a.client.Close()
	} else if a.client != nil {
		a.client.Yield()
	}
	return nil
}

// step decides on sessions and routes, and tells the speaker and the other nodes.
func (a *Announcer) step(revision uint64, c *config.Config, view *state.View, guard vip.State, spread []string, members map[string]Member) {
	now, self, status := time.Now(), a.Node.Name, a.speaker.Get()
	cut := slices.ContainsFunc(status.Peers, func(p speaker.PeerStatus) bool { return p.Cut })
	lost := a.lost.note(now, self, cut, view, guard)
	routes := a.planner.routes(now, self, c, view, guard, spread, equalMED(lost, members))
	peers := a.choosePeers(now, revision, c, view, neighbours(self, c, view, guard, members))
	a.publishReport(lost, c)
	setIfChanged(&a.routers, routersOf(status, a.rollout.handsOver()))
	a.configure(c, peers, routes)
}

func (a *Announcer) publishReport(lost uint64, c *config.Config) {
	var r vipstate.BGPReport
	if c != nil && c.BGP != nil {
		r = vipstate.BGPReport{Settings: a.rollout.settings, Phase: a.rollout.phase, Lost: lost}
	}
	setIfChanged(&a.report, r)
}

func setIfChanged[T comparable](w *watch.Value[T], v T) {
	if w.Get() != v {
		w.Set(v)
	}
}

// uses reports whether c gives this node a router or a table.
func (a *Announcer) uses(c *config.Config) bool {
	return c != nil && c.BGP != nil && (c.BGP.Table != 0 || len(c.BGP.PeersOf(a.Node.Name)) > 0)
}

// connect replaces a speaker that has ended.
func (a *Announcer) connect(ctx context.Context, c *config.Config) {
	if a.client != nil {
		select {
		case <-a.client.Done():
			a.fail(a.client.Err())
			a.disconnect()
		default:
			return
		}
	}
	if !a.uses(c) || time.Since(a.started) < restartPause {
		return
	}
	a.started = time.Now()
	var err error
	if a.client, err = speaker.Dial(a.socket); err != nil {
		a.client, err = speaker.Start(ctx, a.socket)
	}
	if err != nil {
		a.fail(err)
		return
	}
	a.problem.Set("")
}

func (a *Announcer) fail(err error) {
	if a.problem.Get() != err.Error() {
		a.Log.Error("BGP speaker exited; restarting it", "why", err)
		a.problem.Set(err.Error())
	}
}

func (a *Announcer) disconnect() {
	a.client.Close()
	a.client, a.sent = nil, nil
	a.routes.Set(nil)
	a.publish(speaker.Status{})
}

// configure sends the speaker its configuration if that has changed, or else a sign of life.
func (a *Announcer) configure(c *config.Config, peers []speaker.Peer, routes []document.BGPRoute) {
	want := speakerConfig(c, peers, routes)
	if a.sent != nil && reflect.DeepEqual(want, *a.sent) {
		a.client.Beat()
		return
	}
	a.client.Configure(want)
	a.sent = &want
	if !reflect.DeepEqual(routes, a.routes.Get()) {
		a.routes.Set(routes)
		a.Log.Info("BGP routes changed", "vips", len(routes))
	}
	if !a.uses(c) {
		a.disconnect()
	}
}

// peersOf returns the peers that c gives a node.
func peersOf(node *config.Node, c *config.Config) (peers []speaker.Peer) {
	for _, p := range c.BGP.PeersOf(node.Name) {
		peers = append(peers, speaker.Peer{Name: p.Name, Communities: p.Communities, Session: speaker.Session{
			Address: p.Address, Source: p.Source, RouterID: routerID(node.Advertise), ASN: p.ASN, LocalASN: p.LocalASN,
			Password: p.Password, HoldTime: p.HoldTime, BFD: p.BFD,
		}})
	}
	return peers
}

func speakerConfig(c *config.Config, peers []speaker.Peer, routes []document.BGPRoute) speaker.Config {
	s := speaker.Config{Peers: peers}
	if c.BGP != nil && len(s.Peers) == 0 {
		s.Table = c.BGP.Table
	}
	for _, r := range routes {
		for _, address := range c.VIP(r.VIP).Addresses {
			s.Routes = append(s.Routes, speaker.Route{Address: address.Addr(), MED: r.MED, Leaving: r.Leaving})
		}
	}
	return s
}

// routerID returns a node's IPv4 address, or one of 10.0.0.0/8 that stands for its IPv6 address.
func routerID(advertise netip.Addr) netip.Addr {
	if advertise.Is4() {
		return advertise
	}
	sum := sha256.Sum256(advertise.AsSlice())
	return netip.AddrFrom4([4]byte{10, sum[0], sum[1], sum[2]})
}

// publish passes the speaker's status on, and logs what has changed.
func (a *Announcer) publish(s speaker.Status) {
	before := map[string]speaker.PeerStatus{}
	for _, p := range a.speaker.Get().Peers {
		before[p.Name] = p
	}
	for _, p := range s.Peers {
		switch was := before[p.Name]; {
		case p.Established && !was.Established:
			a.Log.Info("BGP session established", "peer", p.Name, "addr", p.Address)
		case !p.Established && p.Error != "" && (was.Established || p.Error != was.Error):
			a.Log.Debug("BGP session down", "peer", p.Name, "addr", p.Address, "why", p.Error)
		}
	}
	a.speaker.Set(s)
	setIfChanged(&a.routers, routersOf(s, a.rollout.handsOver()))
}

// routersOf sums the sessions up. Those with the peers in ending count as down.
func routersOf(s speaker.Status, ending []speaker.Peer) vipstate.Routers {
	table := s.Table != 0 && s.TableError == ""
	routers := vipstate.Routers{IPv4: table, IPv6: table, Cut: len(s.Peers) > 0}
	for _, p := range s.Peers {
		up, down := &routers.IPv4, &routers.Down4
		if p.Address.Addr().Is6() {
			up, down = &routers.IPv6, &routers.Down6
		}
		if p.Established && !slices.ContainsFunc(ending, func(e speaker.Peer) bool { return isStatusOf(p, e) }) {
			*up = true
		} else {
			*down++
		}
		routers.Silent = routers.Silent || p.Silent
		routers.Cut = routers.Cut && p.Cut
	}
	return routers
}
