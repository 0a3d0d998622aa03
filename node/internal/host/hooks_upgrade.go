package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// In an upgrade, the former process may serve connections for hours, and no longer follows the
// state. So it passes on every event that has not begun, and only finishes its running programs.
// It holds their locks meanwhile, and writes a failure into the file of the lock.

// HandOver returns the failures, and by hook the events that wait. No further program starts.
func (h *Hooks) HandOver() (failed []Failure, pending map[string][]Pending) {
	pending = map[string][]Pending{}
	for _, one := range h.all.Get() {
		one.mu.Lock()
		// If only the running program is left, its result decides whether the hook has failed.
		if one.failed != nil && (one.running == nil || len(one.repeats) > 0) {
			failed = append(failed, *one.failed)
		}
		if all := slices.Concat(one.repeats, one.waiting); len(all) > 0 {
			pending[one.name] = all
		}
		one.repeats, one.waiting, one.handedOver, one.closed = nil, nil, true, true
		one.mu.Unlock()
		one.wake()
	}
	return failed, pending
}

// Resume takes over what HandOver has returned in the former process. It is called before Start.
// had is that process's Commands, or nil if its version does not pass them on.
func (h *Hooks) Resume(failed []Failure, pending map[string][]Pending, had Commands) {
	has := h.Commands()
	for _, one := range h.all.Get() {
		one.inherits, one.added = true, had != nil && isAdded(one.conf, had, has)
		for _, p := range pending[one.name] {
			p.pause = 0
			if p.Waiting {
				one.waiting = append(one.waiting, p)
			} else {
				one.repeatLater(p)
			}
		}
		one.prune()
		for _, f := range failed {
			if f.Hook == one.name && f.Event != "" {
				one.failed = &f
			}
		}
	}
}

// unfinished is a run that has failed.
type unfinished struct {
	Pending Pending
	Failure Failure
	Started bool
}

// inherit takes over the failure that a former process has left, if any. It reports false if this
// process has handed over too, and so leaves the failure to the next one.
func (o *hook) inherit(u *unfinished) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.handedOver {
		return false
	}
	if o.inherits && u != nil {
		o.repeats = slices.DeleteFunc(o.repeats, func(p Pending) bool { return p.Name == u.Pending.Name })
		o.fail(u)
	}
	o.inherits = false
	return true
}

// lockPoll is how often a hook looks whether the agent before this one is done with it.
const lockPoll = 100 * time.Millisecond

// hookLock keeps other processes from running a hook. The kernel releases it when a process ends.
type hookLock struct {
	file *os.File // nil if this process does not hold the lock
	log  *slog.Logger
}

// lock returns when no other process runs the hook of that name, or ctx has ended.
func (h *Hooks) lock(ctx context.Context, name string) hookLock {
	f, err := os.OpenFile(filepath.Join(h.dir, fmt.Sprintf("hook-%s.lock", name)), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		h.log.Warn("a hook may overlap with one started by the previous agent", "hook", name, "err", err)
		return hookLock{}
	}
	for errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
		select {
		case <-time.After(lockPoll):
		case <-ctx.Done():
			f.Close()
			return hookLock{}
		}
	}
	return hookLock{file: f, log: h.log.With("hook", name)}
}

func (l hookLock) release() {
	if l.file != nil {
		l.file.Close()
	}
}

// unfinished returns what leave has written, or nil.
func (l hookLock) unfinished() *unfinished {
	var u unfinished
	if l.file == nil || json.NewDecoder(l.file).Decode(&u) != nil {
		return nil
	}
	return &u
}

// clear removes what leave has written. It writes nothing to an empty file, so that an ordinary
// run does not wait for the disk's journal.
func (l hookLock) clear() {
	if l.file == nil {
		return
	}
	if size, err := l.file.Seek(0, io.SeekEnd); err == nil && size > 0 {
		_ = l.file.Truncate(0) // At worst, the next upgrade repeats an event that is still true.
	}
}

// leave writes a failure for the next process.
func (l hookLock) leave(u *unfinished) {
	if l.file == nil {
		return
	}
	text, _ := json.Marshal(u) // Its types cannot fail.
	if _, err := l.file.WriteAt(text, 0); err != nil {
		l.log.Warn("the new agent cannot repeat the failed hook", "err", err)
	}
}
