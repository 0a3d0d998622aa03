package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A kind of count is a column of the table.
type kind int

const (
	instructions kind = iota
	systemCalls
	packets
	wakeUps
	allocations
	kinds
)

// counts are sums, or those of one request. NaN is what cannot be counted.
type counts [kinds]float64

// tally is what some requests have cost.
type tally struct {
	counts
	requests float64
}

// perRequest returns what each request has cost that t has more than fewer. That cancels what both
// have in common, such as the handshakes of their connections.
func (t tally) perRequest(fewer tally) (each counts) {
	for k := range each {
		each[k] = (t.counts[k] - fewer.counts[k]) / (t.requests - fewer.requests)
	}
	return each
}

// runCounts counts what a request of each realistic row costs. It does all twice, and shows how far
// the two runs differ.
func runCounts(s *stage, o options, m *machine) error {
	var t table
	t.add("| case | proxy | instructions | system calls | packets | wake-ups | allocations |\n|---|---|--:|--:|--:|--:|--:|\n")
	err := eachRealRow(s, o, func(r realRow, peers []*peer) error {
		for _, p := range peers {
			if !o.peers.MatchString(p.name) && !isSkein(p) {
				continue
			}
			first, err1 := r.count(s, p, o.length)
			second, err2 := r.count(s, p, o.length)
			if err := errors.Join(err1, err2); err != nil {
				return fmt.Errorf("%s, %s: %w", r.name, p.name, err)
			}
			t.add("| %s | %s | %s |\n", r.name, p.name, strings.Join(countCells(first, second), " | "))
		}
		return nil
	})
	if err != nil {
		return err
	}
	m.end([]float64{0})
	t.add("\nFor each request or message: the mean of two runs, and by how much they differ.\n")
	return o.keep("counts.md", "Counts", &t, m)
}

func isSkein(p *peer) bool { return p.name == "skein" || p.name == "before" }

func countCells(first, second counts) (cells []string) {
	for k := range kinds {
		mean, gap := (first[k]+second[k])/2, math.Abs(first[k]-second[k])
		switch {
		case math.IsNaN(mean):
			cells = append(cells, "")
		case mean < 0.1: // A share of nearly nothing says nothing, and less than nothing is noise.
			cells = append(cells, "0")
		case k == instructions:
			cells = append(cells, fmt.Sprintf("%.0f (%.1f %%)", mean, 100*gap/mean))
		default:
			cells = append(cells, fmt.Sprintf("%.2f (%.1f %%)", mean, 100*gap/mean))
		}
	}
	return cells
}

// count starts p, and returns what a request costs it. It compares a job of a length with one
// that is three times as long.
func (r realRow) count(s *stage, p *peer, length time.Duration) (counts, error) {
	if err := r.start(s, withMetrics(p)); err != nil {
		return counts{}, err
	}
	var tallies []tally
	for _, length := range []time.Duration{length, length, 3 * length} { // The first one fills caches.
		t, err := countInKernel(s, p, func() (float64, error) { return r.ask(s, p, r.job.Rate, length) })
		if err != nil {
			return counts{}, err
		}
		tallies = append(tallies, t)
	}
	each := tallies[2].perRequest(tallies[1])
	if !math.IsNaN(each[instructions]) {
		return each, nil
	}
	// A proxy is much slower under valgrind. Both jobs are equally long, so its idle work cancels.
	tallies = nil
	for _, slower := range []float64{30, 6} {
		t, err := r.countInValgrind(s, p, func() (float64, error) { return r.ask(s, p, r.job.Rate/slower, 3*length) })
		if err != nil {
			return counts{}, err
		}
		tallies = append(tallies, t)
	}
	each[instructions] = tallies[1].perRequest(tallies[0])[instructions]
	return each, nil
}

// ask runs the job of r, and returns the number of all its requests.
func (r realRow) ask(s *stage, p *peer, rate float64, length time.Duration) (float64, error) {
	r.job.Addr, r.job.TLS, r.job.Rate, r.job.For = p.addr(tlsECDSA), true, rate, length
	if r.newRequest != nil {
		if err := r.renewRequests(length); err != nil {
			return 0, err
		}
	}
	got, err := s.run(p.name, r.job)
	if err == nil && got.Errors+got.Late > 0 {
		err = fmt.Errorf("%d requests have failed, and %d were not answered in time", got.Errors, got.Late)
	}
	if r.job.Messages != "" {
		return float64(got.Requests), err
	}
	return math.Ceil(rate * length.Seconds()), err // The result lacks those that end after the job.
}

// wrapped returns a peer like p whose command has more words before and after it.
func wrapped(p *peer, before, after []string) *peer {
	other := *p
	other.args = func(dir string, threads int) []string { return slices.Concat(before, p.args(dir, threads), after) }
	return &other
}
