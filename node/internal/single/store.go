package single

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"reflect"
	"time"

	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// storeRetry is the pause after a write has failed.
const storeRetry = 5 * time.Second

// record is the content of a node's file, as JSON. It is immutable.
type record struct {
	Member   string                  `json:"member"` // The file of another membership is ignored.
	Keeps    bool                    `json:"keeps,omitempty"`
	Resigned state.Epoch             `json:"resigned,omitzero"`
	Choices  map[string]state.Choice `json:"choices,omitempty"`
	Roles    map[string]roles        `json:"roles,omitempty"`
}

// store writes the file in the background, so that a disk that hangs delays no fence.
type store struct {
	file string
	disk func() error
	log  *slog.Logger

	wanted  watch.Value[*record]
	written watch.Value[*record] // The disk has this record, a later one, or none.

	// mayKeep reports that the disk may have a record of a keeper, now or after the current write.
	// Switch.Run owns it.
	mayKeep bool
}

func openStore(o Options) *store {
	st, r := &store{file: o.File, disk: o.Disk, log: o.Log}, &record{}
	b, err := os.ReadFile(o.File)
	if err == nil {
		err = json.Unmarshal(b, r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.Log.Warn("cannot read the stored server selection; affected backends wait for the leader", "file", o.File, "why", err)
		r = &record{}
	}
	st.wanted.Set(r)
	st.written.Set(r)
	st.mayKeep = r.Keeps
	return st
}

// want has r written, unless it is nothing new.
func (st *store) want(r *record) {
	if st.file != "" && !reflect.DeepEqual(r, st.wanted.Get()) {
		st.wanted.Set(r)
	}
	st.mayKeep = r.Keeps || st.mayKeep && st.written.Get() != st.wanted.Get()
}

// bars reports whether a restart could not reopen a choice from before that epoch.
func (st *store) bars(backend string, epoch state.Epoch) bool {
	return !st.mayKeep || st.written.Get().Choices[backend].Epoch == epoch
}

func (st *store) run(ctx context.Context) {
	var failed error
	for {
		r, changed := st.wanted.Watch()
		var again <-chan time.Time
		if failed != nil || r != st.written.Get() {
			err := st.write(r)
			if err != nil && failed == nil {
				st.log.Error("the chosen servers cannot be stored", "why", err)
			}
			failed = err
		}
		if failed != nil {
			again = time.After(storeRetry)
		}
		if !watch.Next(ctx, again, changed) {
			return
		}
	}
}

// write stores r. On a full disk it removes the file instead, which also bars the former choices.
func (st *store) write(r *record) error {
	if st.disk != nil {
		if err := st.disk(); err != nil {
			return err
		}
	}
	b, _ := json.Marshal(r) // Its types cannot fail.
	err := durable.WriteFile(st.file, b, 0o600)
	if err == nil || durable.Remove(st.file) == nil {
		st.written.Set(r)
	}
	return err
}

// record returns what the file should have. A node that never had a choice gets no file.
func (s *Switch) record(v *state.View) *record {
	r := &record{Keeps: s.keeper.keeps, Resigned: s.keeper.resigned, Roles: s.primaries.roles.Get()}
	if len(s.gates) > 0 {
		r.Choices = map[string]state.Choice{}
	}
	for name, g := range s.gates {
		choice := g.Choice
		choice.Epoch = g.Known
		r.Choices[name] = choice
	}
	if r.Keeps || r.Choices != nil || r.Roles != nil || r.Resigned != (state.Epoch{}) {
		r.Member = membership(v, s.opts.Node)
	}
	return r
}

// recall takes over what the last process has stored.
func (s *Switch) recall(v *state.View) {
	r := s.store.written.Get()
	if r.Member != membership(v, s.opts.Node) {
		return
	}
	s.keeper = keeper{keeps: r.Keeps, resigned: r.Resigned}
	s.primaries.restore(r.Roles)
	for name, choice := range r.Choices {
		if s.gates[name] == nil {
			s.gates[name] = newGate(name)
		}
		s.gates[name].stored = true
		s.gates[name].learn(choice.Epoch, choice)
	}
}

func membership(v *state.View, node string) string {
	for _, n := range v.Nodes {
		if n.Name == node {
			return fmt.Sprintf("%s/%d", v.Cluster.ID, n.JoinedIndex)
		}
	}
	return v.Cluster.ID
}
