package notify

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// followEvents runs the receivers, and sends them the events other than incidents. All nodes see
// each event, and one of them sends it.
func (n *Notifier) followEvents(ctx context.Context, from Observer) {
	if _, err := n.opts.Config.Wait(ctx, func(c *config.Node) bool { return len(c.Notify) > 0 }); err != nil {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	turn := turn{since: time.Now()}
	last := ""
	for {
		file, reloaded := n.opts.Config.Watch()
		receivers := n.followBlocks(ctx, &running, file.Notify)
		events, newest, more := from.News(last)
		last = newest
		speaks, led := n.opts.Speaks()
		for _, e := range turn.take(time.Now(), speaks, events) {
			for _, to := range receivers {
				if block := to.block.Get(); len(block.On) == 0 || slices.Contains(block.On, string(e.Kind)) {
					to.events.Send(eventMessage(n.opts.Node, e, time.Now()).render(block.Body))
				}
			}
		}
		if !watch.Next(ctx, nil, more, led, reloaded) {
			return
		}
	}
}

// overlap is how far apart the nodes may see an event. A new sender repeats the events of that
// time, so that none is lost.
const overlap = 3 * time.Second

// turn has the recent events, while another node is the sender.
type turn struct {
	since  time.Time // Earlier events are from before this agent.
	recent []seenEvent
}

type seenEvent struct {
	at time.Time
	document.Event
}

// take adds new events, and returns those that this node has to send.
func (t *turn) take(now time.Time, speaks bool, events []document.Event) (due []document.Event) {
	for _, e := range events {
		// Incidents are sent from the outbox.
		if e.Kind != document.EventMissed && e.Kind != document.EventIncident && !e.At.Before(t.since) {
			t.recent = append(t.recent, seenEvent{now, e})
		}
	}
	t.recent = slices.DeleteFunc(t.recent, func(s seenEvent) bool { return now.Sub(s.at) > overlap })
	if !speaks {
		return nil
	}
	for _, s := range t.recent {
		due = append(due, s.Event)
	}
	t.recent = nil
	return due
}
