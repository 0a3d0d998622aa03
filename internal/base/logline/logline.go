// Package logline writes the log of a process that must not wait for it: a full pipe, a journal that hangs and a terminal that was stopped hold up
// a write for as long as they like.
//
// It knows lines only. The one rule: Write never blocks. What does not fit the queue is dropped, counted, and told of in the log itself when
// somebody reads again. Every line passes through package redact, so no token or key reaches a log.
package logline

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/base/redact"
)

// Room is how many bytes of lines wait at most.
const Room = 1 << 20

// Kept is how many bytes of the newest lines are kept, for who wants to see them later.
const Kept = 256 << 10

// State is how the log fares.
type State struct {
	Dropped uint64        // lines
	Stuck   time.Duration // for how long the write that is under way has taken; 0: there is none
	Problem string        // why the last write failed; "": it did not
}

// Writer is a queue before another writer. Any goroutine may call its methods. Make it with New.
type Writer struct {
	to   io.Writer
	wake chan struct{} // room for one: there are lines

	mu sync.Mutex
	// mu guards the following.
	idle    *sync.Cond // of mu: everything is written
	lines   []byte     // whole ones, that wait
	count   uint64     // of lines
	unsaid  uint64     // dropped lines of which the log does not tell yet
	dropped uint64
	began   time.Time // when the write that is under way began; zero: there is none
	problem error
	closed  bool
	recent  []byte // what was given to the other writer of late; up to twice Kept
}

// New returns a Writer whose lines go to another one, which nobody else writes to.
func New(to io.Writer) *Writer {
	w := &Writer{to: to, wake: make(chan struct{}, 1)}
	w.idle = sync.NewCond(&w.mu)
	go w.run() // ends with Close, or with the process: nothing can end a write that blocks
	return w
}

// Write queues lines, each with its end. It reports success in any case: nobody who logs can do anything about a log.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := lines(p)
	if w.closed || len(w.lines)+len(p) > Room {
		w.dropped += n
		w.unsaid += n
		return len(p), nil
	}
	w.lines = append(w.lines, p...)
	w.count += n
	select {
	case w.wake <- struct{}{}:
	default:
	}
	return len(p), nil
}

func lines(p []byte) (n uint64) {
	for _, c := range p {
		if c == '\n' {
			n++
		}
	}
	return max(n, 1)
}

func (w *Writer) run() {
	var spare []byte
	for range w.wake {
		w.mu.Lock()
		if len(w.lines) == 0 { // The last batch had the lines of this wake-up.
			w.mu.Unlock()
			continue
		}
		batch, n := w.lines, w.count
		if w.unsaid > 0 {
			batch = fmt.Appendf(batch, "time=%s level=WARN msg=\"lines of this log were dropped, because no program read it\" lines=%d\n",
				time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), w.unsaid)
			w.unsaid = 0
		}
		w.lines, w.count, w.began = spare[:0], 0, time.Now()
		w.mu.Unlock()

		batch = append(batch[:0], redact.Text(string(batch))...)
		_, err := w.to.Write(batch)

		w.mu.Lock()
		w.keep(batch)
		if w.began, w.problem = (time.Time{}), err; err != nil {
			w.dropped += n // some may have been written; nobody can tell
		}
		if len(w.lines) == 0 {
			w.idle.Broadcast()
		}
		w.mu.Unlock()
		if spare = batch; cap(spare) > 64<<10 {
			spare = nil // one burst must not keep its memory for ever
		}
	}
}

// keep notes lines for Recent. w.mu is held.
func (w *Writer) keep(batch []byte) {
	if w.recent = append(w.recent, batch[max(0, len(batch)-Kept):]...); len(w.recent) > 2*Kept {
		w.recent = w.recent[:copy(w.recent, w.recent[len(w.recent)-Kept:])]
	}
}

// Recent returns the newest lines, whole ones, up to Kept.
func (w *Writer) Recent() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.recent) <= Kept {
		return bytes.Clone(w.recent)
	}
	last := w.recent[len(w.recent)-Kept:]
	return bytes.Clone(last[bytes.IndexByte(last, '\n')+1:])
}

// State returns how the log fares.
func (w *Writer) State() State {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := State{Dropped: w.dropped}
	if !w.began.IsZero() {
		s.Stuck = time.Since(w.began)
	}
	if w.problem != nil {
		s.Problem = w.problem.Error()
	}
	return s
}

// Flush returns when all lines are written, or after most: whoever does not read then never will.
func (w *Writer) Flush(most time.Duration) {
	late := false
	timer := time.AfterFunc(most, func() {
		w.mu.Lock()
		late = true
		w.idle.Broadcast()
		w.mu.Unlock()
	})
	defer timer.Stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	for !late && (len(w.lines) > 0 || !w.began.IsZero()) {
		w.idle.Wait()
	}
}

// Close flushes and ends w. Lines that come later are dropped.
func (w *Writer) Close(most time.Duration) {
	w.Flush(most)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.closed {
		w.closed = true
		close(w.wake)
	}
}
