package spread

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/network/director"
)

// A node gives up its share if it completes no handshakes at a port while the other nodes complete
// theirs. The hash spreads forged SYNs over all nodes alike, so they make no node look worse.

const (
	// minHandshakes must have failed here, and must have completed on the peers for the same weight.
	minHandshakes = 8
	// suspectFor gives the handshakes their time, and the peers' reports too.
	suspectFor = 3 * beat
	// maxReported bounds the ports in a report. The busiest are in it.
	maxReported = 64

	// A node without a share gets no clients that could show its repair. So it tries again after
	// firstTrial, and after twice as long each time. A trial without a failure ends after trialFor.
	firstTrial, lastTrial = 10 * time.Second, time.Minute
	trialFor              = 15 * time.Second
)

// windows are the times over which handshakes are counted: one for busy ports, one for quiet ones.
var windows = [2]time.Duration{3 * time.Second, 30 * time.Second}

// handshakes are those of one port within a window.
type handshakes struct{ Begun, Completed uint64 }

// recentHandshakes has the counts for each of the windows, by port.
type recentHandshakes = map[netip.AddrPort][2]handshakes

type handshakeSample struct {
	at time.Time
	director.Handshakes
}

// handshakeMeter turns the kernel's totals into counts within the windows.
type handshakeMeter struct {
	samples map[netip.AddrPort][]handshakeSample // The oldest is first. Each differs from the one before.
	recent  recentHandshakes
}

// read takes the totals. It returns the ports that have had no handshake in any window.
func (m *handshakeMeter) read(now time.Time, totals map[netip.AddrPort]director.Handshakes) (idle []netip.AddrPort) {
	before := m.samples
	m.samples, m.recent = map[netip.AddrPort][]handshakeSample{}, recentHandshakes{}
	for at, total := range totals {
		samples := before[at]
		if samples == nil {
			samples = []handshakeSample{{}}
		}
		if samples[len(samples)-1].Handshakes != total {
			samples = append(samples, handshakeSample{now, total})
		}
		var counts [2]handshakes
		base := 0
		for i, window := range windows {
			for base = len(samples) - 1; now.Sub(samples[base].at) < window; {
				base--
			}
			counts[i] = handshakes{total.Begun - samples[base].Begun, total.Completed - samples[base].Completed}
		}
		if base == len(samples)-1 {
			idle = append(idle, at)
			continue
		}
		m.samples[at], m.recent[at] = samples[base:], counts
	}
	return idle
}

// lastClient returns a client that has begun one of the last handshakes at a port.
func (m *handshakeMeter) lastClient(at netip.AddrPort) netip.Addr {
	return m.samples[at][len(m.samples[at])-1].Client
}

// report returns the counts for the peers.
func (m *handshakeMeter) report() recentHandshakes {
	ports := slices.SortedFunc(maps.Keys(m.recent), func(a, b netip.AddrPort) int {
		return cmp.Or(cmp.Compare(m.recent[b][1].Begun, m.recent[a][1].Begun), a.Compare(b))
	})
	busiest := recentHandshakes{}
	for _, at := range ports[:min(len(ports), maxReported)] {
		busiest[at] = m.recent[at]
	}
	return busiest
}

// failingPort returns a port of these addresses at which only this node completes no handshakes.
func failingPort(addresses []netip.Addr, own recentHandshakes, weight int, peers []report) (port netip.AddrPort, found bool) {
	for _, at := range slices.SortedFunc(maps.Keys(own), netip.AddrPort.Compare) {
		for i, here := range own[at] {
			if here.Completed > 0 || here.Begun < minHandshakes || !slices.Contains(addresses, at.Addr()) {
				continue
			}
			// A peer that fails too is no argument for this node.
			var completed, weights uint64
			for _, p := range peers {
				if there := p.Handshakes[at][i]; there.Completed > 0 && 4*there.Completed >= 3*there.Begun {
					completed, weights = completed+there.Completed, weights+uint64(p.Weight)
				}
			}
			if weights > 0 && completed*uint64(weight) >= minHandshakes*weights {
				return at, true
			}
		}
	}
	return netip.AddrPort{}, false
}

// handshakeFault is why a node has given up its share of a VIP. The zero value is none.
type handshakeFault struct {
	port     netip.AddrPort
	unrouted netip.Addr // This host has no route to this client. It is invalid if it has one.
	trial    time.Time  // The node takes clients again from then on.
	pause    time.Duration

	suspect time.Time // A port has been failing since then; zero if none is.
}

// handshakeFacts are the inputs of handshakeFault.step.
type handshakeFacts struct {
	failing    netip.AddrPort // It is invalid if no port is failing.
	client     netip.Addr     // It has tried that port.
	completes  bool           // The port of the fault has completed a handshake in the short window.
	lacksRoute func(netip.Addr) bool
}

func (h *handshakeFault) exists() bool { return h.port.IsValid() }

// withholds reports whether the node takes no clients.
func (h *handshakeFault) withholds(now time.Time) bool { return h.exists() && now.Before(h.trial) }

func (h *handshakeFault) step(now time.Time, f handshakeFacts) {
	switch {
	case h.unrouted.IsValid() && f.lacksRoute(h.unrouted):
		h.trial = now.Add(firstTrial)
	case h.unrouted.IsValid(), h.exists() && !h.withholds(now) && f.completes:
		*h = handshakeFault{}
	case h.withholds(now):
	case !f.failing.IsValid():
		h.suspect = time.Time{}
		if h.exists() && now.Sub(h.trial) >= trialFor {
			*h = handshakeFault{}
		}
	case h.suspect.IsZero():
		h.suspect = now
	case now.Sub(h.suspect) >= suspectFor:
		pause := min(max(firstTrial, 2*h.pause), lastTrial)
		*h = handshakeFault{port: f.failing, pause: pause, trial: now.Add(pause)}
		if f.lacksRoute(f.client) {
			h.unrouted = f.client
		}
	}
}

// String describes the fault, after "it".
func (h *handshakeFault) String() string {
	text := fmt.Sprintf("completes no handshakes at %v, and the other nodes do", h.port)
	if h.unrouted.IsValid() {
		text += fmt.Sprintf(": it has no route to the client %v", h.unrouted)
	}
	return text
}

// judgeHandshakes reads the kernel's counts, and advances the fault of each VIP.
func (s *Spreader) judgeHandshakes(now time.Time, live map[string]report) {
	for _, at := range s.meter.read(now, s.director.Handshakes()) {
		s.director.ForgetHandshakes(at)
	}
	s.own.Handshakes = s.meter.report()
	for name, v := range s.vips {
		var peers []report
		for _, r := range live {
			if r.VIPs[name].Accepting {
				peers = append(peers, r)
			}
		}
		if len(peers) == 0 { // No node can do better.
			v.fault = handshakeFault{}
			continue
		}
		f := handshakeFacts{completes: s.meter.recent[v.fault.port][0].Completed > 0, lacksRoute: director.LacksRoute}
		if at, found := failingPort(v.services.addresses, s.meter.recent, s.own.Weight, peers); found {
			f.failing, f.client = at, s.meter.lastClient(at)
		}
		v.fault.step(now, f)
		for at := range s.meter.recent { // A trial begins without the former failures.
			if v.fault.withholds(now) && slices.Contains(v.services.addresses, at.Addr()) {
				s.director.ForgetHandshakes(at)
				delete(s.meter.samples, at)
			}
		}
	}
}
