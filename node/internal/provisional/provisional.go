// Package provisional does on one node what cannot wait for a leader: it ends timed bans, undoes an
// unconfirmed revision, rotates the keys of session tickets, and serves renewed certificates and
// changed secrets.
//
// It publishes the log's views with these changes laid over them, for the data plane. The one rule:
// the log decides. A change is proposed when there is a leader again, and dropped if the majority
// has decided otherwise meanwhile.
package provisional

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/acme"
	"github.com/skeinlb/skein/state"
)

const (
	// leaderPatience is how long a node waits for an election before it acts alone.
	leaderPatience = 3 * time.Second
	// lookEvery is the pause between two looks at the time, and between attempts to propose.
	lookEvery   = time.Second
	proposeWait = 5 * time.Second

	// SubmitTime is enough for three attempts to give a new leader what the log lacks.
	SubmitTime = 3 * lookEvery
)

// Options are the inputs of an Overlay.
type Options struct {
	Log        *slog.Logger
	File       string // It keeps renewed certificates through a restart.
	Views      *watch.Value[*state.View]
	Leadership *watch.Value[cluster.Leadership]
	Propose    func(context.Context, state.Command) error
	Seal       acme.Sealer // It opens the root of the local authority.

	// TakeBack returns the command that undoes the revision of a view. why completes "revision 7".
	TakeBack func(v *state.View, why string) (state.SetConfig, error)
	// Harm returns the errors that a watched revision has caused, or "".
	Harm func(context.Context, *state.View) string
	// NextTicketKey returns the command that adds a key of session tickets. It is due every TicketLife.
	NextTicketKey func(*state.View) (state.PutTicketKey, error)
	TicketLife    time.Duration
}

// Overlay is one node's provisional changes.
type Overlay struct {
	opts   Options
	signer *acme.LocalSigner
	views  watch.Value[*state.View]
	alone  watch.Value[bool]
	undone watch.Value[*undo]

	turn chan struct{} // Its holder may change the certificates and their file.

	mu sync.Mutex
	// mu guards the following, and keeps the published views in order.
	certificates certificates
	files        files
	tickets      tickets
	expiredTo    time.Time // Entries of lists have ended up to this time.

	waiting waiting // Owned by Run.
}

// New returns an Overlay whose view is empty until Start.
func New(opts Options) *Overlay {
	o := &Overlay{opts: opts, signer: acme.NewLocalSigner(opts.Seal, opts.Log), turn: make(chan struct{}, 1)}
	o.views.Set(&state.View{})
	return o
}

// Start publishes the first view. The log has been replayed.
func (o *Overlay) Start() {
	stored, err := readCertificates(o.opts.File)
	if err != nil {
		o.opts.Log.Error("certificates that were renewed without a leader cannot be read", "err", err)
	}
	o.waiting.resume(o.opts.Views.Get())
	o.publish(func() { o.certificates = stored })
}

// Views has the log's newest view with the provisional changes.
func (o *Overlay) Views() *watch.Value[*state.View] { return &o.views }

// Alone is true while the node has been without a leader for longer than an election takes.
func (o *Overlay) Alone() *watch.Value[bool] { return &o.alone }

// HasLeader is false during an election too, and after a start.
func (o *Overlay) HasLeader() bool { return o.opts.Leadership.Get().Leader != "" }

// publish calls change, if there is one, and publishes the result.
func (o *Overlay) publish(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if change != nil {
		change()
	}
	v := o.certificates.over(o.undone.Get().over(o.opts.Views.Get()))
	v = o.signer.Over(o.tickets.over(o.files.over(v)))
	if !o.expiredTo.IsZero() && hasExpired(v, o.expiredTo) {
		v, _ = v.Preview(state.ExpireListEntries{Now: o.expiredTo}) // It is never refused.
	}
	if v != o.views.Get() {
		o.views.Set(v)
	}
}

func hasExpired(v *state.View, now time.Time) bool {
	next := v.NextListExpiry()
	return !next.IsZero() && !next.After(now)
}

// Run follows the log and the time until ctx ends.
func (o *Overlay) Run(ctx context.Context) {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { o.signer.Follow(ctx, o.opts.Views, func(*state.View) { o.publish(nil) }) })

	var lost time.Time // Since then there has been no leader.
	for {
		lead, leaderChanged := o.opts.Leadership.Watch()
		v, viewChanged := o.opts.Views.Watch()
		o.waiting.note(v)
		if lead.Leader != "" {
			lost = time.Time{}
		} else if lost.IsZero() {
			lost = time.Now()
		}
		alone := !lost.IsZero() && time.Since(lost) >= leaderPatience
		if alone != o.alone.Get() {
			o.alone.Set(alone)
		}
		busy := true
		if alone {
			o.actAlone(ctx, v)
		} else if lead.Leader != "" {
			busy = o.submit(ctx, v)
		}
		var due <-chan time.Time
		if busy {
			due, viewChanged = time.After(lookEvery), nil
		}
		if !watch.Next(ctx, due, leaderChanged, viewChanged) {
			return
		}
	}
}

func (o *Overlay) actAlone(ctx context.Context, v *state.View) {
	o.undoIfDue(ctx, v)
	o.rotateTicketsIfDue()
	if now := time.Now(); hasExpired(o.views.Get(), now) {
		o.publish(func() { o.expiredTo = now })
	}
}

// submit proposes what the log lacks, and reports whether there was something. The leader ends the
// entries of lists by itself.
func (o *Overlay) submit(ctx context.Context, v *state.View) bool {
	pending := o.pendingCertificates(v)
	if u := o.undone.Get(); u.applies(v) {
		pending = append(pending, Conditional(v, u.command, parseStored))
	}
	for _, cmd := range pending {
		attempt, cancel := context.WithTimeout(ctx, proposeWait)
		err := o.opts.Propose(attempt, cmd)
		cancel()
		if err != nil {
			o.opts.Log.Info("a change that was made without a leader is not in the log yet", "why", err)
			break
		}
	}
	return len(pending) > 0
}

// Alarms reports that the node serves another configuration than the log has.
func (o *Overlay) Alarms() (alarms fact.Set) {
	if u := o.undone.Get(); u.applies(o.opts.Views.Get()) {
		alarms.Add(fact.UndoneWithoutLeader, "", "the cluster records this when it has a leader again",
			"this node has no leader, and has gone %s", u.command.Message)
	}
	return alarms
}
