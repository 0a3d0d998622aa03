package suspicion

import (
	"sync/atomic"
	"time"
)

const (
	// A good response has a status below 400, and comes within goodWithin.
	goodWithin = int64(time.Second)

	// A server lags after lagAfter requests without a good response, if another server has given as
	// many good ones meanwhile. It still gets a request every trialEvery.
	lagAfter   = 5
	trialEvery = int64(time.Second)

	// A late response is better than an error. So for this long after an error, a server takes no
	// requests from one that is merely slow.
	spareFor = int64(time.Minute)

	// Where all pages are slow, the one quick server is often the broken one. So late responses count
	// only against a server that has given more quick ones, of which at most so many are remembered.
	maxQuickLead = 300

	// At most one request in countEvery is counted, which bounds the writes of busy loops.
	countEvery = int64(time.Millisecond)

	// Lag.missing is about the last window requests, in units of 1/oneRequest.
	window     = 32
	oneRequest = 1 << 10
)

// Lag finds a server that passes its check, and yet fails its clients or lets them wait. It only
// ranks servers, so loops share it without a lock: a lost update misdirects a few requests at most.
// The zero value does not lag.
type Lag struct {
	lastCounted atomic.Int64
	nextTrial   atomic.Int64

	owed      atomic.Int64 // Requests since the last good response, open ones included.
	owedSince atomic.Int64 // The time of the first of them.

	// missing is a moving sum of the requests that have had no good response so far.
	missing atomic.Int64

	// goodAt is a ring with the times of the last good responses. The oldest is at goods % lagAfter.
	goodAt [lagAfter]atomic.Int64
	goods  atomic.Uint64

	merelySlow  atomic.Bool // The last response was late, but no error.
	sparedUntil atomic.Int64
	quickLead   atomic.Int64 // Quick responses minus late ones, from 0 to maxQuickLead.
}

// Sent notes a request, and reports whether it is counted.
func (l *Lag) Sent(now int64) (counted bool) {
	if now-l.lastCounted.Load() < countEvery {
		return false
	}
	l.lastCounted.Store(now)
	l.nextTrial.Store(now + trialEvery)
	if l.owed.Add(1) == 1 {
		l.owedSince.Store(now)
	}
	l.missing.Add(oneRequest - l.missing.Load()/window)
	return true
}

// Responded notes the response to a request, for which Sent has returned counted.
func (l *Lag) Responded(status int, now, took int64, counted bool) {
	const tooManyRequests = 429
	failed := status >= 500 || status == tooManyRequests
	if slow := !failed && took >= goodWithin; slow != l.merelySlow.Load() {
		l.merelySlow.Store(slow)
	}
	if failed && counted {
		l.sparedUntil.Store(now + spareFor)
	}
	switch {
	case status < 400 && took < goodWithin:
		if l.owed.Load() != 0 {
			l.owed.Store(0)
		}
		if counted {
			l.missing.Add(-oneRequest)
			l.goodAt[(l.goods.Add(1)-1)%lagAfter].Store(now)
			l.quickLead.Store(min(l.quickLead.Load()+1, maxQuickLead))
		}
	case status < 400 && counted:
		l.quickLead.Store(max(l.quickLead.Load()-1, 0))
	case status/100 == 4 && counted:
		// A client's error is no evidence either way, so this undoes Sent.
		l.nextTrial.Store(0)
		l.owed.Store(max(l.owed.Load()-1, 0))
		l.missing.Add(max(l.missing.Load()-oneRequest, 0)/(window-1) - oneRequest)
	}
}

// MayLag reports whether Behind can be true for any other server.
func (l *Lag) MayLag(now int64) bool {
	return l.owed.Load() >= lagAfter && now < l.nextTrial.Load()
}

// Behind reports whether the other server does clearly better.
//
// Where slow pages, long polls or errors are common, five of them in a row are chance, and passing
// a server over for that would overload the others. So each recent request of the other server
// without a good response raises the threshold by one, and a server with mostly such requests is
// no better choice. That also ends the extra load on a server that cannot carry it.
func (l *Lag) Behind(other *Lag) bool {
	usuallySlow := l.quickLead.Load() == 0
	otherHasFailed := other.lastCounted.Load() < other.sparedUntil.Load()
	if l.merelySlow.Load() && (usuallySlow || otherHasFailed) {
		return false
	}
	missing := max(other.missing.Load()/oneRequest, 0)
	overtaken := other.goodAt[other.goods.Load()%lagAfter].Load() > l.owedSince.Load()
	return overtaken && missing < window/2 && l.owed.Load() >= lagAfter+missing
}
