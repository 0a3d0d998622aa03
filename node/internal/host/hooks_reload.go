package host

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// Commands has a digest of each command of each hook, by the hook's name. An upgrade passes it on,
// because the next process reads node.hcl again.
type Commands map[string][]string

func commandsOf(hooks []*config.Hook) Commands {
	all := Commands{}
	for _, c := range hooks {
		for _, p := range c.Programs() {
			sum := sha256.Sum256(fmt.Appendf(nil, "%q", p.Command))
			all[c.Name] = append(all[c.Name], fmt.Sprintf("%x", sum[:4]))
		}
	}
	return all
}

// isAdded reports whether c, one of the hooks next, follows the state and has not run for it. A
// hook that shares a command with a removed one is that one under a new name, or joins several. It
// has run already, and may restart a daemon if it ran again.
func isAdded(c *config.Hook, before, next Commands) bool {
	if !c.FollowsState() || before[c.Name] != nil {
		return false
	}
	isOwn := func(digest string) bool { return slices.Contains(next[c.Name], digest) }
	for name, digests := range before {
		if next[name] == nil && slices.ContainsFunc(digests, isOwn) {
			return false
		}
	}
	return true
}

// Commands returns those of the hooks in force.
func (h *Hooks) Commands() Commands { return commandsOf(h.Configured()) }

// Set replaces the hooks, between Start and Close. No hook runs for what has happened before, but
// an added one that follows the state runs for the present state. A changed one keeps the events
// that wait or have failed, and a removed one finishes those that wait.
func (h *Hooks) Set(hooks []*config.Hook) {
	h.telling.Lock()
	defer h.telling.Unlock()
	before, had, has := h.all.Get(), h.Commands(), commandsOf(hooks)
	var all []*hook
	for _, c := range hooks {
		var one *hook
		if i := slices.IndexFunc(before, func(o *hook) bool { return o.name == c.Name }); i >= 0 {
			one = before[i]
			one.reconfigure(c)
		} else {
			one = newHook(c)
			one.added = isAdded(c, had, has)
			if h.now != nil {
				one.tell(h.now, nil)
			}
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
