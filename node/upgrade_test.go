package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/node/upgrade"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// lateGuard keeps what would be sent to a guard. Its callers are held up, as goroutines of a busy host are.
type lateGuard struct {
	stillGuard
	fitLate, setupLate time.Duration

	fit  atomic.Bool
	vips atomic.Int64
}

func (g *lateGuard) SetFit(ok bool, _ string) { time.Sleep(g.fitLate); g.fit.Store(ok) }
func (g *lateGuard) Close()                   {}

func (g *lateGuard) Update(s vip.Setup) error {
	time.Sleep(g.setupLate)
	g.vips.Store(int64(len(s.VIPs)))
	return nil
}

// running opens a node and runs it until stop is called.
func running(t *testing.T, o Options) (n *Node, stop func()) {
	t.Helper()
	o.Log = slog.New(slog.DiscardHandler)
	n, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx, 0) }()
	return n, func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// A successor that went to the guard as soon as its configuration ran could still have "no configuration is in force yet" to tell: the guard
// then released the addresses in the middle of an upgrade.
func TestASuccessorGoesToTheGuardWithTheNewestThatItKnows(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	first, _, stop := holding(t)
	_, err := first.plane.Running().Wait(ctx, func(r document.Running) bool { return r.Revision == 1 })
	applied := first.cluster.AppliedIndex()
	if stop(); err != nil {
		t.Fatal(err)
	}

	for _, g := range []*lateGuard{{fitLate: 200 * time.Millisecond}, {setupLate: 200 * time.Millisecond}} {
		inherited, ours := inherit(t, `{"loops":1,"applied":%d}`, applied)
		_, stop := running(t, Options{Config: first.conf, Guard: g, Inherited: inherited})
		select {
		case <-inherited.Briefed():
			if !g.fit.Load() || g.vips.Load() != 1 {
				t.Errorf("the guard would hear: fit %v, %d vips; want fit, 1", g.fit.Load(), g.vips.Load())
			}
		case <-ctx.Done():
			t.Error("it never goes to the guard")
		}
		g.state.Set(vip.State{Connected: true})
		ours.Close()
		stop()
	}
}

// heldUpGuard could serve a successor, and answers when the test says so.
type heldUpGuard struct{ lateGuard }

func (*heldUpGuard) Yield(time.Duration) {}

// A process answers requests before it has taken over. It told the operator that the former binary had continued after a failed upgrade while
// it could still fail itself, and it began another upgrade, which ended the one under way.
func TestAnUpgradeIsNotOverBeforeAProcessHasTakenOver(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	first, _, stop := holding(t)
	stop()
	g := &heldUpGuard{}
	inherited, ours := inherit(t, `{"loops":1,"applied":%d,"failed":{"pid":7}}`, first.cluster.AppliedIndex())
	n, stop := running(t, Options{Config: first.conf, Guard: g, Program: "/nowhere", Inherited: inherited})
	defer stop()
	defer ours.Close()
	select {
	case <-inherited.Briefed():
	case <-ctx.Done():
		t.Fatal("it never goes to the guard")
	}
	if f := n.report().Program.Failed; f != nil {
		t.Errorf("before it has taken over it reports %+v", f)
	}
	if _, err := n.upgrade.Upgrade(ctx, time.Minute); err == nil || !strings.Contains(err.Error(), "another upgrade of this node is in progress") {
		t.Errorf("another upgrade: %v; want that it is refused for the one under way", err)
	}
	g.state.Set(vip.State{Connected: true})
	ours.Close()
	n.formers.Await(ctx)
	if r := n.report(); r.Program.Failed == nil || r.PID != os.Getpid() {
		t.Errorf("after it has taken over: %+v, process %d serves; want the failed attempt, and %d", r.Program, r.PID, os.Getpid())
	}
}

// A successor looks at the gossip of the others, of which there is none yet, before its configuration runs. That replaced what the former agent
// had found, and clients were sent to dead servers until these were probed.
func TestASuccessorKeepsWhatItsPredecessorFoundDown(t *testing.T) {
	c, diags := config.Parse("t.hcl", []byte("backend \"b\" {\n  check \"tcp\" {}\n  server \"one\" { address = \"127.0.0.1:1\" }\n}\n"))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	inherited, _ := inherit(t, `{"down":["b/one"]}`)
	n := &Node{
		conf: &config.Node{Name: "lb1"}, machine: state.New(), cluster: &cluster.Cluster{}, plane: planeWith(accepting{}),
		opts: Options{Inherited: inherited},
	}
	n.plane.Seed(n.opts.Inherited.State().Verdicts())
	once, cancel := context.WithCancel(t.Context())
	cancel()
	n.coupleSeed(once)
	if err := n.plane.Apply(dataplane.Desired{Config: c}); err != nil {
		t.Fatal(err)
	}
	if v, known := n.plane.Verdicts().Get().Lookup(healthcheck.Key{Backend: "b", Server: "one"}); !known || v.Up {
		t.Errorf("got %+v, want the server to be down", v)
	}
}

// accepting is an engine that accepts a configuration.
type accepting struct{ Engine }

func (accepting) Apply(*config.Config) error      { return nil }
func (accepting) SetAdmins([]engine.ServerAdmin)  {}
func (accepting) SetHealth([]engine.ServerHealth) {}

// A successor has a loop for each socket that it gets, however many processors it has.
func TestASuccessorHasTheLoopsOfTheFormerAgent(t *testing.T) {
	for loops := 1; loops <= 5; loops += 2 {
		inherited, _ := inherit(t, `{"loops":%d}`, loops)
		o := Options{Guard: &stillGuard{}, Log: slog.New(slog.DiscardHandler), Inherited: inherited}
		n := &Node{opts: o, conf: &config.Node{Name: "lb1"}, machine: state.New(), cluster: new(cluster.Cluster)}
		next, err := n.openEdges()
		if err != nil {
			t.Fatal(err)
		}
		if got := len(n.plane.Engine().Stats().Loops); got != loops || next != loops {
			t.Errorf("after %d loops: %d in the engine, %d for the guard and the next process", loops, got, next)
		}
		ended, end := context.WithCancel(t.Context())
		end()
		if err := n.plane.Engine().Run(ended); err != nil {
			t.Error(err)
		}
	}
}

// inherit plays an agent that hands over, with the message as released versions write it.
func inherit(t *testing.T, take string, args ...any) (*upgrade.Inheritance, *os.File) {
	t.Helper()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	agent := os.NewFile(uintptr(fds[0]), "agent")
	t.Cleanup(func() { agent.Close() })
	fmt.Fprintf(agent, `{"take":`+take+`}`, args...)
	t.Setenv("SKEIN_SUCCESSION", strconv.Itoa(fds[1]))
	i, err := upgrade.Inherit()
	if err == nil {
		err = i.Take(&config.Node{Name: "lb1"}, "test")
	}
	if err != nil {
		t.Fatal(err)
	}
	return i, agent
}
