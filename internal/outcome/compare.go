package outcome

import (
	"cmp"
	"math"
	"time"
)

// This file judges a change or a move. It looks for lost successes: what was served before it, and
// is not served after it.

// Tally is one part of the traffic on one side of a change or a move.
type Tally struct {
	Attempts, Errors       int64
	Sampled, SampledErrors int // The numbers of observations on which those two rest.

	Clients int // It is 0 if that is not known, as is Failing.
	Failing int // The clients that have had the errors.
	Worst   int // The most SampledErrors of one client, or 0 if that is not known.
}

// Share returns the share of errors.
func (t Tally) Share() float64 { return float64(t.Errors) / float64(max(t.Attempts, 1)) }

// Enough reports whether anything can be concluded from t.
func (t Tally) Enough() bool { return t.Sampled >= minFailures }

// Rise is by how much the share of some kind of error must rise to count.
type Rise float64

// A long request or an idle session need not be an error, and most redirects are none.
const (
	ErrorRise    Rise = failingShare
	PathRise     Rise = pathShare
	SlowRise     Rise = 0.25
	CutRise      Rise = 0.25
	RedirectRise Rise = 0.8
)

// Worse reports whether errors have risen, by more than chance explains, and for more than one
// client among several.
func Worse(before, after Tally, rise Rise) bool {
	if after.SampledErrors < minFailures || after.Share() < before.Share()+float64(rise) {
		return false
	}
	if after.Failing == 1 {
		after.Worst = after.SampledErrors
	}
	// If one client has most errors, the stray ones of the others must not confirm them.
	if max(before.Clients, after.Clients) > 2 && 2*after.Worst > after.SampledErrors {
		return before.exceededBy(after.SampledErrors-after.Worst, after.Sampled-after.Worst)
	}
	return before.exceededBy(after.SampledErrors, after.Sampled)
}

// exceededBy reports whether so many errors are over four standard deviations above t's share. A
// single one never is.
func (t Tally) exceededBy(errors, sampled int) bool {
	n := float64(sampled)
	p := max(t.Share(), (float64(t.SampledErrors)+0.5)/float64(t.Sampled+5))
	spread := math.Sqrt(n * p * (1 - p) * (1 + n/float64(t.Sampled+20)))
	return errors > 1 && float64(errors) > n*p+4*spread
}

// SteadyFor is how long traffic must have come in every second for its absence to mean something.
const SteadyFor = 5 * time.Second

// Steady reports whether that holds for the attempts of the last seconds. At the least rate, chance
// leaves four seconds empty once in 3,000 times.
func Steady(seconds []uint64) bool {
	var total uint64
	for _, n := range seconds {
		if n == 0 {
			return false
		}
		total += n
	}
	return len(seconds) >= int(SteadyFor/time.Second) && total >= 2*uint64(len(seconds))
}

// Silent reports whether steady traffic has all but ended.
func Silent(expected, got int64) bool { return expected >= 4*minFailures && 10*got < expected }

// Deserted reports whether most clients have gone, between two spans of about the same length.
func Deserted(before, after Tally) bool {
	return before.Clients >= minFailures && 3*after.Clients < before.Clients
}

// Recovered reports that a move needs no further judging: most clients are served again.
func Recovered(before, after Tally) bool {
	enough := after.Attempts >= min(before.Attempts/4, minFailures)
	return enough && 2*after.Clients >= before.Clients && after.Share() < before.Share()+failingShare
}

// Fails reports whether most attempts fail, where there is no steady traffic to compare with.
func (t Tally) Fails() bool { return t.Share() > aloneShare }

// Tally returns the served and the failed attempts of r.
func (r *Row) Tally() Tally {
	return Exact(int64(r.Counts[Served]+r.Counts[Failed]), int64(r.Counts[Failed]), r.Clients.Count())
}

// Exact returns the Tally of attempts that were all observed.
func Exact(attempts, errors int64, clients int) Tally {
	return Tally{Attempts: attempts, Errors: errors, Sampled: int(attempts), SampledErrors: int(errors), Clients: clients}
}

// Part is a backend or a site whose attempts are compared across a change.
type Part struct {
	By   Dimension
	Name string
}

// Span has the attempts of each Part in some time. The errors of a backend are its failures. Those
// of a site are what no sample of requests shows: failed connections, and loops of redirects.
type Span map[Part]*PartCount

// PartCount is an entry of a Span.
type PartCount struct {
	attempts, errors uint64
	refusals         uint64 // These errors are refusals of clients that were served before.
	clients, failing Distinct
	Cause            Cause // That of the last error.
}

func (s Span) part(p Part) *PartCount {
	if s[p] == nil {
		s[p] = new(PartCount)
	}
	return s[p]
}

// Add counts cells that have passed Judge.Step.
func (s Span) Add(cells []Cell) {
	for i := range cells {
		c := &cells[i]
		r := c.Cause.rule()
		s.part(Part{BySite, c.Site}).add(c, r, c.Route == "" && c.Backend == "" || c.Cause == RedirectLoop)
		if c.Backend != "" {
			s.part(Part{ByBackend, c.Backend}).add(c, r, true)
		}
	}
}

func (p *PartCount) add(c *Cell, r rule, countsErrors bool) {
	for _, a := range c.Samples {
		class := r.classOf(a.Familiar)
		if class == Served || class == Failed {
			p.attempts += a.Weight
			p.clients.Add(HashClient(a.Client))
		}
		if class == Failed && countsErrors && (a.proven || !a.Client.IsValid()) {
			p.errors, p.Cause = p.errors+a.Weight, c.Cause
			p.failing.Add(HashClient(a.Client))
			if r.class == Refused {
				p.refusals += a.Weight
			}
		}
	}
}

// Merge adds o.
func (s Span) Merge(o Span) {
	for key, from := range o {
		p := s.part(key)
		p.attempts, p.errors, p.Cause = p.attempts+from.attempts, p.errors+from.errors, cmp.Or(p.Cause, from.Cause)
		p.refusals += from.refusals
		p.clients.Merge(&from.clients)
		p.failing.Merge(&from.failing)
	}
}

// Tally returns the counts. p may be nil.
func (p *PartCount) Tally() Tally {
	if p == nil {
		return Tally{}
	}
	t := Exact(int64(p.attempts), int64(p.errors), p.clients.Count())
	t.Failing = p.failing.Count()
	return t
}

// TallyWithoutRefusals is Tally without the attempts that an access rule has refused.
func (p *PartCount) TallyWithoutRefusals() Tally {
	if p == nil {
		return Tally{}
	}
	rest := *p
	rest.attempts, rest.errors = p.attempts-p.refusals, p.errors-p.refusals
	return rest.Tally()
}

// Change is what a node has counted around the last change of its configuration.
type Change struct {
	Before, After Span
	// Expected has the attempts that each frontend with steady traffic would have had since the
	// change, and Got those that it has had.
	Expected, Got map[string]int64
	// Refused has the frontends that have refused an attempt since the change.
	Refused map[string]bool
	// Down has the backends with checks that were not down before: true if all checks fail now.
	Down map[string]bool
}
