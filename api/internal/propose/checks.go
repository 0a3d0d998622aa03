package propose

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

// ForceParameter is accepted by every route that is audited.
var ForceParameter = handler.Parameter{Name: "force", About: "true: make the change even if it takes a service down"}

type forceKey struct{}

// WithForce marks the changes of a request as meant, even if they take a service down.
func WithForce(ctx context.Context) context.Context { return context.WithValue(ctx, forceKey{}, true) }

func Forced(ctx context.Context) bool { return ctx.Value(forceKey{}) != nil }

// ForceIn reads the parameter force of a request.
func ForceIn(r *http.Request) (bool, error) {
	text := r.URL.Query().Get(ForceParameter.Name)
	if text == "" {
		return false, nil
	}
	force, err := strconv.ParseBool(text)
	if err != nil {
		return false, document.Errorf(document.CodeBadRequest, "", "force is true or false, not %q", text)
	}
	return force, nil
}

type healthKey struct{}

// WithHealth makes all changes of a request use and complete h, so that they share one look at the
// health of the servers. They must follow one another.
func WithHealth(ctx context.Context, h *change.Health) context.Context {
	return context.WithValue(ctx, healthKey{}, h)
}

func healthIn(ctx context.Context) *change.Health {
	if h, ok := ctx.Value(healthKey{}).(*change.Health); ok {
		return h
	}
	return &change.Health{}
}

// Outages returns the services that step would take down. It adds what it needs to h, and asks the
// nodes for no other servers than those.
func (s *Proposer) Outages(ctx context.Context, step change.Step, h *change.Health) []string {
	if slices.ContainsFunc(step.Commands, func(cmd state.Command) bool { return !state.EffectsOf(cmd).IgnoresHealth }) {
		h.Complete(step, func(part document.Selection) document.Status { return s.peers.StatusOf(ctx, part) })
	}
	return step.Outages(*h, time.Now())
}

var ErrCredential = document.Errorf(document.CodeBadRequest, "check the order of the arguments", "a token or a private key cannot be a name; nothing was changed")

// Propose sends a command through the log and waits until this node sees the result, so that a
// read after a write through the same node shows it. Every change of the API passes through here,
// so here it is refused if it has a credential in it or takes a service down, and dropped if it
// has no effect.
func (s *Proposer) Propose(ctx context.Context, cmd state.Command) (state.Result, error) {
	s.Started(ctx)
	if redact.Contains(string(state.Encode(cmd))) { // Texts of configurations and sealed keys are base64.
		return state.Result{}, ErrCredential
	}
	if reached, err := s.Reached(ctx, func(v *state.View) string { return v.WithoutEffect(cmd) }); reached || err != nil {
		return state.Result{}, err
	}
	if err := s.refuseFailedTests(s.opts.Views.Get(), cmd); err != nil {
		return state.Result{}, err
	}
	if err := s.RefuseSecondWriter(cmd); err != nil {
		return state.Result{}, err
	}
	holds, parse := conditionOf(ctx), state.RememberParses(s.underAnyName)
	if holds == nil && (Forced(ctx) || state.EffectsOf(cmd).Harmless) {
		return s.commitUnjudged(ctx, cmd, parse)
	}
	health := healthIn(ctx)
	if err := change.CheckPendingUndo(s.opts.Views.Get(), cmd); err != nil {
		return state.Result{}, err
	}
	if err := s.refuseHarm(ctx, s.opts.Views.Get(), health, cmd); err != nil {
		return state.Result{}, err
	}
	// The first judgement asks the other nodes, for which no other change should wait.
	judged := s.opts.Views.Get()
	refused := s.refuseOutage(ctx, judged, health, parse, cmd)
	select { // Changes through this node take turns, so that only those of other nodes make it judge again.
	case s.judging <- struct{}{}:
		defer func() { <-s.judging }()
	case <-ctx.Done():
		return state.Result{}, ctx.Err()
	}
	for {
		v := s.opts.Views.Get()
		if holds != nil && !holds(v) {
			return state.Result{}, document.Errorf(document.CodeStaleRevision, "", "it was replaced in the meantime; nothing was changed")
		}
		if v != judged {
			judged, refused = v, s.refuseOutage(ctx, v, health, parse, cmd)
		}
		if refused != nil && !Forced(ctx) {
			if !s.peers.AsOf().Quorum { // No leader could tell of a newer view.
				return state.Result{}, refused
			}
			if now, err := s.Current(WithoutTakeover(ctx)); err != nil || now.LastChange() == v.LastChange() {
				return state.Result{}, refused
			}
			continue
		}
		res, err := s.commit(ctx, withMessage(ctx, unlessChanged(v, s.completed(v, cmd, parse))))
		if !errors.Is(err, state.ErrStaleView) {
			return res, err
		}
		if _, err := s.catchUp(ctx, res); err != nil {
			return res, err
		}
	}
}

