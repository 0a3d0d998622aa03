package monitor

import (
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/outcome"
)

const (
	recentFor = 15 * time.Second
	// beforeFor is half of the longest span with which a change is compared.
	beforeFor = time.Minute
)

// recent has the attempts of each frontend in the last steps.
type recent []step

type step struct {
	from, to  time.Time
	frontends outcome.Table
}

func (r *recent) add(from, to time.Time, frontends outcome.Table) {
	*r = slices.DeleteFunc(*r, func(s step) bool { return to.Sub(s.to) > recentFor })
	if len(frontends) > 0 {
		*r = append(*r, step{from, to, frontends})
	}
}

// steadyRates returns the successes per second of the frontends with steady traffic.
func (r recent) steadyRates(now time.Time) map[string]float64 {
	const seconds = int64(outcome.SteadyFor / time.Second)
	served := map[string][]uint64{}
	for _, s := range r {
		age := now.Unix() - s.from.Unix() - 1
		if age < 0 || age >= seconds {
			continue
		}
		for key, row := range s.frontends {
			if served[key.Name] == nil {
				served[key.Name] = make([]uint64, seconds)
			}
			served[key.Name][age] += row.Counts[outcome.Served]
		}
	}
	rates := map[string]float64{}
	for name, each := range served {
		if outcome.Steady(each) {
			rates[name] = float64(slices.Min(each))
		}
	}
	return rates
}

// Recent returns the attempts at some frontends in the steps that have ended after a time, at most
// 15 s ago. Its clients are those that were served.
func (m *Monitor) Recent(frontends []string, since time.Time) outcome.Tally {
	m.mu.Lock()
	defer m.mu.Unlock()
	var sum outcome.Row
	for _, s := range m.recent {
		for _, name := range frontends {
			if row := s.frontends[outcome.Key{Name: name}]; row != nil && s.to.After(since) {
				sum.Merge(row)
			}
		}
	}
	return sum.Tally()
}

// change counts the attempts around the last change of the configuration.
type change struct {
	at      time.Time
	before  outcome.Span
	rates   map[string]float64
	got     map[string]int64
	refused map[string]bool

	// The attempts since the change are the sum of these, the newest first.
	spans  [3]outcome.Span
	turned time.Time
}

func (c *change) add(now time.Time, cells []outcome.Cell) {
	if c.at.IsZero() {
		return
	}
	if now.Sub(c.turned) > beforeFor {
		c.spans[2].Merge(c.spans[1])
		c.spans[0], c.spans[1], c.turned = outcome.Span{}, c.spans[0], now
	}
	c.spans[0].Add(cells)
	for i := range cells {
		c.got[cells[i].Frontend] += int64(cells[i].Count())
		if cells[i].Cause.Class(false) == outcome.Refused {
			c.refused[cells[i].Frontend] = true
		}
	}
}

func (c *change) begin(now time.Time, rates map[string]float64) {
	*c = change{at: now, turned: now, before: sumOf(c.spans[:2]), rates: rates, got: map[string]int64{}, spans: [3]outcome.Span{{}, {}, {}}}
	c.refused = map[string]bool{}
}

func sumOf(spans []outcome.Span) outcome.Span {
	sum := outcome.Span{}
	for _, s := range spans {
		sum.Merge(s)
	}
	return sum
}

// Change returns what was counted before the last call of Changed, and since.
func (m *Monitor) Change() outcome.Change {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.change
	all := outcome.Change{Before: c.before, After: sumOf(c.spans[:]), Expected: map[string]int64{}, Got: maps.Clone(c.got), Refused: maps.Clone(c.refused)}
	// Traffic that ends later than recentFor has not ended by the change.
	if since := min(m.stepped.Sub(c.at), recentFor); since >= outcome.SteadyFor {
		for name, rate := range c.rates {
			all.Expected[name] = int64(rate * since.Seconds())
		}
	}
	return all
}
