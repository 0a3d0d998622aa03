package main

import (
	"fmt"
	"math"
	"strings"
)

// count names a figure of an ordinary day, as a format. Less is better.
type count string

const (
	failed    count = "%d failed"
	delayed   count = "%d slow"
	doubled   count = "%d POSTs twice"
	repeated  count = "%d GETs twice"
	badRuns   count = "runs of the bad GET: %d"
	checks    count = "%d %% checks"
	lastShare count = "%d %% for the last server"
)

var allCounts = []count{failed, delayed, doubled, repeated, badRuns, checks, lastShare}

type counts map[count]int

func (r result) counts(s scenario) counts {
	c := counts{failed: r.failed, delayed: r.delayed, doubled: r.doubled, repeated: r.repeated, badRuns: r.badRuns, checks: r.checksPercent}
	if _, matters := s.bounds[lastShare]; matters {
		c[lastShare] = r.lastSharePercent
	}
	return c
}

func (c counts) String() string {
	var parts []string
	for _, k := range allCounts {
		if c[k] > 0 || k == failed {
			parts = append(parts, fmt.Sprintf(string(k), c[k]))
		}
	}
	return strings.Join(parts, ", ")
}

// clearlyAbove reports whether chance does not explain that n exceeds other. For rare events, the
// difference of two counts has the root of their sum as its deviation. Slow requests come in
// bursts, because one hiccup delays all that are open.
func (k count) clearlyAbove(n, other int) bool {
	deviation := math.Sqrt(float64(n + other))
	switch k {
	case doubled, badRuns:
		return n > other
	case delayed:
		return float64(n-other) > 5*deviation
	}
	return float64(n-other) > 2.5*deviation
}

// judge returns the counts of this build that are above their bounds, or clearly worse than both
// the previous release's and the better peer's.
func judge(bounds, own, previous counts, peers []counts) (findings []string) {
	for _, k := range allCounts {
		text := fmt.Sprintf(string(k), own[k])
		best := math.MaxInt32
		for _, peer := range peers {
			best = min(best, peer[k])
		}
		if bound, ok := bounds[k]; ok && own[k] > bound {
			findings = append(findings, fmt.Sprintf("%s, where at most %d are allowed", text, bound))
		} else if k.clearlyAbove(own[k], max(previous[k], best)) {
			findings = append(findings, fmt.Sprintf("%s, but the previous release has %d and the better peer %d", text, previous[k], best))
		}
	}
	return findings
}
