package notice

import (
	"context"
	"errors"
	"time"
)

// Attempts is what the attempts to send one message have in common. The zero value is ready.
type Attempts struct {
	Count int
	mail  *delivery
}

// Result is that of one attempt.
type Result struct {
	// Accepted means that the message has arrived. A mail server may still have refused some of its
	// recipients for good, and Reason then names them.
	Accepted bool
	// ReceiverWorks means that the failure may concern only this message.
	ReceiverWorks bool
	RetryAfter    time.Duration // The receiver has asked for this pause.
	// Unconfirmed means that the whole message was sent without a reply, so it may have arrived.
	Unconfirmed bool
	Reason      string
	Reply       string // of a receiver that has accepted it
}

// Try makes one attempt of bounded length. Recipients who have a mail do not get it again.
func (a *Attempts) Try(ctx context.Context, way Way, m Message) Result {
	if a.mail == nil {
		a.mail = newDelivery()
	}
	a.Count++
	m.delivery = a.mail
	m.delivery.unconfirmed.Store(false)
	err := way(ctx, m)
	if err == nil {
		return Result{Accepted: true, Reply: OneLine(m.delivery.reply)}
	}
	asked, _ := errors.AsType[later](err)
	final, partly := errors.As(err, &Final{}), len(a.mail.settled) > len(a.mail.refusals)
	if final { // The next attempt asks for the refused recipients again.
		a.mail = nil
	}
	return Result{
		Accepted: final && partly, ReceiverWorks: final || partly, RetryAfter: min(asked.wait, waitMost),
		Unconfirmed: m.delivery.unconfirmed.Load(), Reason: OneLine(err.Error()),
	}
}
