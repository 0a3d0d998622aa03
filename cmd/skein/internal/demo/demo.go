// Package demo plays `skein demo`: real nodes in a network on this machine, faults under load, and
// a report of what a client saw.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// The timeouts only end a demo that hangs. Their sum has no bound, because a busy machine
// needs longer for every scene.
const (
	sceneTimeout = 2 * time.Minute      // A scene takes a few seconds on a quiet machine.
	stepTimeout  = time.Minute          // for one thing to happen
	calmPeriod   = 3 * time.Second      // of steady traffic after each event
	connectEvery = 4 * time.Millisecond // between fresh connections: 250 a second
	reloads      = 20
)

var virtualAddress = netip.MustParseAddr("198.18.0.100")

// demo is one performance.
type demo struct {
	terminal *term.Terminal
	say      io.Writer // the story
	world    *lab.World
	fleet    *fleet.Fleet
	load     *lab.Load
	watch    *lab.ARPWatch // It is nil without a VIP.
	start    time.Time     // of the load

	events  []event
	shares  []nodeShare
	leftOut []string

	mu sync.Mutex
	// mu guards the following.
	doing string // shown in the live line
}

// tempParent returns tmp if the nodes can use it: its path goes into their files, and into the
// addresses of unix sockets, which have at most 107 bytes.
func tempParent(tmp string) string {
	tmp, err := filepath.Abs(tmp)
	if err != nil || len(tmp) > 55 || strings.ContainsAny(tmp, `{"\`) {
		return "/tmp"
	}
	return tmp
}

// Run plays the demo. keep leaves the nodes' logs on disk, and shell opens a shell on the client
// instead of causing faults.
func Run(ctx context.Context, c *term.Terminal, keep, shell bool) error {
	noNamespaces := lab.Enter()
	if noNamespaces != nil && shell {
		return advice.Errorf("`skein demo` without --shell works here", "the shell needs network namespaces: %v", noNamespaces)
	}
	// A terminal or a pipe that closes must not leave the nodes' files behind. Sockets raise
	// SIGPIPE too, so the demo only survives that signal, and plays to its end.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	dir, err := os.MkdirTemp(tempParent(os.TempDir()), "skein-demo-")
	if err != nil {
		return advice.Errorf("set TMPDIR to a directory that you can write", "%v", err)
	}
	if keep {
		defer fmt.Fprintf(c.ErrOut, "logs and data: %s\n", dir)
	} else {
		defer os.RemoveAll(dir)
	}
	d := &demo{terminal: c, say: c.Out}
	if c.Machine() {
		d.say = c.ErrOut // the document alone goes to standard output
	}
	play, log := d.perform, slog.New(slog.DiscardHandler)
	if noNamespaces != nil {
		d.leaveOut("the VIP and its failover", "they need network namespaces: "+noNamespaces.Error())
		d.world, play = lab.NewLoopback(log), (&loopbackDemo{demo: d}).perform
	} else {
		d.world, err = lab.New(log)
	}
	if err != nil {
		return advice.Errorf("", "%v", err)
	}
	defer d.world.Close()
	if os.Getenv("SKEIN_LONG_LEASES") == "1" { // Tests set it, and do not read the outages.
		d.world.TolerateStalls()
	}
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	d.fleet = &fleet.Fleet{World: d.world, Binary: binary, Dir: dir, AsRoot: noNamespaces != nil}
	if shell {
		play = d.shell
	}
	if err := play(ctx); err != nil && ctx.Err() != nil {
		return advice.Errorf("", "interrupted")
	} else if err != nil {
		for _, n := range d.fleet.Nodes() {
			fmt.Fprintf(c.ErrOut, "--- the last lines of %s's log\n%s\n", n.Name, n.LogTail(8))
		}
		return advice.Errorf("--keep-logs leaves the nodes' logs on disk; `make doctor` says what this machine lacks", "%v", err)
	}
	return nil
}

func (d *demo) perform(ctx context.Context) error {
	if lab.HasStorage() {
		d.world.Storage = &lab.Storage{}
	}
	if err := d.build(ctx, d.bootFromFiles); err != nil {
		return err
	}
	client, err := d.world.AddHost("client")
	if err != nil {
		return err
	}
	watcher, err := d.world.AddHost("watcher")
	if err != nil {
		return err
	}
	d.load = &lab.Load{Target: netip.AddrPortFrom(virtualAddress, 80), HostName: siteHost, Every: connectEvery}
	d.watch = &lab.ARPWatch{Addr: virtualAddress}

	lctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	failed := make(chan error, 2)
	defer wg.Wait()
	defer stop()
	wg.Go(func() {
		if err := d.watch.Run(lctx, watcher); err != nil {
			failed <- err
		}
	})
	first, err := d.holding(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.say, "\n%s holds %v. The client opens %d fresh connections a second, each with one request.\n\n",
		first.Name, virtualAddress, time.Second/connectEvery)
	powerOffServer := func(ctx context.Context) error { return d.powerOffServer(ctx, client, first.Name) }
	if err := playScene(ctx, powerOffServer); err != nil {
		return err
	}
	d.start = time.Now()
	wg.Go(func() {
		if err := d.load.Run(lctx, client); err != nil {
			failed <- err
		}
	})
	wg.Go(func() { d.live(lctx) })

	spread := func(ctx context.Context) error { return d.spread(ctx, client) }
	pause := func(ctx context.Context) error { return d.pauseHolder(ctx, client) }
	for _, scene := range []func(context.Context) error{d.calm, d.killHolder, d.cutHolder, d.heal, pause, d.exhaustPorts, d.reload, d.mistypeHost, spread, d.lastHost} {
		if err := playScene(ctx, scene); err != nil {
			return err
		}
		select {
		case err := <-failed:
			return err
		default:
		}
	}
	stop()
	wg.Wait()
	return d.summary()
}

func playScene(ctx context.Context, scene func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, sceneTimeout, fmt.Errorf("the scene did not end within %v", sceneTimeout))
	defer cancel()
	return scene(ctx)
}

// build makes the network, the servers and the hosts, and has boot form the cluster.
func (d *demo) build(ctx context.Context, boot func(context.Context, string) error) error {
	fmt.Fprintf(d.say, "Three balancers, three web servers and a client, in network namespaces of this machine:\n\n%s\n", picture)
	if _, err := d.world.AddGateway("gateway"); err != nil {
		return err
	}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		if _, err := d.fleet.Add(name, `admin = "0.0.0.0:7943"`); err != nil {
			return err
		}
	}
	servers, err := d.startWebServers(8080)
	if err != nil {
		return err
	}
	bctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	return boot(bctx, configText(servers, 1))
}

func (d *demo) startWebServers(port uint16) (servers []*lab.WebServer, _ error) {
	for _, name := range []string{"web1", "web2", "web3"} {
		h, err := d.world.AddHost(name)
		if err != nil {
			return nil, err
		}
		s, err := h.ServeHTTP(name, port)
		if err != nil {
			return nil, err
		}
		servers = append(servers, s)
	}
	return servers, nil
}

func (d *demo) bootFromFiles(ctx context.Context, configuration string) error {
	d.line("Each balancer gets node.hcl with the members, a secret and edge.hcl, and runs `skein agent`.")
	return d.fleet.BootFromFiles(ctx, configuration)
}

// bootByCommands is for the shell, whose user is on the client and has none of the hosts' files.
func (d *demo) bootByCommands(ctx context.Context, configuration string) error {
	told := func(node, command string) { d.line(fmt.Sprintf("  %-4s %s", node, command)) }
	if err := d.fleet.Boot(ctx, told); err != nil {
		return err
	}
	told("lb2", "skein apply edge.hcl")
	return d.fleet.Node("lb2").Apply(ctx, configuration, "the demo's first configuration")
}

const picture = `      client                     the address moves between lb1, lb2 and lb3;
        |                        each of them serves the same configuration
   198.18.0.100 (VIP)
        |
   lb1 = lb2 = lb3
    |     |     |
   web1  web2  web3
`

const siteHost = "shop.example.com"

// configText is the configuration; the weight of the first server is what the reloads change. The
// address prefers the nodes in their order: who takes it over does not hang on who wins the
// election.
func configText(servers []*lab.WebServer, weight int) string {
	return fmt.Sprintf(`vip "public" {
  address = "%[1]v/24"
  prefer  = ["lb1", "lb2", "lb3"]
}

site "http://%[2]s, http://%[1]v" {
  balance = "least_conn"
  check "http" {
    path     = "/healthz"
    interval = "500ms"
    timeout  = "400ms"
  }
%[3]s}
`, virtualAddress, siteHost, serverBlocks(servers, weight))
}

// serverBlocks returns the server blocks, of which the first has that weight.
func serverBlocks(servers []*lab.WebServer, weight int) string {
	var b strings.Builder
	for i, s := range servers {
		w := 1
		if i == 0 {
			w = weight
		}
		fmt.Fprintf(&b, "  server %q {\n    address = %q\n    weight  = %d\n  }\n", s.Name, s.Addr, w)
	}
	return b.String()
}

func (d *demo) holder() string { return d.watch.Holder(d.world) }

// until waits for something that the wire or the nodes show.
func (d *demo) until(ctx context.Context, what string, ok func() bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, fmt.Errorf("it took longer than %v", stepTimeout))
	defer cancel()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait until %s: %w", what, context.Cause(ctx))
		case <-tick.C:
		}
	}
	return nil
}

// holding waits until a node answers for the address. After a stall of the machine, the newest
// answer may be too old to count.
func (d *demo) holding(ctx context.Context) (n *fleet.Node, err error) {
	err = d.until(ctx, "a node holds the address", func() bool {
		n = d.fleet.Node(d.holder())
		return n != nil
	})
	return n, err
}

// takeover waits until a node other than from answers for the address.
func (d *demo) takeover(ctx context.Context, from *fleet.Node) func() error {
	return func() error {
		return d.until(ctx, "another node holds the address", func() bool {
			name := d.holder()
			return name != "" && name != from.Name
		})
	}
}

// calm lets the client have some requests with nothing going on.
func (d *demo) calm(ctx context.Context) error {
	_, err := d.seen(ctx, time.Now())
	return err
}

// seen waits until the client's traffic is steady again after an event, and returns what it saw.
func (d *demo) seen(ctx context.Context, since time.Time) (lab.Outage, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, fmt.Errorf("the client was not served again within %v", stepTimeout))
	defer cancel()
	return d.load.Record.Settled(ctx, since, calmPeriod)
}

// event does something, waits for its end and writes down what the client saw.
func (d *demo) event(ctx context.Context, id, name string, act, over func() error) error {
	before, err := d.holding(ctx)
	if err != nil {
		return err
	}
	d.tell(name)
	since := time.Now()
	if err := act(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if over != nil {
		if err := over(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	o, err := d.seen(ctx, since)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	after, err := d.holding(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	e := newEvent(id, name, o)
	e.HolderBefore, e.HolderAfter = before.Name, after.Name
	d.events = append(d.events, e)
	d.line(fmt.Sprintf("  -> outage %s, %d of %d requests failed%s; the VIP is on %s", ms(o.Length()), o.Failed, o.Requests,
		kinds(o.Errors), e.HolderAfter))
	return nil
}

func (d *demo) killHolder(ctx context.Context) error {
	n, err := d.holding(ctx)
	if err != nil {
		return err
	}
	d.setDisks("the disks of all nodes hang", lab.Disk{Hangs: true})
	err = d.event(ctx, "agent_killed", "agent of "+n.Name+" killed (kill -9)", n.Kill, d.takeover(ctx, n))
	d.setDisks("the disks respond again", lab.Disk{})
	if err != nil {
		return err
	}
	d.tell(n.Name + " is started again")
	if err := n.Start(); err != nil {
		return err
	}
	if err := d.whole(ctx); err != nil {
		return err
	}
	d.tell("all three nodes run again")
	return d.calm(ctx)
}

// setDisks changes the disks of all nodes, on a machine that permits it.
func (d *demo) setDisks(what string, disk lab.Disk) {
	if s := d.world.Storage; s != nil {
		d.tell(what)
		s.Set(disk, d.world.Hosts()...)
	}
}

func (d *demo) cutHolder(ctx context.Context) error {
	n, err := d.holding(ctx)
	if err != nil {
		return err
	}
	cut := func() error { return d.world.Cut(n.Host) }
	return d.event(ctx, "holder_cut_off", n.Name+" cut off from the network", cut, d.takeover(ctx, n))
}

func (d *demo) heal(ctx context.Context) error {
	return d.event(ctx, "healed", "network healed", d.world.Heal, func() error { return d.whole(ctx) })
}

// exhaustPorts leaves the holder running, but unable to open a connection to a server.
func (d *demo) exhaustPorts(ctx context.Context) error {
	n, err := d.holding(ctx)
	if err != nil {
		return err
	}
	var repair func() error
	exhaust := func() (err error) {
		repair, err = lab.NoPorts.Inflict(n.Host, n.Agent().Pid)
		return err
	}
	if err := d.event(ctx, "holder_out_of_ports", n.Name+" runs out of source ports", exhaust, d.takeover(ctx, n)); err != nil {
		return err
	}
	d.tell(n.Name + " is repaired")
	if err := repair(); err != nil {
		return err
	}
	return d.whole(ctx)
}

// lastHost powers the holder off, and all other nodes but one.
func (d *demo) lastHost(ctx context.Context) error {
	holder, err := d.holding(ctx)
	if err != nil {
		return err
	}
	nodes := d.fleet.Nodes()
	i := slices.IndexFunc(nodes, func(n *fleet.Node) bool { return n != holder && n.Runs() })
	if i < 0 {
		return fmt.Errorf("no node runs besides %s", holder.Name)
	}
	powerOff := func() (err error) {
		for _, n := range nodes {
			if n != nodes[i] && n != holder {
				err = errors.Join(err, n.Host.PowerOff())
			}
		}
		return errors.Join(err, holder.Host.PowerOff())
	}
	return d.event(ctx, "last_host", "all but "+nodes[i].Name+" lose power", powerOff, d.takeover(ctx, holder))
}

// whole waits until all nodes are members in good standing.
func (d *demo) whole(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, 2*stepTimeout, fmt.Errorf("it took longer than %v", 2*stepTimeout))
	defer cancel()
	_, err := d.fleet.WaitStatus(ctx, "all nodes to be back", func(s *document.Status) bool {
		committed := uint64(0)
		for _, n := range s.Nodes {
			if n.Report == nil {
				return false
			}
			committed = max(committed, n.Report.Raft.CommitIndex)
		}
		for _, n := range s.Nodes {
			r := n.Report
			if !n.Alive || !n.Reachable || r.Revision.Running != s.Revision.Number || !r.Guard.Fit || r.Raft.Leader == "" || r.Raft.AppliedIndex < committed {
				return false
			}
		}
		return len(s.Nodes) == len(d.fleet.Nodes()) && s.AsOf.Quorum
	})
	return err
}

func (d *demo) webServers() (servers []*lab.WebServer) {
	for _, h := range d.world.Hosts() {
		if strings.HasPrefix(h.Name, "web") {
			servers = append(servers, &lab.WebServer{Name: h.Name, Addr: netip.AddrPortFrom(h.Addr, 8080)})
		}
	}
	return servers
}

func (d *demo) reload(ctx context.Context) error {
	servers := d.webServers()
	return d.event(ctx, "reloaded", fmt.Sprintf("%d configuration changes under load", reloads), func() error {
		for i := range reloads {
			n := d.fleet.Nodes()[i%3]
			some := servers
			if i%2 == 0 {
				some = servers[:2] // web3 leaves and comes back
			}
			if err := n.Apply(ctx, configText(some, 1+(i+1)%4), fmt.Sprintf("change %d", i+1)); err != nil {
				return err
			}
		}
		return nil
	}, nil)
}
