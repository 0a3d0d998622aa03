package dataplane

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/mute"
)

// muteEvery is how often the replies of UDP servers are counted.
const muteEvery = time.Second

// udpBackends returns the backends whose servers get the same kind of UDP flows from the proxy.
func udpBackends(p *plan.Plan) map[*plan.Backend]bool {
	if p == nil {
		return nil
	}
	backends := map[*plan.Backend]bool{}
	for _, f := range p.Frontends {
		if b := f.Backend; f.Mode == config.UDP && !f.KeepsPort && len(b.Servers) > 1 && b.Balance != config.SourceHash && b.Balance != config.Hash {
			backends[b] = true
		}
	}
	return backends
}

// watchMute takes the UDP servers out of service that have stopped replying, until ctx ends.
func (p *Plane) watchMute(ctx context.Context) {
	var servers map[*plan.Live]*mute.Server
	var groups map[string]*mute.Group
	for {
		current, changed := p.Plans().Watch()
		knownServers, knownGroups := servers, groups
		servers, groups = map[*plan.Live]*mute.Server{}, map[string]*mute.Group{}
		verdicts, down := p.checker.Verdicts().Get(), map[healthcheck.Key]time.Time{}
		for b := range udpBackends(current) {
			groups[b.Name] = cmp.Or(knownGroups[b.Name], &mute.Group{})
			for _, server := range b.Servers {
				key := healthcheck.Key{Backend: b.Name, Server: server.Name}
				if !verdicts.Of(key).Up {
					continue // Its check knows the cause, and will also know when that is gone.
				}
				s := cmp.Or(knownServers[server.Live], &mute.Server{})
				groups[b.Name].Step(s, countUDP(server), time.Now())
				servers[server.Live] = s
				if !s.Since.IsZero() {
					down[key] = s.Since
				}
			}
		}
		p.setMute(down)
		if len(groups) == 0 && !watch.Next(ctx, nil, changed) || len(groups) > 0 && !watch.Next(ctx, watch.Again(muteEvery)) {
			return
		}
	}
}

func countUDP(s *plan.Server) mute.Counts {
	t := s.Stats.Totals()
	n := mute.Counts{Flows: t.Requests, Bytes: t.BytesOut}
	if times := t.Times[plan.SpanResponse]; times != nil {
		n.Answered = times.Count
	}
	return n
}

// setMute makes these the servers that are down because they do not reply.
func (p *Plane) setMute(down map[healthcheck.Key]time.Time) {
	p.healthMu.Lock()
	defer p.healthMu.Unlock()
	if maps.Equal(p.mute.Get(), down) {
		return
	}
	p.mute.Set(down)
	p.applyHealthLocked()
}

// withMute returns the verdicts with the mute servers down.
func (p *Plane) withMute(verdicts Verdicts) Verdicts {
	return withDown(verdicts, func(down func(backend, server, why string, since time.Time)) {
		for key, since := range p.mute.Get() {
			down(key.Backend, key.Server, "it "+mute.Why, since)
		}
	})
}
