package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed/feedtest"
	"github.com/skeinlb/skein/node/notify/notice"
	"github.com/skeinlb/skein/state"
)

// world runs real Notifiers with real files in virtual time. Network, Raft, status and the receiver
// are models.
type world struct {
	t      *testing.T
	hosts  []*host
	config watch.Value[*config.Node]
	status watch.Value[*document.Status]

	mu sync.Mutex
	// mu guards the following, and the fields of the hosts.
	view     state.View
	leader   int // It leads if it reaches a majority.
	failing  []string
	refuse   func(document.Event) error // nil: the receiver accepts
	delay    time.Duration              // It is added to the time that the receiver takes.
	attempts int
	received []document.Event
}

type host struct {
	name, file   string
	views        watch.Value[*state.View]
	notifier     *Notifier // nil: it is down
	stop         func()
	cut, noRoute bool // from its peers, to the receiver
}

func newWorld(t *testing.T, size int) *world {
	w := &world{t: t}
	w.view.Cluster.Level = 8 // as in 0.6.0
	w.configure(config.Notify{})
	for i := range size {
		h := &host{name: fmt.Sprint("lb", i+1), file: filepath.Join(t.TempDir(), "outbox.json")}
		w.hosts, w.view.Nodes = append(w.hosts, h), append(w.view.Nodes, state.Node{Name: h.name})
	}
	view := w.view
	for _, h := range w.hosts {
		h.views.Set(&view)
		w.start(h)
		t.Cleanup(func() { h.stop() })
	}
	return w
}

func (w *world) configure(block config.Notify) {
	block.Name, block.On = "chat", []string{"incident"}
	w.config.Set(&config.Node{Notify: []*config.Notify{&block}})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// start starts or restarts an agent.
func (w *world) start(h *host) {
	if h.stop != nil {
		h.stop()
	}
	n := New(Options{
		Node: h.name, Log: slog.New(slog.DiscardHandler), Config: &w.config, File: h.file, Views: &h.views, Listener: feedtest.NewListener(),
		Propose: func(_ context.Context, c state.Command) error { return w.propose(h, c.(state.RecordEvents)) },
		Speaks:  func() (bool, <-chan struct{}) { return w.speaks(h), nil },
		Dial:    func(ctx context.Context, peer string) (net.Conn, error) { return w.dial(ctx, h, peer) },
		Way: func(*config.Notify) notice.Way {
			return func(ctx context.Context, m notice.Message) error { return w.receive(ctx, h, m) }
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	w.locked(func() { h.notifier = n })
	running.Go(func() { n.Run(ctx, w) })
	h.stop = func() {
		w.locked(func() { h.notifier = nil })
		cancel()
		running.Wait()
	}
}

// side returns h and the running hosts that it reaches.
func (w *world) side(h *host) []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(o *host) bool { return o != h && (o.notifier == nil || o.cut || h.cut) })
}

func (w *world) quorum(h *host) bool {
	return 2*len(w.side(h)) > len(w.hosts) && slices.Contains(w.side(h), w.hosts[w.leader])
}

func (w *world) speaks(h *host) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.quorum(h) {
		return h == w.hosts[w.leader]
	}
	return h == w.side(h)[0]
}

func (w *world) propose(h *host, c state.RecordEvents) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.quorum(h) || c.Expect != w.view.LastEvent() {
		return errors.New("refused")
	}
	for _, e := range c.Events {
		e.Number = w.view.LastEvent() + 1
		w.view.Events = append(w.view.Events, e)
	}
	return nil
}

func (w *world) dial(ctx context.Context, from *host, peer string) (net.Conn, error) {
	l := feedtest.NewListener() // Nothing accepts here, as at a dead host.
	w.locked(func() {
		for _, h := range w.side(from) {
			if h.name == peer {
				l = h.notifier.opts.Listener.(*feedtest.Listener)
			}
		}
	})
	time.Sleep(time.Millisecond)
	return l.Dial(ctx)
}

func (w *world) receive(ctx context.Context, from *host, m notice.Message) (err error) {
	var body struct{ Event document.Event }
	if err := json.Unmarshal(m.Body, &body); err != nil {
		return err
	}
	took := 300 * time.Millisecond
	w.locked(func() {
		w.attempts++
		took += w.delay
		if from.noRoute {
			took, err = 10*time.Second, context.DeadlineExceeded
		} else if w.refuse != nil {
			err = w.refuse(body.Event)
		}
		if err == nil {
			w.received = append(w.received, body.Event)
		}
	})
	if !watch.Next(ctx, time.After(took)) {
		return ctx.Err()
	}
	return err
}

func (w *world) Observed() (*document.Status, <-chan struct{}) { return w.status.Watch() }

func (w *world) News(string) ([]document.Event, string, <-chan struct{}) { return nil, "", nil }

// run lets time pass, with a status every five seconds.
func (w *world) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(5*time.Second, time.Until(end))) {
		report := &document.NodeReport{}
		w.locked(func() {
			for _, site := range w.failing {
				report.Failing = append(report.Failing, document.FailingSite{Where: site})
			}
			for _, h := range w.hosts {
				if view := w.view; w.quorum(h) && h.views.Get().LastEvent() != view.LastEvent() {
					h.views.Set(&view)
				}
			}
		})
		status := &document.Status{Nodes: []document.NodeStatus{{Name: "lb1", Report: report}}}
		status.Problems = problems.List(status, nil)
		w.status.Set(status)
	}
}

// outage lets a site fail for some time.
func (w *world) outage(site string, d time.Duration) {
	w.locked(func() { w.failing = []string{site} })
	w.run(d)
	w.locked(func() { w.failing = nil })
}

func (w *world) setRefusal(err error) {
	w.locked(func() { w.refuse = func(document.Event) error { return err } })
}

// stories returns what has arrived of each incident, with S for a start and E for an end.
func (w *world) stories() (stories []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var ids []string
	for _, e := range w.received {
		if !slices.Contains(ids, e.Name) {
			ids, stories = append(ids, e.Name), append(stories, "")
		}
		letter := "S"
		if e.Severity == "" {
			letter = "E"
		}
		stories[slices.Index(ids, e.Name)] += letter
	}
	return stories
}

func (w *world) want(stories ...string) {
	w.t.Helper()
	if got := w.stories(); !slices.Equal(got, stories) {
		w.t.Fatalf("the receiver has %q, want %q", got, stories)
	}
}
