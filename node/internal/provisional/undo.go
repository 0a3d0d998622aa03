package provisional

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// waiting is the time of a revision that is not confirmed. The log's own time stands still without
// a leader.
type waiting struct {
	index uint64 // of the revision
	due   time.Time
}

// note starts the time when a revision is seen first.
func (w *waiting) note(v *state.View) {
	if u := v.Unconfirmed; u != nil && v.Revision.Index != w.index {
		*w = waiting{v.Revision.Index, time.Now().Add(u.Within)}
	}
}

// resume is note for a revision that the node had before its start. Only the wall clock has counted.
func (w *waiting) resume(v *state.View) {
	w.note(v)
	if at := v.Revision.At; v.Unconfirmed != nil && !at.IsZero() {
		w.due = w.due.Add(-max(time.Since(at), 0))
	}
}

// undo is the return to the last confirmed revision.
type undo struct {
	index   uint64 // of the revision that it undoes
	command state.SetConfig
	config  *config.Config
}

// applies reports whether the revision of u, which may be nil, still waits in v.
func (u *undo) applies(v *state.View) bool {
	return u != nil && v.Unconfirmed != nil && v.Revision.Index == u.index
}

// over returns v after the undo. The revision keeps its number, because only the log gives new ones.
func (u *undo) over(v *state.View) *state.View {
	if !u.applies(v) {
		return v
	}
	next, err := v.Preview(v.Complete(u.command, u.config, parseStored))
	if err != nil {
		return v
	}
	next.Index, next.Revision.Number, next.ConfigError = v.Index, v.Revision.Number, nil
	next.Read(u.config)

	// A VIP that comes back needs a placement. This one is the same on all nodes, and below any other.
	first := slices.IndexFunc(v.Nodes, func(n state.Node) bool { return n.Role == state.Balancer })
	placements := map[string]state.Placement{}
	for _, name := range next.Scope.VIPs {
		placements[name] = state.Placement{VIP: name, Node: v.Nodes[max(first, 0)].Name, Epoch: state.Epoch{Index: 1}}
	}
	maps.Copy(placements, next.Placements)
	next.Placements = placements
	return next
}

// Conditional returns an undo as it is to be proposed after v. The log refuses it if v lacks a
// change, such as a confirmation that the majority has.
func Conditional(v *state.View, cmd state.SetConfig, parse state.Parser) state.Command {
	cmd = v.Complete(cmd, parse(cmd.Text), parse)
	if !v.KeepsReplaced() {
		return cmd
	}
	return state.Annotated{Command: cmd, After: new(v.LastChange())}
}

func parseStored(text []byte) *config.Config {
	conf, _ := config.Parse("cluster.hcl", text)
	return conf
}

// Undone returns v after a provisional undo, if there is one, and a channel that is closed when
// there is a new one.
func (o *Overlay) Undone(v *state.View) (*state.View, <-chan struct{}) {
	u, changed := o.undone.Watch()
	return u.over(v), changed
}

// undoIfDue undoes a revision whose time has passed, or that is watched and causes errors.
func (o *Overlay) undoIfDue(ctx context.Context, v *state.View) {
	if v.Unconfirmed == nil || o.undone.Get().applies(v) {
		return
	}
	why := "was not confirmed in time"
	switch passed := !time.Now().Before(o.waiting.due); {
	case v.Unconfirmed.Watched == passed: // A watch ends with its time, and a wait begins to count.
		return
	case v.Unconfirmed.Watched:
		harm := o.opts.Harm(ctx, v)
		if harm == "" {
			return
		}
		why = "has caused errors: " + harm
	}
	cmd, err := o.opts.TakeBack(v, why)
	if err == nil {
		_, err = v.Preview(cmd)
	}
	if err != nil {
		o.opts.Log.Error("cannot roll back the configuration without a leader", "err", err)
		o.waiting.due = time.Now().Add(time.Minute)
		return
	}
	former := parseStored(cmd.Text) // TakeBack has read it too.
	o.opts.Log.Warn("the configuration "+why+"; this node rolled back to the previous one", "revision", v.Revision.Number)
	o.publish(func() { o.undone.Set(&undo{v.Revision.Index, cmd, former}) })
}
