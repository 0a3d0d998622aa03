// Package accesslog writes a line for each request and session that has ended: as JSON or as HAProxy does, to a file, to standard
// output or to syslog.
//
// It knows no connection and no plan: a loop fills in an Entry, and its Ring formats it at once. The one rule: whoever serves never
// waits for whoever reads the log. A ring is bounded, its loop is its only writer, and when it is full lines are dropped and counted.
//
// It is not meant for other programs.
package accesslog

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// Options of a Log.
type Options struct {
	Node  string       // its name, for the lines
	Loops int          // how many rings there are
	Log   *slog.Logger // for what happens to the log itself
}

// Log is the access log of one node. Make it with New, give it a goroutine with Run. Any goroutine may call its methods.
type Log struct {
	// Immutable.
	node  string
	pid   int
	made  time.Time
	log   *slog.Logger
	rings []*Ring
	wake  chan struct{} // room for one: a block is full or due, or something else has changed

	settings atomic.Pointer[Settings]             // nil: nothing is logged
	sites    atomic.Pointer[map[string]*Settings] // by the names of the sites with a log of their own
	used     watch.Value[bool]                    // A log was configured at some time.
	reopen   atomic.Bool
	written  atomic.Uint64
	lost     atomic.Uint64
	problem  atomic.Pointer[string] // why nothing can be written now; nil: it can
	since    atomic.Int64           // when the open or write that is under way began, as time since made; 0: there is none

	// Owned by the goroutine in Run.
	out     output
	siteOut siteOutputs
}

// Settings are what a configuration says of the log. Immutable; an exchange keeps those under which it began.
type Settings struct {
	Format  config.LogFormat
	To      string
	Headers []string // of requests, in lower case
	labels  []string // Headers, as the keys of a JSON object
	Fields  []config.LogField
	ofSite  bool // It is not the main log, so each line carries its destination.

	Texts    []*config.Text // The format has these, whose results belong into Entry.Texts.
	template template

	ResponseHeaders []string // in lower case
	responseLabels  []string
	sender          sender
}

// New returns a log that logs nothing yet.
func New(o Options) *Log {
	l := &Log{node: o.Node, pid: os.Getpid(), made: time.Now(), log: o.Log, wake: make(chan struct{}, 1)}
	if l.log == nil {
		l.log = slog.New(slog.DiscardHandler)
	}
	l.out.log, l.siteOut.log = l, l
	l.sites.Store(new(map[string]*Settings))
	for range o.Loops {
		l.rings = append(l.rings, &Ring{log: l})
	}
	return l
}

// Configure has the log do from now on what c says; nil ends it. What is in the rings already goes where c says, in the format of
// before.
func (l *Log) Configure(c *config.Log) {
	if c == nil {
		l.settings.Store(nil)
	} else {
		l.settings.Store(newSettings(c))
		l.used.Set(true)
	}
	l.rouse()
}

// NewSettings returns those of a log. main reports that it is the one which Configure gets.
func NewSettings(c *config.Log, main bool) *Settings {
	s := newSettings(c)
	s.ofSite = !main
	return s
}

func newSettings(c *config.Log) *Settings {
	s := &Settings{
		Format: c.Format, To: c.To, Fields: c.Fields, sender: senderOf(c),
		Headers: c.Headers, labels: jsonKeys(c.Headers),
		ResponseHeaders: c.ResponseHeaders, responseLabels: jsonKeys(c.ResponseHeaders),
	}
	switch c.Format {
	case config.LogCombined:
		s.useCombined()
	case config.LogOwn:
		s.useLine(c.Line)
	}
	return s
}

func jsonKeys(names []string) (keys []string) {
	for _, name := range names {
		keys = append(keys, string(append(appendJSON(nil, []byte(name)), ':')))
	}
	return keys
}

// Ring returns the ring of a loop.
func (l *Log) Ring(loop int) *Ring { return l.rings[loop] }

// Reopen has a file be opened again before the next line is written: its name may belong to another file by now.
func (l *Log) Reopen() {
	l.reopen.Store(true)
	l.rouse()
}

func (l *Log) rouse() {
	select {
	case l.wake <- struct{}{}:
	default: // it has been told already
	}
}

// Stats is what became of the lines.
type Stats struct {
	Written uint64
	Dropped uint64 // there was no room in the ring, because writing is slow or impossible, or writing failed
	Problem string // why nothing can be written now; "" when all is well
}

