package notify

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/notify/notice"
)

// receiver is a notify block with its running senders.
type receiver struct {
	// Immutable.
	name   string
	way    notice.Way
	events *notice.Sender // for all but incidents
	stop   context.CancelFunc

	block   watch.Value[*config.Notify]
	claimed atomic.Bool         // This node is about to send an incident's message, or does.
	failure watch.Value[string] // of the last attempt to do so
	overdue atomic.Int32        // It counts the running attempts that began over a minute ago.
}

func (r *receiver) trouble() string {
	if r.overdue.Load() > 0 {
		return "no response for over a minute; still waiting"
	}
	return cmp.Or(r.failure.Get(), r.events.Trouble())
}

// timed makes slow attempts visible. A mail server may hang for ten minutes before one fails.
func (r *receiver) timed(way notice.Way) notice.Way {
	return func(ctx context.Context, m notice.Message) error {
		timer := time.AfterFunc(time.Minute, func() { r.overdue.Add(1) })
		err := way(ctx, m)
		if !timer.Stop() {
			r.overdue.Add(-1)
		}
		return err
	}
}

func wayOf(node string, c *config.Notify) notice.Way {
	if len(c.Mail) > 0 {
		return notice.Mail(notice.Relay{Address: c.SMTP, SkipVerify: c.SkipVerify}, cmp.Or(c.From, "skein@"+node), c.Mail)
	}
	return notice.Web(c.URL, c.Headers)
}

func wantsIncidents(c *config.Notify) bool {
	return slices.Contains(c.On, string(document.EventIncident))
}

func incidentReceivers(c *config.Node) (names []string) {
	for _, block := range c.Notify {
		if wantsIncidents(block) {
			names = append(names, block.Name)
		}
	}
	return names
}

// followBlocks starts and stops receivers until they are those of wanted. A block whose
// destination stays the same keeps the events that wait for it. Incidents wait by name.
func (n *Notifier) followBlocks(ctx context.Context, running *sync.WaitGroup, wanted []*config.Notify) (all []*receiver) {
	unused := slices.Clone(n.receivers.Get())
	var added []func()
	for _, c := range wanted {
		if i := slices.IndexFunc(unused, func(r *receiver) bool { return sameDestination(r.block.Get(), c) }); i >= 0 {
			if unused[i].block.Get() != c {
				unused[i].block.Set(c)
			}
			all = append(all, unused[i])
			unused = slices.Delete(unused, i, i+1)
			continue
		}
		life, stop := context.WithCancel(ctx)
		r, log := &receiver{name: c.Name, stop: stop}, n.opts.Log.With("notify", c.Name)
		r.way = r.timed(n.opts.Way(c))
		r.events = notice.NewSender(r.way, log)
		r.block.Set(c)
		incidents := &courier{node: n, to: r, log: log}
		added = append(added, func() { r.events.Run(life) }, func() { incidents.run(life) })
		all = append(all, r)
	}
	for _, r := range unused {
		r.stop()
	}
	n.receivers.Set(all) // Peers must see the claims of a receiver before it sends.
	for _, run := range added {
		running.Go(run)
	}
	return all
}

func sameDestination(a, b *config.Notify) bool {
	web := a.URL == b.URL && maps.Equal(a.Headers, b.Headers)
	mail := a.SMTP == b.SMTP && a.SkipVerify == b.SkipVerify && a.From == b.From && slices.Equal(a.Mail, b.Mail)
	return a.Name == b.Name && web && mail
}
