package propose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// These describe the flags that put a revision on trial.
const (
	WatchUsage     = "roll back if it causes errors within this time, e.g. 2m"
	MustJudgeUsage = "with --watch: also roll back if there is too little traffic to evaluate the change"
	ConfirmUsage   = `roll back unless you run "skein confirm" within this time, e.g. 5m`
)

// Intervals of FollowWatch.
const (
	watchLook     = time.Second
	watchProgress = 10 * time.Second
	watchPatience = time.Minute // A new leader may need so long to end the watch.
)

// ProgressOut returns where lines for people go that are no part of a command's document.
func (c *Proposer) ProgressOut() io.Writer {
	if c.Machine() {
		return c.ErrOut
	}
	return c.Out
}

// FollowWatch shows how a watched revision does, until the cluster has kept or undone it. The
// cluster decides, so nothing depends on this command.
func (c *Proposer) FollowWatch(ctx context.Context, revision uint64, within time.Duration, mustJudge bool) error {
	fmt.Fprintf(c.ProgressOut(), "the cluster watches revision %d for %v, even if this command exits\n", revision, within)
	began, until := time.Now(), time.Time{}
	deadline := began.Add(within + watchPatience)
	for shown := began; ; {
		select {
		case <-ctx.Done():
		case <-time.After(watchLook):
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return advice.Errorf("`skein history` shows whether it was kept", "the watch of revision %d has not ended", revision)
		}
		w, err := c.WatchOf(ctx, revision)
		if err != nil { // The agent may be restarting.
			continue
		}
		if w.Trial.State != document.TrialPending {
			return c.ReportTrial(revision, w.Trial, mustJudge)
		}
		if !until.IsZero() && w.Trial.Until.After(until) { // Another change has started a new watch.
			deadline = deadline.Add(w.Trial.Until.Sub(until))
		}
		until = w.Trial.Until
		if time.Since(shown) >= watchProgress && w.Summary != "" {
			shown = time.Now()
			fmt.Fprintf(c.ProgressOut(), "  after %v: %s\n", shown.Sub(began).Round(time.Second), term.Clean(w.Summary))
		}
	}
}

// WatchOf returns the present watch, with the trial of a revision.
func (c *Proposer) WatchOf(ctx context.Context, revision uint64) (*document.Watch, error) {
	ctx, cancel := context.WithTimeout(ctx, ApplyTimeout)
	defer cancel()
	return c.Agent().WatchOf(ctx, revision)
}

// ReportTrial prints that a revision is kept, or returns an error if it was undone. With mustJudge
// it is an error too that nothing has judged it.
func (c *Proposer) ReportTrial(revision uint64, t *document.Trial, mustJudge bool) error {
	if t.State == document.TrialUndone {
		why := cmp.Or(t.Why, fmt.Sprintf("revision %d by %s has replaced it", t.Rollback, t.By))
		return advice.Errorf("`skein history` shows the revisions", "revision %d was not kept: %s", revision, term.Clean(why))
	}
	if mustJudge && t.NotJudged {
		return advice.Errorf("check it yourself, and run `skein rollback` if it is faulty; use --must-judge in the command that applies a change first",
			"revision %d is in force, but was %s", revision, term.Clean(cmp.Or(t.Why, document.NotJudgedPrefix+"it had no watch")))
	}
	why := ""
	if t.Why != "" {
		why = ": " + term.Clean(t.Why)
	}
	fmt.Fprintf(c.ProgressOut(), "revision %d is kept%s\n", revision, why)
	return nil
}