// Stats returns what has been counted.
func (l *Log) Stats() Stats {
	st := Stats{Written: l.written.Load(), Dropped: l.lost.Load()}
	for _, r := range l.rings {
		st.Dropped += r.dropped.Load()
	}
	since, s := time.Duration(l.since.Load()), l.settings.Load()
	if p := l.problem.Load(); p != nil {
		st.Problem = *p
	} else if since != 0 && time.Since(l.made)-since > hungAfter {
		name := "one of the access logs"
		if s != nil && len(*l.sites.Load()) == 0 {
			name = s.To
		}
		st.Problem = name + " takes no lines: its reader has stopped, or its disk hangs"
	}
	return st
}

// Times of the writer.
const (
	retryAfter = time.Second     // between attempts to open what cannot be opened
	watchEvery = time.Second     // for drops, to say so
	hungAfter  = 2 * time.Second // an open or a write that takes longer is a problem: it never fails by itself
	lastWords  = 2 * time.Second // for what is left when the node ends
)

// Run writes until ctx ends, and then what is left if that can be done soon.
func (l *Log) Run(ctx context.Context) {
	done := make(chan struct{})
	stop := make(chan struct{})
	go func() {
		defer close(done)
		l.write(stop)
	}()
	var seen uint64
	dropping := false
	_, _ = l.used.Wait(ctx, func(used bool) bool { return used }) // The loop sees the end of ctx.
	var poll watch.Timer
	for {
		select {
		case <-ctx.Done():
			close(stop)
			select {
			case <-done:
			case <-time.After(lastWords): // whoever should read does not: the last lines are lost with it
			}
			return
		case <-poll.Again(watchEvery):
		}
		now := l.Stats()
		switch {
		case now.Dropped > seen && !dropping:
			l.log.Warn("access log drops lines", "dropped", now.Dropped-seen, "why", cmp.Or(now.Problem, "writing is too slow"))
		case now.Dropped == seen && dropping:
			l.log.Info("access log drops no more lines", "dropped_in_all", now.Dropped)
		}
		dropping, seen = now.Dropped > seen, now.Dropped
	}
}

// write empties the rings, until stop is closed and they are empty or cannot be emptied.
func (l *Log) write(stop <-chan struct{}) {
	defer l.out.close()
	defer l.siteOut.close()
	var retry <-chan time.Time
	for ended := false; !ended; {
		select {
		case <-l.wake:
		case <-retry:
		case <-stop:
			ended = true
		}
		retry = nil
		if !l.drain() {
			retry = time.After(retryAfter)
		}
	}
}

// drain writes what is in the rings. It returns false when that cannot be done now.
func (l *Log) drain() bool {
	s := l.settings.Load()
	l.begin()
	defer l.since.Store(0)
	if l.reopen.Swap(false) {
		l.out.close()
		l.siteOut.close()
	}
	l.siteOut.open()
	var err error
	if s == nil {
		l.out.close()
	} else {
		err = l.out.open(s.To)
	}
	// Lines wait in the rings for a destination that fails, unless they would hold back a site's.
	waits := func() bool { return err != nil && len(l.siteOut.outputs) == 0 }
	for again := true; again; {
		again = false
		for _, r := range l.rings {
			b := r.next()
			if b == nil || waits() {
				continue
			}
			again = true
			l.begin()
			l.siteOut.take(b)
			if s != nil && b.lines > 0 {
				n := 0
				if err == nil {
					n, err = l.out.write(b.text, s.sender)
				}
				l.written.Add(uint64(n))
				l.lost.Add(uint64(b.lines - n))
			}
			r.free()
		}
	}
	if err != nil {
		l.out.close()
	}
	if err := cmp.Or(err, l.siteOut.problem()); err != nil {
		l.trouble(err)
		return false
	}
	if l.problem.Swap(nil) != nil && s != nil {
		l.log.Info("access log is written again", "to", s.To)
	}
	return true
}

// begin notes the start of something that may hang.
func (l *Log) begin() { l.since.Store(max(1, int64(time.Since(l.made)))) }

// trouble says once that nothing can be written.
func (l *Log) trouble(err error) {
	why := err.Error()
	if old := l.problem.Swap(&why); old == nil || *old != why {
		l.log.Error("access log cannot be written", "why", why)
	}
}
