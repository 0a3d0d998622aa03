package outcome

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A successor needs some seconds of failures before it finds an incident by itself. Until then it
// reports the findings of the process that it has replaced, so that an upgrade ends no alarm.

// carriedCalms bounds the life of a carried finding while its site has other failures. A judge
// needs a little more than one calm to find a rare failure again.
const carriedCalms = 3

// carried is a finding of the previous process.
type carried struct {
	Finding
	since time.Time
}

// Carry reports findings of the previous process, until the judge has its own or the calm is over.
func (j *Judge) Carry(now time.Time, findings []Finding) {
	for _, f := range findings {
		f.Carried, f.Ongoing = true, true
		j.carried[scope{frontend: f.Frontend, site: f.Site, slow: f.Slow}] = carried{f, now}
		if !f.Slow {
			j.Inherit(now, f.Signature())
		}
	}
}

// dropCarried ends the carried findings that are replaced, or whose clients have stopped failing.
func (j *Judge) dropCarried(now time.Time) {
	maps.DeleteFunc(j.carried, func(key scope, c carried) bool {
		site := scope{frontend: key.frontend, site: key.site}
		if key.site == key.frontend {
			site.site = ""
		}
		g, calm, last := cmp.Or(j.gauges[site], &gauge{}), c.Calm, c.since
		if g.lastFine.IsZero() {
			calm = max(calm, c.Silence)
		}
		for _, k := range slices.Backward(g.ticks) {
			if k.failed+k.doubtful+k.waiting > 0 {
				last = time.Unix(k.at, 0)
				break
			}
		}
		return j.open[key] != nil || now.Sub(last) >= calm || now.Sub(c.since) >= carriedCalms*calm
	})
}
