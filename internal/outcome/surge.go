package outcome

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Surge is a client or a network that has begun to send a large part of a node's traffic.
type Surge struct {
	At      time.Time `json:"at"`
	Client  string    `json:"client,omitempty"`  // It is empty where addresses are not kept or shown.
	Network bool      `json:"network,omitempty"` // Client is a network.
	From    float64   `json:"from"`              // Attempts per second, as is To.
	To      float64   `json:"to"`
	Target  string    `json:"target,omitempty"` // The site and path of most of them.
}

// String describes the surge.
func (s Surge) String() string {
	anonymous := "one client"
	if s.Network {
		anonymous = "one network"
	}
	text := fmt.Sprintf("%s went from %.0f to %.0f requests a second", cmp.Or(s.Client, anonymous), s.From, s.To)
	if s.Target != "" {
		text += ", most for " + s.Target
	}
	return text
}

const (
	surgePeriod = 5 * time.Second
	// A surge has at least this rate, this share of all attempts, and this multiple of its past.
	surgeRate, surgeShare, surgeFactor = 5, 0.25, 4

	// Clients of another node arrive within arrivalTime, as their connections fail or close. The
	// news of a move may be moveNoticed late.
	arrivalTime, moveNoticed = 30 * time.Second, 10 * time.Second

	maxSurges, maxSenders = 16, 3 * 1024
)

// Surges finds the clients that begin to hammer. The zero value is ready.
type Surges struct {
	since   time.Time
	totals  [3]uint64 // Of this period, and of those in past.
	senders map[netip.Prefix]*sender
	past    [2]map[netip.Prefix]*sender // A surge may have begun within the last period, past[0].
	found   []Surge
	moved   time.Time // Clients have last begun to come from another node or process then.
}

type sender struct {
	first    time.Time
	attempt  Attempt // Its Path has the majority, if one has (Boyer and Moore).
	site     string
	lead     int64
	attempts uint64
}

// Step takes the same cells as Judge.Step.
func (s *Surges) Step(now time.Time, cells []Cell) {
	if now.Sub(s.since) >= surgePeriod {
		s.closePeriod(now)
	}
	for i := range cells {
		if cells[i].Cause == Waiting {
			continue
		}
		for _, a := range cells[i].Samples {
			s.totals[0] += a.Weight
			sizes := [...]int{16, 24, 32}
			if a.Client.Is6() {
				sizes = [...]int{32, 48, 128}
			}
			for _, bits := range sizes {
				key := netip.PrefixFrom(a.Client, bits).Masked()
				if s.senders[key] == nil && key.IsValid() && len(s.senders) < maxSenders {
					s.senders[key] = &sender{first: now.Add(-a.Took)}
				}
				if c := s.senders[key]; c != nil {
					c.add(cells[i].Site, a)
				}
			}
		}
	}
}

// ClientsMoved notes that this node takes over clients. It has no past to compare them with, so
// they are no surge.
func (s *Surges) ClientsMoved(now time.Time) {
	s.moved = now
	s.found = slices.DeleteFunc(s.found, func(o Surge) bool { return now.Sub(o.At) < moveNoticed })
}

func (c *sender) add(site string, a Attempt) {
	c.attempts += a.Weight
	if c.site == site && c.attempt.Path == a.Path {
		c.lead += int64(a.Weight)
		return
	}
	c.lead -= int64(a.Weight)
	if c.lead < 0 {
		c.site, c.attempt, c.lead = site, a, -c.lead
	}
}

func (s *Surges) closePeriod(now time.Time) {
	// Clients come before their networks, which count only for what those do not explain.
	busy := slices.DeleteFunc(slices.Collect(maps.Keys(s.senders)), func(key netip.Prefix) bool {
		return float64(s.senders[key].attempts) < surgeShare*float64(s.totals[0])
	})
	slices.SortFunc(busy, func(a, b netip.Prefix) int { return cmp.Or(b.Bits()-a.Bits(), a.Addr().Compare(b.Addr())) })
	for n, key := range busy {
		c := s.senders[key]
		last, before := cmp.Or(s.past[0][key], &sender{}), cmp.Or(s.past[1][key], &sender{})
		found := Surge{At: c.first, From: float64(before.attempts) / surgePeriod.Seconds(), To: float64(c.attempts) / now.Sub(s.since).Seconds()}
		hammers := found.To >= max(surgeRate, surgeFactor*found.From)
		found.Client = key.Addr().String()
		if !key.IsSingleIP() {
			found.Client, found.Network = key.String(), true
			explains := func(o netip.Prefix) bool { return key.Overlaps(o) && 2*s.senders[o].attempts > c.attempts }
			shareDoubled := c.attempts*max(s.totals[2], 1) >= 2*before.attempts*s.totals[0]
			hammers = hammers && shareDoubled && !slices.ContainsFunc(busy[:n], explains)
		}
		if !hammers || now.Sub(s.moved) < arrivalTime {
			continue
		}
		if 3*uint64(c.lead) >= c.attempts {
			found.Target = c.site + c.attempt.Path
		}
		if before.attempts == 0 && last.attempts > 0 {
			found.At = last.first
		}
		// The first period of a surge has only a part of its rate, so later ones correct it.
		if i := slices.IndexFunc(s.found, func(o Surge) bool { return o.Client == found.Client && now.Sub(o.At) < time.Minute }); i >= 0 {
			s.found[i].To = max(s.found[i].To, found.To)
			continue
		}
		s.found = append(s.found[max(0, len(s.found)+1-maxSurges):], found)
	}
	s.past = [2]map[netip.Prefix]*sender{s.senders, s.past[0]}
	s.since, s.totals, s.senders = now, [3]uint64{0, s.totals[0], s.totals[1]}, map[netip.Prefix]*sender{}
}

// Around returns the surges shortly before and during an incident.
func (s *Surges) Around(in *Incident) []Surge {
	return slices.DeleteFunc(slices.Clone(s.found), func(o Surge) bool { return in.Began.Sub(o.At) > Lead || o.At.After(in.Last) })
}
