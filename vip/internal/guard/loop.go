package guard

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/lease"
)

// loop waits for a packet, an agent, the kernel or the time, and lets the machine decide.
func (g *guard) loop() error {
	hurried, now := false, g.now()
	wait, err := newWaiter()
	if err != nil {
		return err
	}
	defer wait.close()
	for !g.quit && !g.stop.Load() {
		g.listen()
		due := min(g.m.Next(), g.nextPeriodic(), g.carrierAt, g.nextRouter())
		if g.queue.busy() {
			due = 0
		}
		until := due
		if until-now < leastWait && hurried {
			now = g.now() // it may be old by more than that, and then this would be no wait
			until = max(until, now+leastWait)
		}
		hurried = until-now < leastWait
		n, err := wait.poll(g.fds, now, until)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("wait: %w", err)
		}
		if now = g.now(); g.rest.due(now) {
			timeout := unix.NsecToTimespec(restFor)
			_, _ = unix.Ppoll(nil, &timeout, nil)
			now = g.now()
		}
		if n == 0 && err == nil || due > 0 && now-due >= stallFrom { // after a delay of an interval or more, heartbeats of peers are always waiting
			g.m.Woke(now, g.stalls.count(now, now-due))
		}
		if n > 0 {
			g.hear()
			now = g.now()
		}
		g.turn(now)
	}
	return nil
}

// ear is who hears what arrives at a descriptor: hear, for the k-th of its kind.
type ear struct {
	hear func(g *guard, k int)
	k    int
}

// listen gathers what the loop waits for, in the order in which it is heard. Agents come after all that goes by the setup, which they may change.
func (g *guard) listen() {
	g.fds, g.ears = g.fds[:0], g.ears[:0]
	g.wait(g.bids.FD, (*guard).hearBids, 0)
	g.wait(g.gate.WakeFD, (*guard).hearGate, 0)
	for k := range g.judges {
		g.wait(g.judges[k].fd, (*guard).hearJudge, k)
	}
	for i, v := range g.vips {
		if v.router != nil {
			g.wait(v.router.fd, (*guard).hearRouter, i)
		}
	}
	for k := range g.ctl.guests {
		if fd := g.ctl.guests[k].fd; fd != 0 {
			g.wait(fd, (*guard).hearGuests, k)
		}
		for _, fd := range g.ctl.guests[k].sentinels {
			g.wait(fd, (*guard).hearSentinel, k)
		}
	}
	for k := range g.heartbeats {
		g.wait(g.heartbeats[k].fd, (*guard).hearPeers, k)
	}
	g.wait(g.gate.NewsFD, (*guard).hearRules, 0)
	g.wait(g.links.EventFD, (*guard).hearKernel, 0)
	g.wait(g.arp.FD, (*guard).hearARP, 0)
	g.wait(g.nd.FD, (*guard).hearND, 0)
	g.wait(g.ctl.listen, (*guard).hearControl, 0)
	g.wait(g.wakeFd, (*guard).hearStop, 0)
}

// wait adds a descriptor; one below zero is none.
func (g *guard) wait(fd int, hear func(*guard, int), k int) {
	if fd >= 0 {
		g.fds, g.ears = append(g.fds, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}), append(g.ears, ear{hear, k})
	}
}

// hear takes what has arrived.
func (g *guard) hear() {
	for i := range g.fds {
		if g.fds[i].Revents != 0 {
			g.ears[i].hear(g, g.ears[i].k)
		}
	}
}

func (g *guard) hearGuests(k int) { g.hearGuest(&g.ctl.guests[k]) }
func (g *guard) hearControl(int)  { g.ctl.accept() }

// hearStop needs to do nothing: the loop looks at stop itself.
func (g *guard) hearStop(int) {}

// turn does what is due, and what the machine decides.
func (g *guard) turn(now int64) {
	g.queue.newSlice()
	g.retake()
	every := g.watchInterval()
	soon := now + every*3/4 // See nextPeriodic.
	if soon >= g.watchAt {
		g.watchAt = now + every + lease.Leeway
		g.watch(now)
	}
	if soon >= g.checkAt && now >= g.rulesAt {
		g.checkAt = now + checkEvery
		g.check()
	}
	if now >= g.carrierAt {
		g.followCarriers(now)
	}
	followed := g.m.Follow(now)
	if g.m.Tick(now); followed {
		g.m.Await()
	}
	g.act()
	g.m.TellFormer(now, g.wire, g.tell)
	g.tickRouters(now)
	if soon >= g.reportAt || g.dirty {
		g.report()
	}
	if g.renewal.deadline != 0 {
		g.continueRenewal()
	}
}

// nextPeriodic returns when to wake up for periodic work. That may be done three quarters of an
// interval early, and one quarter late, so a heartbeat always comes first and does it.
func (g *guard) nextPeriodic() int64 {
	due := min(g.reportAt, g.checkAt, g.watchAt)
	if every := g.watchInterval(); g.m.Interval() <= every {
		return due + every/4 + lease.Leeway
	}
	return due
}

// watchInterval is the time between two looks at the agent. With failover_after they may follow the
// slower heartbeats, because a stall has to last for ten of those to count.
func (g *guard) watchInterval() int64 {
	return max(watchEvery, min(g.m.Interval(), g.m.FailoverAfter()/10))
}
