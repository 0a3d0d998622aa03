package host

import (
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// Set replaces the hooks, between Start and Close. No hook runs for what has happened before. A
// changed one keeps the events that wait or have failed, and a removed one finishes those that
// wait.
func (h *Hooks) Set(hooks []*config.Hook) {
	h.telling.Lock()
	defer h.telling.Unlock()
	before := h.all.Get()
	var all []*hook
	for _, c := range hooks {
		var one *hook
		if i := slices.IndexFunc(before, func(o *hook) bool { return o.name == c.Name }); i >= 0 {
			one = before[i]
			one.reconfigure(c)
		} else {
			one = newHook(c)
			h.rest.Go(func() { h.serve(h.life, one) })
		}
		h.unready(one)
		all = append(all, one)
	}
	h.all.Set(all)
	for _, one := range before {
		if !slices.Contains(all, one) {
			one.close()
		}
	}
}

// reconfigure gives the hook new settings. The operator may have mended the program, so failed
// events begin again with the shortest pause, and a failure that is not repeated is forgotten.
func (o *hook) reconfigure(c *config.Hook) {
	defer o.wake()
	o.mu.Lock()
	defer o.mu.Unlock()
	repeats := o.repeats
	if c.NoRetry && !o.conf.NoRetry {
		repeats = nil
	}
	o.conf, o.repeats = c, nil
	o.prune()
	for _, p := range repeats {
		p.pause = 0
		o.repeatLater(p)
	}
	if o.failed != nil && o.failed.Event != "" && len(o.retried()) == 0 {
		o.failed = nil
	}
}

// Configured returns the hooks in force.
func (h *Hooks) Configured() (all []*config.Hook) {
	for _, one := range h.all.Get() {
		all = append(all, one.config())
	}
	return all
}
