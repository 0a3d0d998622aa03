package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// trialFlags are the flags that a reload shares with an apply.
type trialFlags struct {
	message        string
	watch, confirm time.Duration
	mustJudge      bool
	accepted       []string
}

func (f *trialFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&f.message, "message", "m", "", "a comment for the history")
	cmd.Flags().DurationVar(&f.watch, "watch", 0, propose.WatchUsage)
	cmd.Flags().BoolVar(&f.mustJudge, "must-judge", false, propose.MustJudgeUsage)
	cmd.Flags().DurationVar(&f.confirm, "confirm", 0, propose.ConfirmUsage)
	cmd.Flags().StringSliceVar(&f.accepted, "accept", nil, "reject a harmful change, except for the `FINDING` with this name; can be repeated")
	cmd.MarkFlagsMutuallyExclusive("confirm", "watch")
}

func (f *trialFlags) request() (document.FilesRequest, error) {
	req := document.FilesRequest{
		Message: f.message, Accept: f.accepted, WatchSeconds: f.watch.Seconds(), MustJudge: f.mustJudge, ConfirmSeconds: f.confirm.Seconds(),
	}
	if f.mustJudge && f.watch == 0 {
		return req, term.Usagef("add for example --watch 2m", "--must-judge needs --watch")
	}
	return req, nil
}

// reportTrial reports what becomes of the revision that has this host's configuration, whichever
// host has applied it. So every host of a pipeline reports the same result.
func (c *Commands) reportTrial(ctx context.Context, f *trialFlags, files []document.FileResult) error {
	i := slices.IndexFunc(files, func(file document.FileResult) bool { return file.Revision != 0 })
	if i < 0 || f.watch == 0 && f.confirm == 0 {
		return nil
	}
	file := files[i]
	w, err := c.proposer.WatchOf(ctx, file.Revision)
	if err != nil {
		return err
	}
	out, runs := c.proposer.ProgressOut(), file.State == document.FileApplied || file.State == document.FileSame
	if w.Trial.Standing && f.watch > 0 {
		const hint = "run this command before any plain reload, or use `skein apply FILE --watch`"
		what := fmt.Sprintf(`revision %d was applied without --watch, so only the block "changes" watches it`, file.Revision)
		if f.mustJudge {
			return advice.Errorf(hint, "%s, and it may be kept without being judged", what)
		}
		fmt.Fprintf(out, "%s, which counts no refusals\n", what)
	}
	switch t := w.Trial; {
	case t.State == document.TrialPending && w.Revision == 0:
		fmt.Fprintf(out, "revision %d is rolled back at %s unless you run: skein confirm\n", file.Revision, t.Until.Local().Format(time.TimeOnly))
	case t.State == document.TrialPending && f.watch > 0 && file.Committed != nil:
		return c.proposer.FollowWatch(ctx, file.Revision, f.watch, f.mustJudge)
	case t.State == document.TrialPending && f.watch > 0:
		return c.proposer.FollowWatch(ctx, file.Revision, max(time.Until(t.Until), 0).Round(time.Second), f.mustJudge)
	case t.State == document.TrialPending:
		fmt.Fprintf(out, "revision %d needs no confirmation; it is watched until %s\n", file.Revision, t.Until.Local().Format(time.TimeOnly))
	case t.State == document.TrialUndone, runs && t.By != "", runs && t.NotJudged && f.mustJudge:
		return c.proposer.ReportTrial(file.Revision, t, f.mustJudge)
	case runs:
		fmt.Fprintf(out, "revision %d was in force already, and is not on trial\n", file.Revision)
	}
	return nil
}
