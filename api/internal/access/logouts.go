package access

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

const (
	// maxLogouts bounds the logouts of one user that a node keeps. The cluster keeps 100, and then
	// replaces the user's key, so only a node without quorum reaches this.
	maxLogouts = 1000

	logoutTimeout = 3 * time.Second // for the cluster to store a logout
	logoutRetry   = time.Second
)

// logout is a session that was ended at this node.
type logout struct {
	User  string    `json:"user"`
	ID    string    `json:"id"`
	Until time.Time `json:"until"` // The session expires then.
	// KeySum identifies the key that has signed the session. Another key ends the session anyway.
	KeySum string `json:"key_sum"`
}

func keySum(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:8])
}

// logouts ends sessions without a quorum. A logout stays until its session expires, even after the
// cluster has stored it: when a pair reunites, the history that has it may lose.
type logouts struct {
	file string // If it is empty, the logouts end with the process.
	log  *slog.Logger

	loaded sync.Once
	all    watch.Value[[]logout]
	saving sync.Mutex // It orders the writes of the file. No reader waits for it.
}

// list returns the logouts, and a channel that is closed when they change.
func (l *logouts) list() ([]logout, <-chan struct{}) {
	l.loaded.Do(func() {
		var saved []logout
		data, err := os.ReadFile(l.file)
		if err == nil {
			err = json.Unmarshal(data, &saved)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.log.Warn("cannot read the logouts; only those that the cluster has stored apply", "file", l.file, "err", err)
		}
		l.all.Set(saved)
	})
	return l.all.Watch()
}

func (l *logouts) has(id string) bool {
	all, _ := l.list()
	return slices.ContainsFunc(all, func(o logout) bool { return o.ID == id })
}

// add ends a session on this node, and reports whether there was room for it.
func (l *logouts) add(out logout, now time.Time) (added bool) {
	l.list()
	l.all.Update(func(all []logout) []logout {
		all = slices.DeleteFunc(slices.Clone(all), func(o logout) bool {
			return !o.Until.After(now) || o.User == out.User && o.KeySum != out.KeySum
		})
		others := slices.DeleteFunc(slices.Clone(all), func(o logout) bool { return o.User == out.User })
		added = len(all)-len(others) < maxLogouts
		if !added {
			return all
		}
		return append(all, out)
	})
	l.save()
	return added
}

func (l *logouts) save() {
	if l.file == "" {
		return
	}
	l.saving.Lock()
	defer l.saving.Unlock()
	data, err := json.Marshal(l.all.Get())
	if err == nil {
		err = durable.WriteFile(l.file, data, 0o600)
	}
	if err != nil {
		l.log.Warn("cannot save a logout; a restart undoes it unless the cluster has stored it", "err", err)
	}
}

// ReplicateLogouts proposes the logouts that the replicated state lacks, until ctx ends.
func (s *Handlers) ReplicateLogouts(ctx context.Context) {
	for {
		all, added := s.logouts.list()
		if len(all) == 0 {
			if !watch.Next(ctx, nil, added) {
				return
			}
			continue
		}
		v, changed := s.opts.Views.Watch()
		var retry <-chan time.Time
		if i := slices.IndexFunc(all, func(o logout) bool { return s.validElsewhere(v, o) }); i >= 0 {
			stored := s.peers.AsOf().Quorum && s.storeLogout(ctx, all[i]) == nil
			if !stored { // A refused proposal may change the view too, which must not cause the next one.
				changed = nil
			}
			retry = time.After(logoutRetry)
		}
		if !watch.Next(ctx, retry, added, changed) {
			return
		}
	}
}

// validElsewhere reports whether a node with the view v would accept the session of a logout.
func (s *Handlers) validElsewhere(v *state.View, out logout) bool {
	u, exists := v.User(out.User)
	if !exists || !out.Until.After(time.Now()) || hasEnded(u, out.ID) {
		return false
	}
	key, err := s.opts.Open(state.SessionKeyPurpose(u.Name), u.Key)
	return err == nil && keySum(key) == out.KeySum
}

func hasEnded(u state.User, id string) bool {
	return slices.ContainsFunc(u.Ended, func(e state.EndedSession) bool { return e.ID == id })
}

// storeLogout ends a session on all nodes. It starts no takeover, and EndSession is no entry of the
// history, so a logout is not among the changes that decide which side of a pair wins.
func (s *Handlers) storeLogout(ctx context.Context, out logout) error {
	key, err := s.NewSessionKey(out.User)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, logoutTimeout)
	defer cancel()
	_, err = s.proposer.Propose(ctx, state.EndSession{User: out.User, ID: out.ID, Until: out.Until, Key: key, At: time.Now()})
	return err
}