// commitUnjudged commits a command that is forced or harmless. It may depend on the view all the
// same.
func (s *Proposer) commitUnjudged(ctx context.Context, cmd state.Command, parse state.Parser) (state.Result, error) {
	if !dependsOnView(cmd) {
		return s.commit(ctx, withMessage(ctx, cmd))
	}
	for {
		v := s.opts.Views.Get()
		res, err := s.commit(ctx, withMessage(ctx, unlessChanged(v, s.completed(v, cmd, parse))))
		if !errors.Is(err, state.ErrStaleView) {
			return res, err
		}
		if _, err := s.catchUp(ctx, res); err != nil {
			return res, err
		}
	}
}

// unlessChanged returns cmd in a form that the log refuses if v lacks a change. Otherwise two
// operators could each take out one of the last two servers.
func unlessChanged(v *state.View, cmd state.Command) state.Command {
	if !v.KeepsReplaced() {
		return cmd
	}
	a, annotated := cmd.(state.Annotated)
	if !annotated {
		a.Command = cmd
	}
	a.After = new(v.LastChange())
	return a
}

// Current returns a view with every change that was committed before the call. Below level 5 it
// returns this node's view, which may lag.
func (s *Proposer) Current(ctx context.Context) (*state.View, error) {
	v := s.opts.Views.Get()
	if !v.KeepsReplaced() {
		return v, nil
	}
	// No revision has the number 0, so the log refuses this in either case.
	res, err := s.commit(ctx, unlessChanged(v, state.Confirm{}))
	switch {
	case errors.Is(err, state.ErrStaleView):
		return s.catchUp(ctx, res)
	case errors.Is(err, state.ErrInvalid):
		return v, nil
	}
	return nil, err
}

// catchUp waits for the change that a command was refused for with ErrStaleView.
func (s *Proposer) catchUp(ctx context.Context, stale state.Result) (*state.View, error) {
	ctx, cancel := context.WithTimeout(ctx, ApplyTimeout)
	defer cancel()
	v, err := s.opts.Views.Wait(ctx, func(v *state.View) bool { return v.LastChange() >= stale.Epoch.Index })
	if err != nil {
		return nil, document.Errorf(document.CodeNoQuorum, "run the command on another node", "this node is behind the cluster; nothing was changed")
	}
	return v, nil
}

// commit is propose without a judgement.
func (s *Proposer) commit(ctx context.Context, cmd state.Command) (state.Result, error) {
	s.takeOverIfAsked(ctx)
	if err := s.raiseLevelFor(ctx, cmd); err != nil {
		return state.Result{}, err
	}
	b, index, err := s.opts.Proposer.Propose(ctx, state.Encode(cmd))
	if err != nil {
		return state.Result{}, err
	}
	res, err := state.DecodeResult(b)
	if err != nil {
		return state.Result{}, fmt.Errorf("%w: %w", handler.ErrUnknownOutcome, err)
	}
	if err := res.Err(); err != nil {
		return res, err
	}
	handler.EffectOf(ctx).Committed = true
	if res.Index == 0 {
		res.Index = index
	}
	wait, cancel := context.WithTimeout(ctx, ViewTimeout)
	defer cancel()
	// A node that lags is no failure of the write: the answer is then as old as its as_of says.
	s.opts.Views.Wait(wait, func(v *state.View) bool { return v.Index >= res.Index })
	return res, nil
}

// JudgeAhead judges the commands of a request together, before the first of them changes anything.
func (s *Proposer) JudgeAhead(ctx context.Context, cmds ...state.Command) error {
	if Forced(ctx) {
		return nil
	}
	return s.refuseOutage(ctx, s.opts.Views.Get(), healthIn(ctx), s.underAnyName, cmds...)
}

// refuseOutage returns an error with CodeOutage if the commands would take a service down. What the
// state would refuse is left to the log, whose view is newer.
func (s *Proposer) refuseOutage(ctx context.Context, v *state.View, h *change.Health, parse state.Parser, cmds ...state.Command) error {
	step, err := change.Preview(v, parse, cmds...)
	if err != nil {
		return nil
	}
	return change.OutageError(s.Outages(ctx, step, h))
}

// ApplyTimeout is the time that the nodes have to run a new revision.
const ApplyTimeout = 10 * time.Second

// ViewTimeout is the time in which this node sees what the leader has committed.
const ViewTimeout = time.Second
