package engine

import (
	"bytes"
	"crypto/sha256"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/sample"
	"github.com/skeinlb/skein/internal/config"
)

// setSample has the loops keep a sample of the traffic, or forget it, as c says. The caller holds
// e.mu.
func (e *Engine) setSample(c *config.Config) {
	keeps := e.opts.Samples && !c.Changes.NoSample
	if !keeps && e.samples == nil || e.samples != nil && bytes.Equal(e.sampledText, c.Text) {
		return // New addresses of servers are applied often, and change no route.
	}
	e.sampledText, e.inheritedSample = c.Text, e.inheritedSample.Outdated()
	if !keeps {
		e.samples, e.inheritedSample = nil, nil
	}
	for i, w := range e.workers {
		if keeps && len(e.samples) == i {
			e.samples = append(e.samples, sample.NewRing(len(e.workers)))
		}
		var ring *sample.Ring
		if keeps {
			ring = e.samples[i]
		}
		if e.running.Load() {
			post(w, func() { w.SetSample(ring) })
		} else {
			w.SetSample(ring)
		}
	}
}

// Sample returns a copy of the sample of each loop, and the one from before an upgrade.
func (e *Engine) Sample() []*sample.Snapshot {
	if !e.running.Load() {
		return nil
	}
	all := make([]*sample.Snapshot, len(e.workers))
	var done sync.WaitGroup
	for i, w := range e.workers {
		all[i] = sample.NewSnapshot(len(e.workers))
		done.Add(1)
		if !post(w, func() { w.CopySample(all[i]); done.Done() }) {
			done.Done()
		}
	}
	done.Wait()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.inheritedSample != nil {
		all = append(all, e.inheritedSample)
	}
	return all
}

// PassedSample is the sample of the previous process. It travels as JSON between versions.
type PassedSample struct {
	Text    [sha256.Size]byte // It is the sum of the configuration that has served the current entries.
	Entries []sample.Entry
}

// PassSample returns the sample for the next process.
func (e *Engine) PassSample() *PassedSample {
	entries := sample.Entries(e.Sample(), time.Now())
	e.mu.Lock()
	defer e.mu.Unlock()
	return &PassedSample{sha256.Sum256(e.sampledText), entries}
}

// InheritSample continues with the sample of the previous process, until that is too old to count.
func (e *Engine) InheritSample(passed *PassedSample) {
	inherited := sample.SnapshotOf(passed.Entries)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.samples == nil {
		return
	}
	if passed.Text != sha256.Sum256(e.sampledText) {
		inherited = inherited.Outdated()
	}
	e.inheritedSample = inherited
	time.AfterFunc(sample.Window, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.inheritedSample = nil
	})
}
