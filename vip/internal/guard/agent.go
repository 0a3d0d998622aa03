package guard

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/model"
)

// This file is the guard's dealings with its agent: who is it, does it live, what does it want.

// hearGuest drains one connection, unless it is dropped meanwhile: then descriptor 0 is none of its.
func (g *guard) hearGuest(c *guest) {
	for k := 0; k < batchMax && c.fd != 0; k++ {
		m, ok, ended := g.ctl.read(c)
		if ended {
			if c.attached {
				g.agentLeft(c)
			}
			g.ctl.drop(c)
			return
		}
		if !ok {
			return
		}
		if (m.Hello == nil || c.attached) && m.fd >= 0 {
			unix.Close(m.fd)
		}
		if m.err != nil && c.attached { // its stamps are good: it lives, and what it said before stands
			g.log.Error("cannot decode a message from the agent", "err", m.err)
			g.ctl.send(c, control.ToAgent{Problem: fmt.Sprintf("it cannot read a message of its agent: %v", m.err)})
			continue
		}
		if m.unknown != "" && c.attached {
			g.log.Warn("the agent sent a setting that this version of the guard does not know", "what", m.unknown)
			if m.Setup == nil { // a Setup is answered below
				g.ctl.send(c, control.ToAgent{Unknown: m.unknown})
			}
		}
		switch {
		case m.Quit && (c.attached || c.quitting):
			g.quit = true
			return
		case m.Hello != nil && c.attached: // it is served, with the page that it came with
			g.log.Error("the agent has connected twice", "pid", c.pid)
			g.ctl.send(c, control.ToAgent{Problem: "its agent has connected twice"})
		case m.Hello != nil:
			g.greet(c, m.Hello, m.fd)
		case !c.attached:
			g.ctl.drop(c)
			return
		default:
			g.obey(c, &m)
		}
	}
}

// obey does what our agent says.
func (g *guard) obey(c *guest, m *packet) {
	switch {
	case m.isNote:
		c.readsNotes = true
		g.m.SetNote(m.noteTo, m.note)
	case m.Fit != nil:
		g.fit, g.relay = *m.Fit, 0
		g.watch(g.now())
	case m.Yield != nil:
		c.yields = int64(min(max(m.Yield.Grace, 0), time.Minute))
		if c.yields > 0 {
			g.log.Info("agent is about to be replaced by a new one", "pid", c.pid, "grace", m.Yield.Grace)
		}
	case m.Renew != nil:
		g.beginRenewal(c, *m.Renew)
	case m.Drained != nil:
		now := g.now()
		g.m.Together(now, func() {
			for i, v := range g.vips {
				if e, ok := m.Drained[v.Name]; ok {
					g.m.Drained(now, i, e)
				}
			}
		})
		g.act()
	case m.Setup != nil:
		answer := control.ToAgent{Taken: true, Unknown: m.unknown}
		g.refused = nil
		if err := g.configure(m.Setup); err != nil {
			answer = control.ToAgent{Problem: err.Error(), Unknown: m.unknown}
			g.refused, g.refusedUnknown = m.Setup, m.unknown
			g.log.Error("settings rejected", "err", err)
			if g.setup != nil { // the former setup goes on failing over
				if err := g.configure(g.setup.Following(m.Setup)); err != nil {
					g.log.Error("VIP assignments rejected", "err", err)
				}
			}
		}
		g.ctl.send(c, answer)
		g.dirty = true
	}
}

