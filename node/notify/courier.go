package notify

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/notify/incident"
	"github.com/skeinlb/skein/node/notify/notice"
)

// A node that finds a receiver claimed waits for one to two times claimRetry. That is less than
// firstRetry, so it gets its turn before a node that has failed tries again.
const claimRetry = 400 * time.Millisecond

// A message that was sent without a reply may have arrived, so each further attempt may be a copy.
// The pause between those doubles from the first value to the second.
const firstCopy, lastCopy = 15 * time.Second, 4 * time.Hour

// courier delivers the outbox to one receiver. Only run uses its fields.
type courier struct {
	node *Notifier
	to   *receiver
	log  *slog.Logger

	queue []*queued
	// all delays every message after a failure of the receiver, which keeps them in order.
	all     retry
	failing bool // The last attempt was not accepted.
}

// queued is a message that is due, or the start of an open incident that is to be repeated.
type queued struct {
	incident.Delivery
	repeat   bool
	own      retry // A message that the receiver rejects must not hold up the others.
	attempts notice.Attempts

	copyPause time.Duration // after its last unconfirmed attempt
}

// retry is an exponential backoff. The zero value permits an attempt at once.
type retry struct {
	at    time.Time
	pause time.Duration
}

func (r *retry) failed(atLeast time.Duration) {
	r.pause = backOff(r.pause)
	r.at = time.Now().Add(max(r.pause, atLeast))
}

func (c *courier) run(ctx context.Context) {
	for ctx.Err() == nil {
		_, changed := c.node.outbox.Watch()
		_, reloaded := c.to.block.Watch()
		if ready, wake := c.next(); ready == nil {
			watch.Next(ctx, watch.At(wake), changed, reloaded)
		} else if !c.claimAndSend(ctx) {
			watch.Next(ctx, time.After(claimRetry+rand.N(claimRetry)))
		}
	}
}

// claimAndSend makes one attempt, unless a peer is making one. Each node claims before it asks, so
// of two nodes that reach each other, at least one sees the other's claim or receipt.
func (c *courier) claimAndSend(ctx context.Context) bool {
	c.to.claimed.Store(true)
	defer c.to.claimed.Store(false)
	if _, contended := c.node.exchangeAll(ctx, c.to.name); contended || ctx.Err() != nil {
		return false
	}
	if ready, _ := c.next(); ready != nil {
		c.send(ctx, ready)
	}
	return true
}

// next returns the message to send now. Otherwise it returns when there will be one, or zero.
func (c *courier) next() (ready *queued, wake time.Time) {
	now := time.Now()
	c.refresh(now)
	if now.Before(c.all.at) {
		return nil, c.all.at
	}
	for _, q := range c.queue {
		if !now.Before(q.own.at) {
			return q, time.Time{}
		}
		if wake.IsZero() || q.own.at.Before(wake) {
			wake = q.own.at
		}
	}
	return nil, wake
}

// refresh makes the queue follow the outbox. A message keeps its timers until a node delivers it.
func (c *courier) refresh(now time.Time) {
	outbox, block := c.node.outbox.Get(), c.to.block.Get()
	left := map[string]*queued{}
	for _, q := range c.queue {
		left[q.Event.Name] = q
	}
	c.queue = nil
	failed := false
	add := func(all []incident.Delivery, after time.Duration) {
		for _, d := range all {
			q, repeat := left[d.Event.Name], after > 0
			delete(left, d.Event.Name)
			same := q != nil && q.Event.ID == d.Event.ID && q.Starts() == d.Starts() && q.repeat == repeat
			if !same {
				q = &queued{repeat: repeat, own: retry{at: now.Add(after)}}
			}
			q.Delivery = d
			failed = failed || q.attempts.Count > 0
			c.queue = append(c.queue, q)
		}
	}
	if wantsIncidents(block) {
		add(outbox.Due(c.to.name, now), 0)
		if block.Repeat > 0 {
			add(outbox.Ongoing(c.to.name), block.Repeat)
		}
	}
	for _, q := range left {
		if !q.repeat && !outbox.Accepted(q.Delivery) {
			c.log.Error("notification dropped without delivery", "message", q.Event.What)
		}
	}
	if c.failing && !failed { // A peer has delivered what this node could not.
		c.failing, c.all.pause = false, 0
		c.to.failure.Set("")
	}
}

func (c *courier) send(ctx context.Context, q *queued) {
	self := c.node.opts.Node
	result := q.attempts.Try(ctx, c.to.way, incidentMessage(self, q.Delivery, time.Now()).render(c.to.block.Get().Body))
	switch {
	case result.Accepted:
		c.node.merge(q.Receipt(self))
		c.all = retry{}
		if !q.repeat {
			c.log.Info("notification delivered", "incident", q.Event.Name, "attempts", q.attempts.Count)
		}
	case ctx.Err() != nil:
		return
	case result.ReceiverWorks:
		q.own.failed(0)
	default:
		c.all.failed(result.RetryAfter)
	}
	if result.Unconfirmed {
		q.copyPause = min(max(2*q.copyPause, firstCopy), lastCopy)
		q.own.at = time.Now().Add(q.copyPause)
	}
	if result.Reason != "" && q.attempts.Count == 1 {
		c.log.Warn("notification failed", "incident", q.Event.Name, "err", result.Reason, "retrying", !result.Accepted)
	}
	c.failing = !result.Accepted
	c.to.failure.Set(result.Reason)
}
