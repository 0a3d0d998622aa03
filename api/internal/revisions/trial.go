package revisions

import (
	"bytes"
	"context"
	"strings"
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
	case before.Unconfirmed == nil && bytes.Equal(cmd.Text, before.Revision.Text): // Nothing changes.
	case cmd.Undo == 0 && before.Config != nil: // A rollback is not watched, and a first revision has no way back.
		cmd.Confirm = standingWatch(before, conf)
		cmd.Watch, cmd.StandingWatch = cmd.Confirm > 0, cmd.Confirm > 0
		if u := before.Unconfirmed; cmd.Watch && u != nil && u.Watched { // It must not weaken the watch that runs.
			cmd.Confirm, cmd.MustJudge = max(cmd.Confirm, u.Within), u.MustJudge
		}
	}
	return nil
}

// withoutStandingWatchIfShuttingOut takes the standing watch from a revision that shuts somebody out,
// and returns the note about that. A watch is a guess, which must not let anybody in again.
func (s *Handlers) withoutStandingWatchIfShuttingOut(before *state.View, cmd *state.SetConfig) (notes []string) {
	if !cmd.StandingWatch {
		return nil
	}
	step, err := change.Preview(before, s.parseStored, *cmd)
	if err != nil {
		return nil // The log refuses it.
	}
	what := s.proposer.ShutOut(before, step.After)
	if what != "" {
		cmd.Confirm, cmd.Watch, cmd.StandingWatch, cmd.MustJudge = 0, false, false, false
	}
	return unwatchedNotes(what)
}

func unwatchedNotes(shutOut string) []string {
	if shutOut == "" {
		return nil
	}
	return []string{"this revision is not watched, because a rollback would undo " + shutOut + ", and let clients in again"}
}

// Reopened names what the rollback cmd would open again, or returns "".
func (s *Handlers) Reopened(v *state.View, cmd state.SetConfig) string {
	step, err := change.Preview(v, s.parseStored, cmd)
	if err != nil || v.Config == nil {
		return ""
	}
	return s.proposer.ShutOut(step.After, v)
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
		u := v.Unconfirmed
		return &document.Trial{State: document.TrialPending, Until: v.Revision.At.Add(u.Within), Standing: u.OnlyStanding()}
	}
	for _, p := range v.History {
		if revision, _ := v.FormerRevision(p.Revision); p.Revision >= number && p.Index > revision.Index { // That is a confirmation.
			if successor, replaced := replacementOf(v, number, p.Revision); replaced {
				return successor
			}
			notJudged := confirmsUnjudged(p) && needsJudgement(v, number)
			return &document.Trial{State: document.TrialKept, By: p.By, Why: redact.Text(p.Why), NotJudged: notJudged}
		}
	}
	if successor, replaced := replacementOf(v, number, v.Revision.Number); replaced {
		return successor
	}
	// Without a confirmation, a later revision has either kept it on trial, or cancelled its watch.
	if last := v.Revision; last.Number != number && v.Unconfirmed == nil && !v.KindOf(last).IsRollback() {
		return replacedBy(last)
	}
	// The history may have lost the confirmation together with the revision.
	revision, _ := v.FormerRevision(number)
	isRecorded := len(v.History) > 0 && v.History[0].Index <= revision.Index
	return &document.Trial{State: document.TrialKept, NotJudged: isRecorded && needsJudgement(v, number)}
}

// confirmsUnjudged reports whether a confirmation is that of a watch which has had too few requests.
func confirmsUnjudged(p state.Past) bool { return strings.HasPrefix(p.Why, document.NotJudgedPrefix) }

// needsJudgement reports whether a watch could have judged a revision. The first one has no way
// back, and neither a rollback nor a restore nor the running text is anything new.
func needsJudgement(v *state.View, number uint64) bool {
	r, _ := v.FormerRevision(number)
	previous, stored := v.FormerRevision(number - 1)
	kind := v.KindOf(r)
	return stored && !bytes.Equal(previous.Text, r.Text) && !kind.IsRollback() && kind != state.ByRestore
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
