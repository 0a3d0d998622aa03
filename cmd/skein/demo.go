package main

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

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/lab/fleet"
)

// Bounds of the demo.
const (
	demoTime    = 2 * time.Minute      // in all; it takes some 45 s
	demoStep    = 15 * time.Second     // for one thing to happen
	demoCalm    = 3 * time.Second      // of steady traffic after each event
	demoEvery   = 4 * time.Millisecond // between fresh connections: 250 a second
	demoReloads = 20
)

var demoVIP = netip.MustParseAddr("198.18.0.100")

// demoCommand is `skein demo`: the main job on one machine, with nothing to install.
func (c *cli) demoCommand() *cobra.Command {
	var keep, shell bool
	cmd := &cobra.Command{
		Use:     "demo",
		GroupID: groupFirst,
		Short:   "Show a cluster and a failover on this machine, in under a minute",
		Long: `Build a small network on this machine, in network namespaces: three balancers with a virtual address, three web servers, and a
client that opens 250 connections a second. Then cut a web server's power, kill the balancer that holds the address, cut another one off,
pause one, change the configuration under load, try a mistyped host, and show what the client saw.
Ordinary users can run it if the kernel permits user namespaces.
As root it then lets every node serve the address, and shows which connections survive when the active node loses power.
At the end only one balancer is left, which serves alone.

Where network namespaces are not permitted, as in a default container, the balancers run on loopback without a virtual address.
The demo then shows balancing, a killed server, a killed leader, sticky clients and a reload under load.

With --shell nothing is killed: you get a shell on the client, to try it yourself.

The command does not change this machine's own network, and removes everything at the end.`,
		Args: args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.demo(cmd.Context(), keep, shell)
		},
	}
	cmd.Flags().BoolVar(&keep, "keep-logs", false, "keep the nodes' logs and data, and print where they are")
	cmd.Flags().BoolVar(&shell, "shell", false, "open a shell on the client instead of causing failures")
	return cmd
}

// labSweeperCommand is how the demo's network starts this program again, to clean up after it however it ends.
func (c *cli) labSweeperCommand() *cobra.Command {
	return &cobra.Command{
		Use: "lab-sweeper", Hidden: true, Args: args(), Short: "Clean up after a demo that ended",
		RunE: func(*cobra.Command, []string) error { return lab.Enter() },
	}
}

// demoEvent is one thing that happened, and what the client saw of it.
type demoEvent struct {
	Event        string         `json:"event"`
	What         string         `json:"what"` // in words
	OutageMs     float64        `json:"outage_ms"`
	Failed       int            `json:"failed"`
	Requests     int            `json:"requests"`
	Errors       map[string]int `json:"errors,omitempty"`
	HolderBefore string         `json:"holder_before"`
	HolderAfter  string         `json:"holder_after"`
}

func newDemoEvent(id, what string, o lab.Outage) demoEvent {
	return demoEvent{
		Event: id, What: what, OutageMs: float64(o.Length().Microseconds()) / 1000, Failed: o.Failed, Requests: o.Requests, Errors: o.Errors,
	}
}

// demoSummary is the document of `skein demo -o json`.
type demoSummary struct {
	Requests         int         `json:"requests"`
	Failed           int         `json:"failed"`
	RequestsPerSec   float64     `json:"requests_per_second"`
	TwoHolderSamples int         `json:"two_holder_samples"`
	HolderSamples    int         `json:"holder_samples"`
	Events           []demoEvent `json:"events"`
	Spread           []demoShare `json:"spread,omitempty"`
	LeftOut          []string    `json:"left_out,omitempty"` // scenes, each with its reason
}

// demo is one performance.
type demo struct {
	c     *cli
	say   io.Writer // the story
	world *lab.World
	fleet *fleet.Fleet
	load  *lab.Load
	watch *lab.ARPWatch // It is nil without a VIP.
	start time.Time     // of the load

	events  []demoEvent
	shares  []demoShare
	leftOut []string

	mu sync.Mutex
	// mu guards the following.
	doing string // shown in the live line
}

