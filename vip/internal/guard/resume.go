package guard

import (
	"fmt"
	"time"

	"github.com/skeinlb/skein/vip/internal/control"
)

// firstReportAfter is how long a renewed guard leaves its agent with the last report of the previous
// one. In this time the peers' hellos arrive again, whose lack the agent would take for a fault.
const firstReportAfter = 400 * ms

// resume continues where the previous program of this process has stopped. After an error the
// process ends without having touched addresses or gate, which is a crash to all others.
func (g *guard) resume(s *snapshot) error {
	page, err := control.OpenPage(s.PageFD)
	if err != nil {
		return fmt.Errorf("resume: %w", err)
	}
	for _, b := range s.Heartbeats {
		g.heartbeats[b.Link] = heartbeatSocket{fd: b.FD, at: b.Addr}
	}
	now, c := g.now(), &g.ctl.guests[0]
	*c = guest{fd: s.AgentFD, pid: s.AgentPID, readsNotes: s.ReadsNotes}
	g.attach(now, c, page)
	g.fit = s.Fit
	g.dog.expectStalls(now + patienceStalls) // The patience that the watchdog had learned is lost.

	err = g.m.Resume(now, s.Machine, func() error {
		g.watch(now)
		return g.configure(s.Setup)
	})
	if err != nil {
		return fmt.Errorf("resume: %w", err)
	}
	for _, b := range s.Heartbeats {
		g.hearPeers(b.Link)
	}
	now = g.now()
	g.mutedUntil = now + firstReportAfter
	g.m.Tick(now)
	g.act()
	g.welcome(c)
	g.log.Info("guard resumed", "version", g.opts.Version, "pause", time.Duration(now-s.At).Round(time.Millisecond))
	return nil
}
