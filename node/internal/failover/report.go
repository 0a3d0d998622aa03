package failover

import (
	"context"
	"reflect"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
)

// RankReport is what a node gossips of the conditions that it finds itself.
type RankReport struct {
	Routers vipstate.Routers `json:"r,omitzero"`
	Loss    lossReport       `json:"l,omitempty"`
	Ports   findingReport    `json:"p,omitzero"`

	Sources  int    `json:"s,omitempty"`  // The number of sources of servers that fail.
	Doubtful bool   `json:"d,omitempty"`  // Others have begun to fail.
	Stale    []byte `json:"v,omitempty"`  // One bit for each VIP that has such a source behind it.
	Of       uint32 `json:"of,omitempty"` // The checksum of the names that the bits stand for.

	// Found has the other facts, by the codes of their rules. It is nil if the summary is full.
	Found map[string]findingReport `json:"f,omitzero"`

	// Served and Full are sent only while the node has a finding that they make weak.
	Served bool `json:"ok,omitempty"`   // It has clients, and they are served.
	Full   bool `json:"full,omitempty"` // Its packets are lost in a full queue.
}

// findingReport is the findings of one condition in gossip.
type findingReport struct {
	Level    int    `json:"c,omitempty"`
	Doubtful bool   `json:"d,omitempty"`
	VIPs     []byte `json:"v,omitempty"`  // One bit for each VIP that it affects.
	Of       uint32 `json:"of,omitempty"` // The checksum of the names that the bits stand for.
}

// reportFacts makes one report for each condition, whose level is the number of its facts.
func reportFacts(facts fact.Set, vips []string) map[string]findingReport {
	reports, affected := map[string]findingReport{}, map[string][]string{}
	for _, f := range facts {
		if f.Fitness == nil || !f.Fitness.Reported || f.Mild {
			continue
		}
		code := f.Fitness.Code
		r := reports[code]
		if f.Stage == fact.Suspected {
			r.Doubtful = true
		} else {
			r.Level++
			affected[code] = append(affected[code], f.Affected(vips)...)
		}
		reports[code] = r
	}
	for code, r := range reports {
		r.VIPs, r.Of = toBits(affected[code], vips), checksum(vips)
		if r.VIPs == nil {
			r = findingReport{Doubtful: r.Doubtful}
		}
		reports[code] = r
	}
	return reports
}

// refutable reports whether served clients would refute one of the facts, and at which frontends.
func refutable(facts fact.Set) (frontends []string, found bool) {
	for _, f := range facts {
		if f.Fitness != nil && f.Fitness.Indirect && f.Stage != fact.Suspected {
			frontends = append(frontends, f.Frontends...)
			found = true
		}
	}
	return frontends, found
}

// reportOwn keeps this node's RankReport current. The guard reports every second.
func (f *Controller) reportOwn(ctx context.Context) {
	meter := lossMeter{}
	for {
		view, viewChanged := f.Views.Watch()
		guard, guardChanged := f.Guard.State().Watch()
		routers, routersChanged := f.Routers.Watch()
		changes := []<-chan struct{}{viewChanged, guardChanged, routersChanged}
		var facts fact.Set
		for _, source := range f.Facts {
			found, changed := source.Watch()
			facts, changes = append(facts, found...), append(changes, changed)
		}
		was := f.OwnRank()
		links := meter.measure(time.Now(), guard)
		f.linkLoss.Set(links)
		own := &RankReport{Routers: routers, Loss: was.Loss.next(view.Nodes, links), Full: meter.queueIsFull()}
		own.setFound(reportFacts(facts, view.Scope.VIPs))
		frontends, indirect := refutable(facts)
		own.Served = (own.Full || indirect) && f.Served(frontends)
		if !reflect.DeepEqual(own, was) {
			f.ownReport.Set(own)
		}
		if !watch.Next(ctx, nil, changes...) {
			return
		}
	}
}

// OwnRank returns Summary.Rank, which is never nil.
func (f *Controller) OwnRank() *RankReport {
	own, _ := f.WatchRank()
	return own
}

// WatchRank is OwnRank with a channel that is closed when the result has changed.
func (f *Controller) WatchRank() (*RankReport, <-chan struct{}) {
	own, changed := f.ownReport.Watch()
	if own == nil {
		own = &RankReport{}
	}
	return own, changed
}

// addTo adds what follows from the measurements of a node: its loss, its routers and its clients. If
// r is nil, the node may have any of these conditions that its heartbeats do not rule out.
func (r *RankReport) addTo(s *fitness.Standing, v *state.View, lossy bool) {
	if lossy {
		s.Add(fitness.Finding{Condition: fitness.PacketLoss, Weak: r != nil && r.Full && r.Served})
	}
	s.In[fitness.PacketLoss].Doubtful = r == nil
	if v.Config != nil {
		r.addRouters(s, v.Config)
	}
	if r == nil {
		return
	}
	s.Severed = r.Routers.Cut
	if r.Served {
		s.Serves()
	}
}

// addRouters adds the conditions of a node's BGP sessions.
func (r *RankReport) addRouters(s *fitness.Standing, conf *config.Config) {
	for _, v := range conf.VIPs {
		add := func(c fitness.Condition, level int) {
			s.Add(fitness.Finding{Condition: c, Level: level, VIPs: []string{v.Name}})
		}
		switch {
		case !v.BGP:
		case r == nil:
			if s.Has(fitness.Unable, v.Name) {
				add(fitness.NoRouter, 1)
			}
		case r.Routers.Count(v.Addresses) == 0:
			add(fitness.NoRouter, 1)
		case r.Routers.Count(v.Addresses) < len(v.Addresses):
			add(fitness.FamilyMissing, 1)
		case r.Routers.Missing(v.Addresses) > 0:
			add(fitness.RouterMissing, r.Routers.Missing(v.Addresses))
		}
	}
	s.In[fitness.NoRouter].Doubtful = r != nil && r.Routers.Silent
	s.In[fitness.FamilyMissing].Doubtful = r == nil || r.Routers.Silent
	s.In[fitness.RouterMissing].Doubtful = r == nil || r.Routers.Silent
}