// greet attaches an agent, or says why not. One that speaks another protocol may only ask us to make room.
func (g *guard) greet(c *guest, h *control.Hello, fd int) {
	refuse := func(why string) {
		g.ctl.send(c, control.ToAgent{Refused: &control.Refused{Protocol: control.Protocol, Why: why}})
		if fd >= 0 {
			unix.Close(fd)
		}
		if !c.quitting {
			g.ctl.drop(c)
		}
	}
	if h.Protocol != control.Protocol {
		c.quitting = g.ctl.agent() == nil
		refuse(fmt.Sprintf("this guard uses protocol %d", control.Protocol))
		return
	}
	former := g.ctl.agent()
	if former != nil && former.yields == 0 {
		refuse(fmt.Sprintf("it serves another agent, process %d", former.pid))
		return
	}
	p, err := control.OpenPage(fd)
	if err != nil {
		refuse(err.Error())
		return
	}
	if g.page != nil {
		g.page.Close()
	}
	if g.proc != nil {
		g.proc.close()
	}
	now := g.now()
	g.relay = 0
	if former != nil { // not a moment without somebody who is watched
		g.log.Info("agent replaced by a new one", "pid", former.pid)
		g.relay = now + former.yields
		g.ctl.drop(former)
	}
	g.attach(now, c, p)
	calmMonitor(c.pid)
	if now >= g.relay {
		g.fit = control.Fit{Reason: "the agent has not reported the node as healthy yet"}
	}
	g.welcome(c)
	g.log.Info("agent attached", "pid", c.pid)
	g.dirty = true
	g.watch(now)
}

// attach makes c the agent that is watched, by its page p.
func (g *guard) attach(now int64, c *guest, p *control.Page) {
	g.page, g.proc, c.attached = p, openProcState(c.pid), true
	c.sentinels = p.OpenSentinels(c.pid)
	g.dog.attach(now)
}

// welcome sends the agent what this version of the guard can do.
func (g *guard) welcome(c *guest) {
	g.ctl.send(c, control.ToAgent{Welcome: &control.Welcome{Protocol: control.Protocol, PID: os.Getpid(), Reads: model.OwnFormats(), Notes: true}})
}

// hearSentinel handles the end of guest k before its socket shows it. Its last packets still count.
func (g *guard) hearSentinel(k int) {
	c := &g.ctl.guests[k]
	g.hearGuest(c)
	if c.attached && !g.quit {
		g.agentLeft(c)
		g.ctl.drop(c)
	}
}

// agentLeft handles the end of the agent's socket: a death that the peers hear of at once.
func (g *guard) agentLeft(c *guest) {
	c.attached = false
	now := g.now()
	g.orphan = now
	g.log.Error("agent died", "pid", c.pid)
	g.dog.died(now)
	g.watch(now)
	g.m.Tick(now)
	g.act()
}

// watch tells the machine what is to be thought of the agent.
func (g *guard) watch(now int64) {
	agent := g.ctl.agent()
	g.m.Deserted(agent == nil)
	if agent == nil {
		g.m.Stalled(false)
		g.m.Local(now, false, false, "the agent is not running")
		return
	}
	n := 1 + int(min(g.page.Word(control.LineLoops).Load(), control.MaxLoops))
	g.dog.slowBy(g.m.Detection())
	g.dog.pause = g.m.FailoverAfter()
	if agent.yields > 0 { // The successor gets the rest of this time.
		g.dog.expectStalls(now + agent.yields)
	}
	if g.page.Word(control.LineShort).Load() == 1 { // The same clients would follow the addresses.
		g.dog.expectStalls(now + patienceStalls)
	}
	v := g.dog.look(now, n, g.progress, g.proc.state)
	if v != g.dogSay {
		g.log.Info("agent's state changed", "was", g.dogSay.String(), "is", v.String())
		g.dogSay = v
	}
	g.m.Stalled(v != agentFine && v != agentCrashes)
	switch {
	case v != agentFine:
		g.m.Local(now, v.alive(), false, v.String())
	case now < g.relay: // as its predecessor left it
		g.m.Local(now, true, g.fit.Fit, g.fit.Reason)
	case g.page.Word(control.LineFit).Load() != 1:
		g.m.Local(now, true, false, g.fit.Reason)
	default:
		g.m.Local(now, true, g.fit.Fit, g.fit.Reason)
	}
}

func (g *guard) progress(i int) uint64 {
	if i == 0 {
		return g.page.Word(control.LineAgent).Load()
	}
	return g.page.Word(control.LineFirst + i - 1).Load()
}
