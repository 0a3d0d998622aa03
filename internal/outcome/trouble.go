package outcome

import (
	"time"
)

// trouble is an incident that goes on.
type trouble struct {
	Incident
	calm       time.Duration
	silence    time.Duration       // It replaces calm for as long as the site has no success.
	waiting    bool                // Attempts that still wait count as its failures.
	convicted  map[scope]time.Time // When each scope has last failed.
	pending    Incident            // What has happened since Last.
	displacing bool                // A trend has found it, so doubtful attempts count as its failures.
}

// note counts a failure for the time at which the incident is next prolonged.
func (t *trouble) note(w witness) {
	if w.cause == Waiting {
		if !t.waiting {
			return
		}
		t.pending.Attempts += w.weight
	}
	t.pending.add(w)
}

// prolong notes that the scope s fails now.
func (t *trouble) prolong(now time.Time, s scope) {
	t.addCounts(&t.pending)
	t.pending, t.Last, t.convicted[s] = Incident{}, now, now
}

// begin counts what has led to the incident. The window of the whole site is used if it reaches
// back as far as that of the failing part.
func (t *trouble) begin(part, site *suspicion) {
	if site != nil && site.seconds[0].at.Unix() <= t.Began.Unix() {
		part = site
	}
	for _, sec := range part.seconds {
		if sec.at.Unix() < t.Began.Unix() {
			continue
		}
		t.Attempts += sec.attempts
		for _, w := range sec.witnesses {
			if w.grade != stalled || t.waiting {
				t.add(w)
			}
			if w.grade == stalled && t.waiting { // The window has not counted these.
				t.Attempts += w.weight + w.others
			}
		}
	}
	t.FirstCause = t.Cause()
}
