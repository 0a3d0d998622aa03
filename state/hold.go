package state

import (
	"sync"

	"github.com/skeinlb/skein/internal/watch"
)

// publisher passes a machine's views to their readers.
type publisher struct {
	current watch.Value[*View] // It stands still during a hold.
	all     watch.Value[*View]

	mu sync.Mutex
	// mu guards the following, and keeps the values of current in order.
	held bool
}

func (p *publisher) set(v *View) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all.Set(v)
	if !p.held {
		p.current.Set(v)
	}
}

// Hold keeps new views out of Views until release is called, because the commands that follow are
// history. The caller gets every view in all, before and after the release.
func (m *Machine) Hold() (all *watch.Value[*View], release func()) {
	p := &m.views
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = true
	return &p.all, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.held = false
		p.current.Set(p.all.Get())
	}
}
