package guard

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/link"
)

// waitEnv, set to 1, has a guard wait for another one to end, where it would fail: a service manager would start it again and again. It is no
// flag, so that the unit also starts a binary that does not know it.
const waitEnv = "SKEIN_GUARD_WAIT"

// waitEvery is the pause between two attempts at the control socket's name: as long as the unit takes to restart a guard.
const waitEvery = 100 * time.Millisecond

// Run is the guard process: it returns when ctx ends, on SIGTERM or SIGINT, when an agent says so, or when it has
// lingered. On every one of these ways it lets go of all addresses first.
func Run(ctx context.Context, opts Options) error { return newGuard(opts).run(ctx) }

func (g *guard) run(ctx context.Context) error {
	flush := g.logInBackground(g.opts.Log)
	defer flush()
	signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP)
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(term)

	inherited, err := inheritSnapshot()
	if err != nil {
		return err
	}
	if inherited != nil {
		g.ctl, g.resumed = &controlServer{listen: inherited.ListenFD}, true
	}
	err = g.open()
	if errors.Is(err, errAnotherGuard) && os.Getenv(waitEnv) == "1" {
		g.log.Warn("another guard is running in this network namespace; waiting for it to exit")
		for errors.Is(err, errAnotherGuard) {
			select {
			case <-time.After(waitEvery):
				err = g.open()
			case <-term:
				return nil
			case <-ctx.Done():
				return nil
			}
		}
	}
	defer g.close()
	if err != nil {
		return err
	}

	go func() { // ends with the process's guard: ctx or a signal
		select {
		case <-term:
		case <-ctx.Done():
		}
		g.stop.Store(true)
		unix.Write(g.wakeFd, []byte{1, 0, 0, 0, 0, 0, 0, 0})
	}()

	var rt bool
	rt, g.locked = settle()
	var boot [8]byte
	rand.Read(boot[:])
	now := g.now()
	g.m = lease.New(now, binary.NativeEndian.Uint64(boot[:]), rt)
	if os.Getenv("SKEIN_LONG_LEASES") == "1" {
		g.m.UseLongLeases()
	}
	g.orphan = now
	g.log.Info("guard started", "pid", os.Getpid(), "realtime", rt, "locked", g.locked)
	if inherited != nil {
		if err := g.resume(inherited); err != nil {
			return err
		}
	}
	err = g.loop()
	g.release("the guard is exiting")
	g.log.Info("guard exiting")
	return err
}

// newGuard is a guard that has opened nothing.
func newGuard(opts Options) *guard {
	if opts.Linger == 0 {
		opts.Linger = lingerDefault
	}
	g := &guard{opts: opts, codec: lease.NewCodec("", nil), gate: link.NewGate(), rules: link.NewGateRules(), wakeFd: -1, nd: link.NDSocket{FD: -1}, rest: breather{every: restEvery, sleeps: threadSleeps}, dropped: map[string]uint64{}}
	g.tick, g.clock, g.programs = g.gate.Tick, newBootClock(), programPaths()
	for k := range g.heartbeats {
		g.heartbeats[k].fd = -1
	}
	return g
}

// open has opened nothing when it returns errAnotherGuard.
func (g *guard) open() (err error) {
	if !g.resumed {
		if g.ctl, err = listenControl(); err != nil {
			return err
		}
	}
	if err = g.gate.Start(g.rules); err != nil {
		return err
	}
	if g.links, err = link.Open(); err != nil {
		return err
	}
	if g.arp, err = link.OpenARP(); err != nil {
		return err
	}
	if g.bids, err = link.OpenBids(); err != nil {
		return err
	}
	g.wakeFd, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	return err
}

func (g *guard) close() {
	g.gate.Close()
	for k := range g.heartbeats {
		g.heartbeats[k].close()
	}
	if g.arp != nil {
		unix.Close(g.arp.FD)
	}
	g.nd.Close()
	g.closeJudges()
	if g.bids != nil {
		unix.Close(g.bids.FD)
	}
	if g.links != nil {
		if g.setup != nil {
			g.links.SweepVirtual(nil)
		}
		g.links.Close()
	}
	if g.page != nil {
		g.page.Close()
	}
	if g.proc != nil {
		g.proc.close()
	}
	if g.ctl != nil {
		g.ctl.close() // last: the name says that a guard runs, and an agent waits for this end
	}
}

// release lets go of everything and says so.
func (g *guard) release(why string) {
	if g.m == nil {
		return
	}
	g.m.Local(g.now(), false, false, why)
	g.finish()
	for i := range g.vips {
		g.m.Unpark(i)
	}
	g.finish()
	for range 2 { // a lost packet must not cost the peers a detection time
		g.m.Hurry()
		g.m.Tick(g.now())
		g.finish()
	}
}
