package node

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/node/announce"
	"github.com/skeinlb/skein/internal/node/dataplane"
	"github.com/skeinlb/skein/internal/node/drain"
	"github.com/skeinlb/skein/internal/node/failover"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Open opens the log of the cluster that this host belongs to, finds or starts the guard, and returns a node that does nothing
// yet. A host that belongs to no cluster gets cluster.ErrNoCluster.
func Open(o Options) (*Node, error) {
	called := o.Config.Name
	o.Config = asMember(o.Config)
	n := &Node{
		conf: o.Config, called: called, version: o.Version, log: o.Log, started: time.Now(),
		ownLog: o.LogFare, recentLog: o.RecentLog, file: o.File, program: o.Program, inherited: o.Inherited, serving: o.Serving, heirs: make(chan *heir), ending: make(chan struct{}),
		level: cmp.Or(o.Level, state.Level),
	}
	n.machine = state.NewAt(n.level)
	n.openHost()
	if o.Network == nil {
		n.addresses = hostAddresses
	}
	var err error
	n.cluster, err = cluster.Open(cluster.Options{
		Applied: o.Inherited.applied(), Peers: o.Config.Peers,
		Dir: clusterDir(o.Config), Advertise: advertise(o.Config), Heartbeat: o.Config.Heartbeat, Role: roleOf(o.Config.Role), Machine: n.machine,
		Views: n.machine.Views(), Network: o.Network, Log: o.Log.With("part", "cluster"), Behind: n.behind, Disk: o.Disk,
		Confirmed: func(index uint64) bool { return n.failover.Confirmed(index) },
		Grants:    func(name string) bool { return n.failover.Grants(name) },
		Heard:     func(name string) bool { return n.failover.Heard(name) },
	})
	if err != nil {
		return nil, err
	}
	n.authorities = o.Authorities
	if err := n.openEdges(o); err != nil {
		return nil, errors.Join(err, n.cluster.Close())
	}
	n.drain = drain.New(drain.Options{
		Node: n.conf.Name, Log: n.log, Views: n.machine.Views(), Cluster: n.cluster, Guard: n.guard, Engine: n.plane.Engine(),
		Kernel: o.Guard == nil && n.conf.Role != config.Witness,
	})
	n.failover = failover.New(failover.Options{
		Node: n.conf, Log: n.log, Views: n.machine.Views(), Cluster: n.cluster, Propose: n.Propose, Guard: n.guard, Checks: n.checks,
		Addresses: n.addresses, Running: n.plane.Running(), BeforeSetup: n.drain.SetForwarding,
		BlockedVIPs: func(c *config.Config) []string { return dataplane.BlockedVIPs(c, n.plane.Blocked().Get()) },
	})
	n.announce = announce.New(announce.Options{
		Views: n.machine.Views(), Guard: n.guard.State(), Checks: n.checks, Stopping: n.failover.Released,
		Announcers: append([]announce.Announcer{&announce.Routes{Log: n.log}, n.hooks}, o.Announcers...),
	})
	return n, nil
}

// asMember returns a host's own file with the name that the cluster knows the node by. A host that was renamed goes on as who it is: by another name
// it would be nobody, hold no address and grant none.
func asMember(conf *config.Node) *config.Node {
	name, err := cluster.MemberName(clusterDir(conf))
	if err != nil || name == conf.Name { // what is wrong is said by who opens the directory
		return conf
	}
	c := *conf
	c.Name = name
	return &c
}

// openEdges takes the edges of o, or makes the real ones.
func (n *Node) openEdges(o Options) error {
	var progress []*atomic.Uint64
	var sockets []engine.Sockets
	n.loops = min(loop.Processors(), plan.MaxLoops)
	n.guard, n.admin = o.Guard, o.Admin
	alone := o.Guard == nil // a node in a process of its own
	if i := n.inherited; i != nil {
		n.follow, sockets, n.loops = make(chan struct{}), i.sockets, i.take.Loops
	}
	if n.guard == nil {
		calmMonitor()
		agent, err := vip.Start(vip.Options{Dir: o.Config.DataDir, Wait: o.GuardWait, When: n.follow, Log: o.Log.With("part", "vip")})
		if err != nil {
			return err
		}
		n.guard, progress = agent, agent.Progress(n.loops)
	}
	if o.Config.Role == config.Witness {
		n.plane = dataplane.NewIdle(o.Log)
		return nil
	}
	po := dataplane.Options{Node: o.Config.Name, Log: o.Log, Scripts: o.Config.Scripts, Addresses: n.addresses, EngineOptions: engine.Options{
		Loops: n.loops, Version: o.Version, Sockets: sockets, KeepSockets: n.inherited != nil, Sticky: n.machine.Tables(), Progress: progress,
		FreeBind: true, MaxConnections: o.Config.MaxConnections, ClusterKey: n.cluster.SealKey(), Rests: alone,
	}}
	if o.Engine != nil {
		po.Engine = o.Engine(n.machine)
	}
	var err error
	if n.plane, err = dataplane.New(po); err != nil {
		n.guard.Close()
		return err
	}
	n.plane.Seed(n.inherited.verdicts())
	return nil
}

// hostAddresses are the addresses of this host in its network namespace; nil when it can't tell.
func hostAddresses() []netip.Addr {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	have := []netip.Addr{}
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			have = append(have, p.Addr().Unmap())
		}
	}
	return have
}
