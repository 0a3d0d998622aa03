package node

import (
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// logTick is how often time passes in the log: sticky entries and tokens end by it.
const logTick = time.Second

// tokenTick is how often it passes while there are tokens and none is about to end: they last for an hour, used or not.
const tokenTick = 15 * time.Second

// ticketTick is how often time passes in a log in which nothing ends but keys of session tickets.
const ticketTick = 10 * time.Minute

// coupleTime: the leader's monotonic clock -> log time. Only while something in the log can end, so that a quiet cluster's log is
// quiet.
func (n *Node) coupleTime(ctx context.Context) {
	var clock logClock
	for {
		if !watch.Next(ctx, watch.Again(logTick)) {
			return
		}
		if !n.cluster.Leadership().Get().Self {
			clock = logClock{}
			continue
		}
		now := time.Now()
		view := *n.machine.Views().Get()
		view.LogTime = n.machine.LogTime()
		elapsed := clock.look(now, &view)
		if elapsed == 0 {
			continue
		}
		pctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		_, _, err := n.cluster.Propose(pctx, state.Encode(state.Tick{ElapsedMs: uint64(elapsed.Milliseconds())}))
		cancel()
		if err == nil {
			clock.since = now
		}
	}
}

// logClock is the time of which the log has not heard. Its zero value begins with the first look.
type logClock struct {
	since time.Time // up to when it has
	brief bool      // something that lives for minutes was in it at the last look
	token string    // the newest one then

	unconfirmed uint64 // the last revision that has waited for its confirmation
}

// look returns how much time is to pass in the log now; 0: none yet. Of the time before something that lives for minutes came, the log does not
// hear: that would have ended at once. v has the log time of now.
func (c *logClock) look(now time.Time, v *state.View) (elapsed time.Duration) {
	seconds := len(v.Scope.Tables) > 0 || v.Unconfirmed != nil // count
	brief := len(v.Tokens) > 0 || seconds
	token, short := "", false
	if n := len(v.Tokens); n > 0 {
		token, short = v.Tokens[n-1].ID, ending(v.Tokens[n-1:], v, 4*tokenTick)
	}
	switch {
	case v.Unconfirmed != nil && v.Unconfirmed.Revision != c.unconfirmed:
		c.since, c.unconfirmed = now, v.Unconfirmed.Revision
	case c.since.IsZero(), brief && !c.brief, !brief && len(v.Tickets) == 0:
		c.since = now
	case !seconds && short && token != c.token: // it is as old as this look, and that counts
		c.since = now
	case !seconds && token != "" && now.Sub(c.since) < tokenTick && !ending(v.Tokens, v, now.Sub(c.since)):
	case brief, now.Sub(c.since) >= ticketTick: // keys of tickets last for hours
		elapsed = now.Sub(c.since)
	}
	c.brief, c.token = brief, token
	return elapsed
}

// ending reports whether one of these tokens of v ends within d.
func ending(tokens []state.Token, v *state.View, d time.Duration) bool {
	return slices.ContainsFunc(tokens, func(t state.Token) bool { return t.Expires <= v.LogTime+uint64(d.Milliseconds()) })
}
