package guard

import (
	"os"

	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/raw"
)

// report tells the agent.
func (g *guard) report() {
	now := g.now()
	if now < g.mutedUntil {
		g.reportAt = g.mutedUntil
		return
	}
	if g.dirty {
		g.reports.Changed(now)
	}
	g.reportAt, g.dirty = now+reportEvery, false
	c := g.ctl.agent()
	if c == nil || !g.m.Configured() {
		return
	}
	r := &g.told
	w := &r.Status
	clear(w.Routers)
	for i, v := range g.vips {
		if s, ok := g.standing(i); ok {
			lease.Again(&w.Routers)[v.Name] = s
		}
	}
	g.m.FillReport(now, r)
	w.PID, w.Version, w.Gate, w.Locked, w.Listen = os.Getpid(), g.opts.Version, g.gate.String(), g.locked, r.Addr(g.heartbeats[0].at)
	w.RenewalRevision = model.RenewalRevision
	g.reportProblems(w)
	w.Dropped = g.dropped
	for k := range g.m.Links() {
		w.Links = append(w.Links, model.Link{Addr: r.Addr(g.heartbeats[k].at), Problem: g.heartbeats[k].problem()})
	}
	w.Connected = true
	lease.Cleared(&w.Interfaces)
	for _, v := range g.vips {
		if d := v.dev; d != nil {
			if d.Below != nil {
				d = d.Below // where packets of a virtual MAC come in, too
			}
			in := model.Interface{Name: d.Name}
			if len(d.MAC) == 6 {
				in.MAC = r.MAC([6]byte(d.MAC))
			} else {
				in.MAC = d.MAC.String()
			}
			w.Interfaces[v.Name] = in
		}
	}
	if !g.reports.Passes(now, &w.State) {
		return
	}
	if !g.ctl.tell(c, r) && r.Explain != nil { // the explanations may be what does not fit
		r.Explain = nil
		g.ctl.tell(c, r)
	}
}

// tell sends a report.
func (s *controlServer) tell(g *guest, r *lease.Report) bool {
	s.out = s.json.Append(append(s.out[:0], `{"state":`...), r)
	s.out = append(s.out, '}')
	return len(s.out) <= control.MaxPacket && raw.SendConnected(g.fd, s.out)
}
