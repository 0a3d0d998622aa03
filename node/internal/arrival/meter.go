package arrival

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

const (
	sampleEvery   = time.Second
	steadySamples = int(outcome.SteadyFor / sampleEvery)
)

// meter counts the clients of one VIP. The counters are those of frontends.
type meter struct {
	frontends []string // All that clients of the VIP reach.
	own       []string // Those that only the clients of the VIP and its group reach.
	spread    bool

	read    time.Time // of the following two; zero while the meter rests
	all     uint64    // The connections of frontends.
	counted vipstate.Clients
	second  int64              // of the newest sample
	samples []vipstate.Clients // of own, the newest last

	served  time.Time // when a client last arrived
	epoch   vip.Epoch // at which the VIP was last held
	arrived bool      // A client has arrived at that epoch.
	judged  time.Time // until when a move away from here is judged
	got     time.Time // when it got the VIP at that epoch
	judging int       // The moves away from here that may still be taken back.
	lost    string    // why the last one was
}

// metersFor returns a meter for each VIP of c. It keeps those that it had.
func metersFor(c *config.Config, had map[string]*meter) map[string]*meter {
	meters := map[string]*meter{}
	if c == nil {
		return meters
	}
	for _, v := range c.VIPs {
		var frontends, own []string
		elsewhere := func(name string) bool {
			return name != v.Name && (v.Group == "" || c.VIP(name).Group != v.Group)
		}
		for _, f := range c.Frontends {
			if !f.ListensAt(v) {
				continue
			}
			frontends = append(frontends, f.Name)
			if len(f.Bind) == 0 && !slices.ContainsFunc(f.VIPs, elsewhere) {
				own = append(own, f.Name)
			}
		}
		m := had[v.Name]
		if m == nil {
			m = &meter{}
		}
		if !slices.Equal(frontends, m.frontends) || !slices.Equal(own, m.own) {
			m.rest()
		}
		m.frontends, m.own, m.spread = frontends, own, v.Spread
		meters[v.Name] = m
	}
	return meters
}

// rest forgets the counters, which go on to count other clients.
func (m *meter) rest() {
	m.read, m.samples, m.arrived = time.Time{}, nil, false
}

func (m *meter) due(now time.Time) bool { return m.read.IsZero() || now.Unix() != m.second }

// take records the counters. serving reports that new clients are meant to come to this node.
func (m *meter) take(now time.Time, clients map[string]vipstate.Clients, serving bool) {
	var all uint64
	var counted vipstate.Clients
	for _, name := range m.frontends {
		all += clients[name].Connections
	}
	for _, name := range m.own {
		counted.Connections += clients[name].Connections
		counted.Requests += clients[name].Requests
	}
	if !m.read.IsZero() {
		if all > m.all && serving {
			m.served, m.arrived = now, true
		}
		if m.due(now) || len(m.samples) == 0 {
			m.samples = append(m.samples[max(0, len(m.samples)-steadySamples+1):], vipstate.Clients{})
		}
		newest := &m.samples[len(m.samples)-1]
		newest.Connections += counted.Connections - min(counted.Connections, m.counted.Connections)
		newest.Requests += counted.Requests - min(counted.Requests, m.counted.Requests)
	}
	m.read, m.second, m.all, m.counted = now, now.Unix(), all, counted
}

// steady reports whether clients come so often that their absence means something.
func (m *meter) steady() bool {
	var seconds []uint64
	for _, s := range m.samples {
		seconds = append(seconds, max(s.Connections, s.Requests))
	}
	return outcome.Steady(seconds) && !m.spread
}

// lingering reports whether clients still use their old connections, and have needed no new one.
func (m *meter) lingering() bool {
	var recent vipstate.Clients
	for _, s := range m.samples[max(0, len(m.samples)-2):] {
		recent.Connections += s.Connections
		recent.Requests += s.Requests
	}
	return recent.Connections == 0 && recent.Requests > 0
}
