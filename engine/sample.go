package engine

import (
	"bytes"
	"sync"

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
	e.sampledText = c.Text
	if !keeps {
		e.samples = nil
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

// Sample returns a copy of the sample of each loop.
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
	return all
}
