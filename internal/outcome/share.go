package outcome

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

const (
	// A share is that of the last window, or of so many attempts if that takes longer.
	shareAttempts = 50
	// After so many seconds and attempts without a success, the earlier ones no longer count.
	totalSeconds, totalAttempts = 3, 15
)

// tick has the attempts of a site in one second.
type tick struct {
	at                              int64
	fine, failed, doubtful, waiting uint64
	cause                           Cause // of most failures, by Boyer and Moore's vote
	lead                            int64
}

// gauge has the latest attempts of a site or a frontend. It also runs while nothing fails, because
// the share of a rarely used page needs the successes between its failures.
type gauge struct {
	ticks    []tick // The newest is last.
	lastFine time.Time
}

// measure adds n attempts of a cell to the gauges of its site and its frontend.
func (j *Judge) measure(now time.Time, c *Cell, n tick) {
	for _, s := range [...]scope{{frontend: c.Frontend}, {frontend: c.Frontend, site: c.Site}} {
		if j.gauges[s] == nil {
			j.gauges[s] = &gauge{}
		}
		g := j.gauges[s]
		if len(g.ticks) == 0 || g.ticks[len(g.ticks)-1].at != now.Unix() {
			g.ticks = appendBounded(g.ticks, shareAttempts, tick{at: now.Unix()})
		}
		t := &g.ticks[len(g.ticks)-1]
		t.fine, t.failed, t.doubtful, t.waiting = t.fine+n.fine, t.failed+n.failed, t.doubtful+n.doubtful, t.waiting+n.waiting
		if n.fine > 0 {
			g.lastFine = now
		}
		if t.cause == c.Cause {
			t.lead += int64(n.failed)
		} else if t.lead -= int64(n.failed); t.lead < 0 {
			t.cause, t.lead = c.Cause, -t.lead
		}
	}
}

// Share is how one site fares now. An old incident may have become worse, or got another cause.
type Share struct {
	Site    string
	Percent int
	Cause   Cause
	Since   time.Time

	failed uint64
}

// shareOf returns the share of the latest attempts that count as failures of an incident.
func (j *Judge) shareOf(t *trouble, site string) Share {
	g := cmp.Or(j.gauges[scope{frontend: t.Frontend, site: site}], &gauge{})
	s := Share{Site: site, Since: t.Began}
	var fine uint64
	var causes Shares
	for i, k := range slices.Backward(g.ticks) {
		seconds := len(g.ticks) - 1 - i
		total := fine == 0 && seconds >= totalSeconds && s.failed >= totalAttempts
		enough := seconds >= window && fine+s.failed >= shareAttempts
		// The first second also has the successes from before the fault.
		if total || enough || k.at <= t.Began.Unix() {
			break
		}
		causes.Add(string(k.cause), k.failed)
		fine, s.failed = fine+k.fine, s.failed+k.failed
		if t.displacing {
			s.failed += k.doubtful
		}
		if t.waiting {
			s.failed += k.waiting
		}
	}
	if fine == 0 && g.lastFine.Sub(t.Began) > Together {
		s.Since = g.lastFine
	}
	s.Percent = int(math.Round(100 * float64(s.failed) / float64(max(fine+s.failed, 1))))
	s.Cause = cmp.Or(Cause(causes.Most(s.failed)), t.Cause())
	return s
}

// sharesOf returns the share of an incident's site. That of a frontend also stands for the sites
// that have no incident of their own, for lack of room or of requests.
func (j *Judge) sharesOf(t *trouble) (all []Share) {
	if t.Site != t.Frontend {
		return []Share{j.shareOf(t, t.Site)}
	}
	for _, site := range slices.SortedFunc(maps.Keys(j.gauges), compareScopes) {
		if site.frontend != t.Frontend || site.site == "" || j.open[site] != nil {
			continue
		}
		if s := j.shareOf(t, site.site); s.failed >= minSeconds && s.Percent >= 100*failingShare {
			all = append(all, s)
		}
	}
	if all == nil || j.shareOf(t, t.Frontend).failed >= minFailures {
		all = append(all, j.shareOf(t, ""))
	}
	return all
}

// onlyPage returns the path of an incident if that always fails now, and next to nothing else does.
func (j *Judge) onlyPage(t *trouble) string {
	path := t.Paths.Most(t.Affected)
	page := j.suspicions[scope{frontend: t.Frontend, site: t.Site, by: ByPath, name: path}]
	if page == nil || len(page.seconds) == 0 { // The end of another incident may have emptied it.
		return ""
	}
	var attempts, failed, all, elsewhere uint64
	for _, sec := range page.seconds[1:] { // The first also has successes from before the fault.
		attempts += sec.attempts
		for _, w := range sec.witnesses {
			failed += w.weight + w.others
		}
	}
	for _, sec := range cmp.Or(j.suspicions[scope{frontend: t.Frontend, site: t.Site}], page).seconds {
		for _, w := range sec.witnesses {
			all += w.weight
			if w.path != path {
				elsewhere += w.weight
			}
		}
	}
	if 10*failed < 9*attempts || 20*elsewhere > all {
		return ""
	}
	return t.Path()
}
