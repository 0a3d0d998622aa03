package monitor

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/record"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	maxJobs = 32 // Further writes are dropped.
	// patience is how long a reader waits for the disk, and stopPatience the same for a stop.
	patience, stopPatience = 3 * time.Second, 500 * time.Millisecond
	// failedFor is how long a failed write is reported.
	failedFor = 3 * record.Period

	// spareBytes are left free for the Raft log. It is twice what raises disk_nearly_full.
	spareBytes = 128 << 20

	tidyEvery, tidyIncidentsEvery = time.Minute, 10 * time.Minute
)

var errHangs = errors.New("its disk does not respond")

// disk does all work on the record in one goroutine, which may hang.
type disk struct {
	// Immutable.
	opts          Options
	began         time.Time
	keepAddresses time.Duration
	jobs          chan func(*record.Store) // It is nil without a record.

	absence   watch.Value[outcome.Gap]   // The gap before this agent's start.
	unwritten watch.Value[[]outcome.Gap] // The store has yet to get these.
	failure   watch.Value[failure]
	busy      atomic.Pointer[time.Time] // Since when the present job runs.

	tidied, incidentsTidied time.Time // Monitor.mu guards them.
}

type failure struct {
	err error
	at  time.Time
}

func newDisk(o Options) *disk {
	d := &disk{opts: o, began: time.Now()}
	if o.Addresses {
		d.keepAddresses = record.KeepAddresses - tidyIncidentsEvery
	}
	if o.Dir != "" && !o.Off {
		d.jobs = make(chan func(*record.Store), maxJobs)
	}
	return d
}

// start begins the work. stop waits a moment for the remaining jobs.
func (d *disk) start() (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		if d.opts.Dir != "" {
			d.work(stopping)
		}
	}()
	return func() {
		close(stopping)
		watch.Next(context.Background(), time.After(stopPatience), stopped)
	}
}

func (d *disk) work(stopping <-chan struct{}) {
	store := record.New(d.opts.Dir)
	if d.opts.Off {
		d.note(os.RemoveAll(d.opts.Dir))
		return
	}
	absence, err := store.Begin(d.began)
	d.absence.Set(absence)
	d.note(err)
	if !d.opts.Addresses {
		d.note(errors.Join(store.ForgetClients(), store.TidyIncidents(time.Now(), 0)))
	}
	for {
		select {
		case job := <-d.jobs:
			d.busy.Store(new(time.Now()))
			d.unwritten.Update(func(gaps []outcome.Gap) []outcome.Gap {
				for _, g := range gaps {
					store.AddGap(g)
				}
				return nil
			})
			job(store)
			d.busy.Store(nil)
		case <-stopping:
			if len(d.jobs) == 0 {
				return
			}
		}
	}
}

func (d *disk) note(err error) {
	if err != nil {
		d.failure.Set(failure{err, time.Now()})
	}
}

func (d *disk) hangsFor(limit time.Duration) bool {
	since := d.busy.Load()
	return since != nil && time.Since(*since) > limit
}

func (d *disk) problem() error {
	if d.hangsFor(failedFor) {
		return errHangs
	}
	if f := d.failure.Get(); time.Since(f.at) < failedFor {
		return f.err
	}
	return nil
}

// offer queues a job, unless the disk hangs. It never waits.
func (d *disk) offer(job func(*record.Store) error) (queued bool) {
	if d.jobs == nil || d.hangsFor(failedFor) {
		return false
	}
	select {
	case d.jobs <- func(s *record.Store) { d.note(job(s)) }:
		return true
	default:
		d.note(errHangs)
		return false
	}
}

// withSpace runs a job that needs space, unless there is little.
func (d *disk) withSpace(job func() error) error {
	var fs unix.Statfs_t
	if unix.Statfs(filepath.Dir(d.opts.Dir), &fs) == nil && fs.Blocks > 0 && fs.Bavail*uint64(fs.Bsize) < spareBytes {
		return errors.New("less than 128 MiB are free, which are reserved for the Raft log")
	}
	return job()
}

// saveEntry stores e, or else notes a gap.
func (d *disk) saveEntry(e *record.Entry) {
	queued := d.offer(func(s *record.Store) error {
		err := d.withSpace(func() error { return s.Add(e) })
		if err != nil {
			s.AddGap(e.Gap())
		}
		return err
	})
	if !queued && d.jobs != nil {
		d.unwritten.Update(func(gaps []outcome.Gap) []outcome.Gap { return outcome.AddGap(gaps, e.Gap()) })
	}
}

// saveIncidents makes one job of all, because one fault can open more than the queue holds.
func (d *disk) saveIncidents(all []outcome.Incident) {
	if len(all) == 0 {
		return
	}
	d.offer(func(s *record.Store) (err error) {
		for _, in := range all {
			err = cmp.Or(err, d.withSpace(func() error { return s.SaveIncident(in) }))
		}
		return err
	})
}

// endPeriod does the regular work. Without traffic, signs of life are rarer, to spare the disk.
func (d *disk) endPeriod(now time.Time, traffic bool) {
	tidy := now.Sub(d.tidied) >= tidyEvery
	if tidy || traffic {
		d.offer(func(s *record.Store) error { return s.Alive(now, now.Sub(d.began)) })
	}
	if tidy {
		d.tidied = now
		d.offer(func(s *record.Store) error { return s.Tidy(now) })
	}
	if now.Sub(d.incidentsTidied) >= tidyIncidentsEvery {
		d.incidentsTidied = now
		d.offer(func(s *record.Store) error { return s.TidyIncidents(now, d.keepAddresses) })
	}
}

// read returns the result of a job that runs after all earlier writes.
func read[T any](ctx context.Context, d *disk, job func(*record.Store) (T, error)) (none T, _ error) {
	switch {
	case d.jobs == nil:
		return none, errors.New("traffic history is disabled")
	case d.hangsFor(patience):
		return none, errHangs
	case len(d.jobs) > maxJobs/2: // The rest is for writes.
		return none, errors.New("too many concurrent queries")
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var result T
	done := make(chan error, 1)
	d.offer(func(s *record.Store) error {
		err := ctx.Err()
		if err == nil {
			result, err = job(s)
		}
		done <- err
		return nil
	})
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, errHangs
	}
}
