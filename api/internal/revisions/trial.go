package revisions

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

// putOnTrial gives cmd the watch or the confirmation that req asks for, or else the standing watch.
func putOnTrial(ctx context.Context, cmd *state.SetConfig, req *document.ApplyRequest, before *state.View, conf *config.Config) error {
	switch {
	case req.WatchSeconds != 0:
		if req.ConfirmSeconds != 0 || conf.Changes.NoSample || before.Config != nil && before.Config.Changes.NoSample {
			return document.Errorf(document.CodeBadRequest, "", "a watch needs the sample of the traffic, and cannot be combined with a confirmation")
		}
		cmd.Confirm, cmd.Watch = time.Duration(req.WatchSeconds*float64(time.Second)), true
		cmd.MustJudge, cmd.Accepted = req.MustJudge, propose.AcceptsRefusals(ctx)
	case req.ConfirmSeconds != 0:
		cmd.Confirm = time.Duration(req.ConfirmSeconds * float64(time.Second))
	case cmd.Undo == 0 && before.Config != nil: // A rollback is not watched, and a first revision has no way back.
		cmd.Confirm = standingWatch(before, conf)
		cmd.Watch, cmd.StandingWatch = cmd.Confirm > 0, cmd.Confirm > 0
		if u := before.Unconfirmed; cmd.Watch && u != nil && u.Watched { // It must not weaken the watch that runs.
			cmd.Confirm, cmd.MustJudge = max(cmd.Confirm, u.Within), u.MustJudge
		}
	}
	return nil
}

// goodAfter is about the time in which a fault of a revision shows in its traffic.
const goodAfter = 15 * time.Second

// keepIfHarmless confirms the revision under a standing watch before req follows it, if no more of
// its requests have failed than before. Otherwise a rollback of the next revision would also undo
// this one, with its access rules. It returns the view that req is then based on.
func (s *Handlers) keepIfHarmless(ctx context.Context, v *state.View, req *document.ApplyRequest) *state.View {
	u := v.Unconfirmed
	// A standing watch that has inherited a longer one ends only at its time.
	if u == nil || !u.Standing || u.MustJudge || u.Within > v.Config.Changes.Watch || *req.BasedOn != u.Revision {
		return v
	}
	// An explicit trial counts refusals, which must be only its own.
	explicit := req.WatchSeconds != 0 || req.ConfirmSeconds != 0
	goesBack := change.RollbackTarget(v, req.File, req.Text) != 0
	if goesBack || req.Text == string(v.Revision.Text) || !explicit && time.Since(v.Revision.At) < goodAfter {
		return v
	}
	w := s.Watch(ctx)
	worse := func(g document.WatchGroup) bool {
		return g.After.Errors > 0 && g.After.Errors*max(g.Before.Requests, 1) > g.Before.Errors*g.After.Requests
	}
	if w.Revision != u.Revision || w.Verdict == document.WatchBad || slices.ContainsFunc(w.Groups, worse) {
		return v
	}
	// The request's context has its message, which is not that of this command.
	own, cancel := context.WithTimeout(context.Background(), propose.ViewTimeout)
	defer cancel()
	confirm := state.Confirm{Revision: u.Revision, By: "node " + s.opts.Self, At: time.Now()}
	_, err := s.proposer.Propose(own, state.Annotated{Command: confirm, Annotation: state.Annotation{Why: "no new errors until the next change"}})
	if err != nil { // The two revisions are then judged together.
		s.opts.Log.Debug("revision not confirmed before the next", "revision", u.Revision, "why", err)
	}
	return s.opts.Views.Get()
}

// standingWatch returns the time of the block "changes" for the step from v to next, or 0. It is the
// longest of both revisions and of the standing watch that runs, so that a bad change cannot switch
// off its own watch.
func standingWatch(v *state.View, next *config.Config) time.Duration {
	within := max(v.Config.Changes.Watch, next.Changes.Watch)
	if u := v.Unconfirmed; u != nil && u.Standing {
		return max(within, u.Within)
	}
	return within
}

// trialOf reports what has become of a revision.
func trialOf(v *state.View, number uint64) *document.Trial {
	pending, rollback := v.TrialOf(number)
	switch {
	case rollback.Number != 0:
		return &document.Trial{State: document.TrialUndone, Rollback: rollback.Number, By: rollback.Author, Why: redact.Text(rollback.Message)}
	case pending:
		return &document.Trial{State: document.TrialPending, Until: v.Revision.At.Add(v.Unconfirmed.Within)}
	}
	for _, p := range v.History {
		if revision, _ := v.FormerRevision(p.Revision); p.Revision >= number && p.Index > revision.Index { // That is a confirmation.
			if successor, replaced := replacementOf(v, number, p.Revision); replaced {
				return successor
			}
			return &document.Trial{State: document.TrialKept, By: p.By, Why: redact.Text(p.Why)}
		}
	}
	if successor, replaced := replacementOf(v, number, v.Revision.Number); replaced {
		return successor
	}
	// Without a confirmation, a later revision has either kept it on trial, or cancelled its watch.
	if last := v.Revision; last.Number != number && v.Unconfirmed == nil && !v.KindOf(last).IsRollback() {
		return replacedBy(last)
	}
	return &document.Trial{State: document.TrialKept}
}

// replacementOf finds a revision up to last that has the text from before the one with that number.
func replacementOf(v *state.View, number, last uint64) (_ *document.Trial, found bool) {
	before, stored := v.FormerRevision(number - 1)
	for n := number + 1; stored && n <= last; n++ {
		if r, _ := v.FormerRevision(n); bytes.Equal(r.Text, before.Text) {
			return replacedBy(r), true
		}
	}
	return nil, false
}

func replacedBy(r state.ConfigRevision) *document.Trial {
	return &document.Trial{State: document.TrialUndone, Rollback: r.Number, By: r.Author}
}
