package main

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
)

// scenario is a drawn input. Its String shows it to people.
type scenario interface {
	observe(*stand, release) (observations, error)
	String() string
}

// point is one thing that can be observed, such as the aspect "status" of a request.
type point struct{ subject, aspect string }

// observations are the results of one run. A point that is absent has the value none.
type observations map[point]string

const none = "(none)"

// difference is a point at which the two programs disagree.
type difference struct {
	point
	previous, now string
}

// differs reports whether two values of an aspect count as different.
func differs(aspect, previous, now string) bool {
	if aspect == stepsAspect {
		return costsMore(previous, now)
	}
	return previous != now
}

// runsForProof is how often each program runs before a difference counts.
const runsForProof = 4

// observer runs a scenario with one program, without the requests whose subjects are in omitted.
type observer func(program release, omitted map[string]bool) (observations, error)

// compare returns the differences that are not listed, and the number of points. A difference
// counts only if every run of one program differs from every run of the other.
//
// After an intended difference in a request, the caches and limits of the two programs differ. So
// the scenario is repeated without that request, and an entry excuses no other.
func compare(observe observer, previous, now release, listed func(difference) bool) (found []difference, points int, _ error) {
	var before, after []observations
	omitted := map[string]bool{}
	for len(before) < runsForProof {
		a, err := observe(previous, omitted)
		if err != nil {
			return nil, 0, err
		}
		b, err := observe(now, omitted)
		if err != nil {
			return nil, 0, err
		}
		if before == nil {
			var excused []string
			found, excused = unlisted(differencesOf(a, b), listed)
			points = max(points, len(a))
			if len(found) > 0 && len(excused) > 0 {
				for _, subject := range excused {
					omitted[subject] = true
				}
				continue
			}
		}
		before, after = append(before, a), append(after, b)
		found = slices.DeleteFunc(found, func(d difference) bool { return !lasts(d.point, before, after) })
		if len(found) == 0 {
			break
		}
	}
	return found, points, nil
}

// unlisted returns the differences that are not intended, and the requests that have only intended
// ones.
func unlisted(all []difference, listed func(difference) bool) (rest []difference, excused []string) {
	rest = slices.DeleteFunc(slices.Clone(all), listed)
	for _, d := range all {
		hasOther := slices.ContainsFunc(rest, func(o difference) bool { return o.subject == d.subject })
		if numbered.MatchString(d.subject) && !hasOther {
			excused = append(excused, d.subject)
		}
	}
	return rest, slices.Compact(excused)
}

// numbered matches the subjects of requests, which begin with their place in the sequence.
var numbered = regexp.MustCompile(`^\d{3} `)

// errorAspect has the first error of a file that check refuses. Its wording is not compared, but it
// is a part of the status if only one program refuses, so that an entry can name the cause.
const errorAspect = "error"

// configuration is the subject of the file that a scenario serves.
const configuration = "the configuration"

// differencesOf lists those of two runs. A request with another status has no further ones, and
// neither has a scenario whose file only one program accepts.
func differencesOf(a, b observations) (all []difference) {
	both := maps.Clone(a)
	maps.Copy(both, b)
	accepted := point{configuration, statusAspect}
	for p := range both {
		if p.aspect == errorAspect || a[accepted] != b[accepted] && p != accepted {
			continue
		}
		status, cause := point{p.subject, statusAspect}, point{p.subject, errorAspect}
		d := difference{p, cmp.Or(a[p], none), cmp.Or(b[p], none)}
		if differs(p.aspect, d.previous, d.now) && (p == status || a[status] == b[status]) {
			if p == status {
				d.previous, d.now = d.previous+a[cause], d.now+b[cause]
			}
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(x, y difference) int {
		return cmp.Or(cmp.Compare(x.subject, y.subject), cmp.Compare(x.aspect, y.aspect))
	})
	return all
}

// lasts reports whether each program keeps its value at p, and the two differ. Counts of steps vary
// a little, so they only have to differ in each pair of runs.
func lasts(p point, before, after []observations) bool {
	for i := range before {
		steady := p.aspect == stepsAspect || before[i][p] == before[0][p] && after[i][p] == after[0][p]
		if !steady || !differs(p.aspect, before[i][p], after[i][p]) {
			return false
		}
	}
	return true
}

// dice draws the parts of a scenario.
type dice struct {
	*rand.Rand
	number int // It counts the scenarios of a kind, for one that has few enough to take turns.
}

func (d dice) one(choices ...string) string { return choices[d.IntN(len(choices))] }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// sometimes returns one of the choices with a chance of one in n, and otherwise "".
func (d dice) sometimes(n int, choices ...string) string {
	if !d.oneIn(n) {
		return ""
	}
	return d.one(choices...)
}
