// Package notify delivers incidents and events to the notify blocks of node.hcl.
//
// One node writes the messages about incidents into an incident.Outbox. Each node keeps a copy on
// disk, exchanges it with its peers, and tries to deliver what is due. DESIGN.md has the reasons.
// The one rule: a message is due until its receiver has accepted it, and its delivery waits for
// neither leader nor disk.
//
// It is not meant for other programs.
package notify

import (
	"context"
	"log/slog"
	"net"
	"reflect"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/notify/incident"
	"github.com/skeinlb/skein/node/notify/notice"
	"github.com/skeinlb/skein/state"
)

// Options are the inputs of a Notifier.
type Options struct {
	Node   string
	Log    *slog.Logger
	Config *watch.Value[*config.Node]
	File   string // of the outbox

	Views   *watch.Value[*state.View]
	Propose func(context.Context, state.Command) error
	// Speaks reports whether this node writes the messages of the cluster. The channel is closed
	// when the leader changes.
	Speaks func() (bool, <-chan struct{})

	Listener net.Listener
	Dial     func(ctx context.Context, node string) (net.Conn, error)

	Way func(*config.Notify) notice.Way // nil: by HTTP or SMTP
}

// Observer is the source of statuses and events. *api.Server is one.
type Observer interface {
	Observed() (*document.Status, <-chan struct{})
	News(after string) (events []document.Event, newest string, more <-chan struct{})
}

// Notifier sends the notifications of one node.
type Notifier struct {
	opts      Options
	receivers watch.Value[[]*receiver] // in the order of node.hcl

	merging sync.Mutex // It serializes changes of outbox.
	outbox  watch.Value[incident.Outbox]
}

// New returns a Notifier that does nothing before Run.
func New(o Options) *Notifier {
	if o.Way == nil {
		o.Way = func(c *config.Notify) notice.Way { return wayOf(o.Node, c) }
	}
	return &Notifier{opts: o}
}

// Run sends notifications until ctx ends.
func (n *Notifier) Run(ctx context.Context, from Observer) {
	n.load()
	saved := n.outbox.Get()
	var wg sync.WaitGroup
	wg.Go(func() { saved = n.keepSaved(ctx, saved) })
	wg.Go(func() { n.servePeers(ctx) })
	wg.Go(func() { n.replicate(ctx) })
	wg.Go(func() { n.followEvents(ctx, from) })
	wg.Go(func() { n.followStatus(ctx, from) })
	wg.Wait()
	n.save(saved)
}

// Status returns an alarm for each receiver that this node cannot deliver to.
func (n *Notifier) Status() (alarms fact.Set) {
	for _, r := range n.receivers.Get() {
		if why := r.trouble(); why != "" {
			alarms.Add(fact.NotifyFailed, r.name, "check the receiver, and the `notify` block in node.hcl. Incidents are retried automatically; `skein events` lists all events",
				"cannot deliver notifications to %s: %s", r.name, why)
		}
	}
	return alarms
}

// Reported returns the incident that a message has named; see incident.Outbox.
func (n *Notifier) Reported(id string) (outcome.Incident, bool) {
	return n.outbox.Get().Merge(incident.FromEvents(n.opts.Views.Get().Events)).Reported(id, time.Now())
}

// merge adds news to the outbox. It wakes nobody if there is nothing new, which ends the exchanges
// between peers.
func (n *Notifier) merge(news incident.Outbox) {
	if len(news) == 0 {
		return
	}
	n.merging.Lock()
	defer n.merging.Unlock()
	old := n.outbox.Get()
	if merged := old.Merge(news); !reflect.DeepEqual(merged, old) {
		n.outbox.Set(merged)
	}
}

// catchUpTime lets an agent that starts find the leader, and fetch the outboxes of its peers.
const catchUpTime = 5 * time.Second

// followStatus writes the starts and the ends of incidents into the outbox.
func (n *Notifier) followStatus(ctx context.Context, from Observer) {
	reporter, started := incident.Reporter{Node: n.opts.Node}, time.Now()
	var read *state.View
	for n.awaitIncidentReceivers(ctx) {
		status, observed := from.Observed()
		if view := n.opts.Views.Get(); view != read {
			n.merge(incident.FromEvents(view.Events))
			read, reporter.Events = view, view.Events
		}
		var to []string
		if speaks, _ := n.opts.Speaks(); speaks && time.Since(started) >= catchUpTime {
			to = incidentReceivers(n.opts.Config.Get())
		}
		if status != nil {
			n.merge(reporter.Report(time.Now(), n.outbox.Get(), status, to))
		}
		if !watch.Next(ctx, nil, observed) {
			return
		}
	}
}

func (n *Notifier) awaitIncidentReceivers(ctx context.Context) bool {
	_, err := n.opts.Config.Wait(ctx, func(c *config.Node) bool { return len(incidentReceivers(c)) > 0 })
	return err == nil
}

// The pause after a failure doubles from the first value to the second.
const firstRetry, lastRetry = 2 * time.Second, time.Minute

func backOff(previous time.Duration) time.Duration {
	return min(max(2*previous, firstRetry), lastRetry)
}