// demoParent returns tmp if the nodes can use it: its path goes into their files, and into the
// addresses of unix sockets, which have at most 107 bytes.
func demoParent(tmp string) string {
	tmp, err := filepath.Abs(tmp)
	if err != nil || len(tmp) > 55 || strings.ContainsAny(tmp, `{"\`) {
		return "/tmp"
	}
	return tmp
}

func (c *cli) demo(ctx context.Context, keep, shell bool) error {
	noNamespaces := lab.Enter()
	if noNamespaces != nil && shell {
		return advice.Errorf("`skein demo` without --shell works here", "the shell needs network namespaces: %v", noNamespaces)
	}
	// A terminal or a pipe that closes must not leave the nodes' files behind. Sockets raise SIGPIPE
	// too, so the demo only survives that signal, and plays to its end.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	dir, err := os.MkdirTemp(demoParent(os.TempDir()), "skein-demo-")
	if err != nil {
		return advice.Errorf("set TMPDIR to a directory that you can write", "%v", err)
	}
	if keep {
		defer fmt.Fprintf(c.ErrOut, "logs and data: %s\n", dir)
	} else {
		defer os.RemoveAll(dir)
	}
	d := &demo{c: c, say: c.Out}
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
	ctx, cancel := context.WithTimeoutCause(ctx, demoTime, fmt.Errorf("the demo did not end within %v", demoTime))
	defer cancel()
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
	d.load = &lab.Load{Target: netip.AddrPortFrom(demoVIP, 80), HostName: demoHost, Every: demoEvery}
	d.watch = &lab.ARPWatch{Addr: demoVIP}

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
		first.Name, demoVIP, time.Second/demoEvery)
	if err := d.powerOffServer(ctx, client, first.Name); err != nil {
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
	for _, scene := range []func(context.Context) error{d.calm, d.killHolder, d.cutHolder, d.heal, pause, d.reload, d.mistypeHost, spread, d.lastHost} {
		if err := scene(ctx); err != nil {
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

// build makes the network, the servers and the hosts, and has boot form the cluster.
func (d *demo) build(ctx context.Context, boot func(context.Context, string) error) error {
	fmt.Fprintf(d.say, "Three balancers, three web servers and a client, in network namespaces of this machine:\n\n%s\n", demoPicture)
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
	bctx, cancel := context.WithTimeout(ctx, 2*demoStep)
	defer cancel()
	return boot(bctx, demoConfig(servers, 1))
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

const demoPicture = `      client                     the address moves between lb1, lb2 and lb3;
        |                        each of them serves the same configuration
   198.18.0.100 (VIP)
        |
   lb1 = lb2 = lb3
    |     |     |
   web1  web2  web3
`

const demoHost = "shop.example.com"

// demoConfig is the configuration; the weight of the first server is what the reloads change. The address prefers the nodes in their order:
// who takes it over does not hang on who wins the election.
func demoConfig(servers []*lab.WebServer, weight int) string {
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
`, demoVIP, demoHost, demoServers(servers, weight))
}

// demoServers returns the server blocks, of which the first has that weight.
func demoServers(servers []*lab.WebServer, weight int) string {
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
	ctx, cancel := context.WithTimeoutCause(ctx, demoStep, fmt.Errorf("it took longer than %v", demoStep))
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
	ctx, cancel := context.WithTimeoutCause(ctx, demoStep, fmt.Errorf("the client was not served again within %v", demoStep))
	defer cancel()
	return d.load.Record.Settled(ctx, since, demoCalm)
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
	e := newDemoEvent(id, name, o)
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
	ctx, cancel := context.WithTimeoutCause(ctx, 2*demoStep, fmt.Errorf("it took longer than %v", 2*demoStep))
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
	return d.event(ctx, "reloaded", fmt.Sprintf("%d configuration changes under load", demoReloads), func() error {
		for i := range demoReloads {
			n := d.fleet.Nodes()[i%3]
			some := servers
			if i%2 == 0 {
				some = servers[:2] // web3 leaves and comes back
			}
			if err := n.Apply(ctx, demoConfig(some, 1+(i+1)%4), fmt.Sprintf("change %d", i+1)); err != nil {
				return err
			}
		}
		return nil
	}, nil)
}

// tell says what happens next.
func (d *demo) tell(what string) {
	d.mu.Lock()
	d.doing = what
	d.mu.Unlock()
	d.line(fmt.Sprintf("%5.1fs  %s", time.Since(d.start).Seconds(), what))
}

// leaveOut reports a scene that cannot work on this machine.
func (d *demo) leaveOut(scene, reason string) {
	d.leftOut = append(d.leftOut, scene+": "+reason)
	d.line("Leaving out " + scene + ": " + reason + ".")
}

// line prints one line of the story above the live one.
func (d *demo) line(s string) {
	if d.c.OutTTY {
		s = "\r\x1b[K" + s
	}
	fmt.Fprintln(d.say, s)
}

// live shows who holds the address, the rate and the errors: one line that changes on a terminal, a line every two seconds elsewhere.
func (d *demo) live(ctx context.Context) {
	every := 200 * time.Millisecond
	if !d.c.OutTTY {
		every = 2 * time.Second
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			if d.c.OutTTY {
				fmt.Fprint(d.say, "\r\x1b[K")
			}
			return
		case now := <-tick.C:
			s := d.load.Record.Summary(now.Add(-time.Second))
			all := d.load.Record.Summary(d.start)
			holder := d.holder()
			if holder == "" {
				holder = "nobody"
			}
			text := fmt.Sprintf("%5.1fs  %s holds %v   %3.0f requests/s   p50 %s   %d errors in total", time.Since(d.start).Seconds(), holder, demoVIP,
				s.PerSec, ms(s.P50), all.Failed)
			if d.c.OutTTY {
				fmt.Fprint(d.say, "\r\x1b[K"+text)
			} else {
				fmt.Fprintln(d.say, text)
			}
		}
	}
}

// summary prints what the client saw.
func (d *demo) summary() error {
	all := d.load.Record.Summary(d.start)
	doc := demoSummary{
		Requests: all.Requests, Failed: all.Failed, RequestsPerSec: all.PerSec, Events: d.events, Spread: d.shares, LeftOut: d.leftOut,
	}
	if d.watch != nil {
		doc.TwoHolderSamples, _ = d.watch.TwoHolders(d.start)
		doc.HolderSamples = len(d.watch.Samples(d.start))
	}
	return d.c.show(term.View{Doc: doc, Draw: func(bool) { d.draw(doc) }, Names: func() []string {
		var names []string
		for _, e := range doc.Events {
			names = append(names, e.Event)
		}
		return names
	}})
}

// draw is the summary for people.
func (d *demo) draw(doc demoSummary) {
	if d.watch == nil { // A table of outages would read like one of failovers.
		fmt.Fprintf(d.say, "\n%d requests, %d failed.\n", doc.Requests, doc.Failed)
		return
	}
	t := term.NewTable("EVENT", "OUTAGE", "FAILED", "REQUESTS", "ADDRESS")
	for _, e := range d.events {
		moved := "stayed on " + e.HolderAfter
		if e.HolderBefore != e.HolderAfter {
			moved = e.HolderBefore + " -> " + e.HolderAfter
		}
		t.Row(e.What, ms(time.Duration(e.OutageMs*float64(time.Millisecond))), fmt.Sprint(e.Failed), fmt.Sprint(e.Requests), moved)
	}
	fmt.Fprintln(d.say, "\nWhat the client saw:")
	d.c.DrawTable(t)
	fmt.Fprintf(d.say, "\n%d requests, %d failed. In %d of %d samples of the wire two nodes answered for the address.\n", doc.Requests, doc.Failed,
		doc.TwoHolderSamples, doc.HolderSamples)
}

// ms writes a duration in milliseconds, as people compare outages.
func ms(v time.Duration) string {
	if v > 0 && v < 10*time.Millisecond {
		return fmt.Sprintf("%.1f ms", float64(v.Microseconds())/1000)
	}
	return fmt.Sprintf("%d ms", v.Round(time.Millisecond).Milliseconds())
}

// kinds lists errors by kind: " (7 refused, 1 timeout)".
func kinds(errs map[string]int) string {
	if len(errs) == 0 {
		return ""
	}
	var parts []string
	for k, n := range errs {
		parts = append(parts, fmt.Sprintf("%d %s", n, k))
	}
	slices.Sort(parts)
	return " (" + strings.Join(parts, ", ") + ")"
}
