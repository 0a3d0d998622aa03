package servers

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

const (
	shiftLook = time.Second
	// shiftPatience is how long the agent may be away, as in an upgrade or a reboot of its host.
	shiftPatience = 5 * time.Minute
)

func (c *Commands) splitShiftCommand() *cobra.Command {
	var steps []int
	var watch time.Duration
	cmd := &cobra.Command{
		Use: "shift SPLIT BACKEND", Annotations: session.Recorded,
		Short: "Move the traffic to one backend in steps, and go back if it does worse than the others",
		Long: `Move the traffic of a split to one backend in steps. In each step the cluster compares the backend with the others, by
errors and by response times. If it does worse, the backend loses its share and its sticky clients to the others.

A step passes when its time is over and both sides have served enough requests. Until then the shift holds that step.
At 100 % it is done, and nothing more is judged.

The cluster runs the steps, so they go on if this command exits. Run it again to follow them, or end them with "skein split stop".
It exits with 1 unless the shift has completed.`,
		Args: session.Args("SPLIT", "BACKEND"),
		ValidArgsFunction: func(cmd *cobra.Command, given []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(given) == 1 {
				return c.Complete(2, c.BackendNames)(cmd, given, typed)
			}
			return c.Complete(1, c.splitNames)(cmd, given, typed)
		},
		RunE: func(cmd *cobra.Command, a []string) error {
			req := document.ShiftRequest{Backend: a[1], Steps: steps, WatchSeconds: watch.Seconds()}
			split, err := propose.Change(c.proposer, cmd, session.ChangeTimeout, func(ctx context.Context) (*document.Split, error) {
				return c.Agent().StartShift(ctx, a[0], req)
			})
			if err != nil {
				return err
			}
			if split.Shift != nil && split.Shift.Runs() {
				if split, err = c.followShift(cmd.Context(), split); err != nil {
					return err
				}
			}
			return c.Present(term.View{
				Doc: split, IsState: true, Draw: func(bool) { c.drawShifted(split) }, Names: func() []string { return []string{split.Label} },
			})
		},
	}
	cmd.Flags().IntSliceVar(&steps, "steps", []int{5, 25, 50, 100}, "the `PERCENTAGES` of the backend, one after the other")
	cmd.Flags().DurationVar(&watch, "watch", 2*time.Minute, "the least time of each step")
	return propose.AddYes(cmd)
}

// followShift prints each step of the running shift of a split, and returns the split when that
// shift is done. The cluster decides, so nothing depends on this command.
func (c *Commands) followShift(ctx context.Context, split *document.Split) (*document.Split, error) {
	id, stop := split.Shift.ID, "skein split stop "+split.Label
	progress := shiftProgress{out: c.proposer.ProgressOut()}
	c.Notef("The cluster runs the steps, even if this command exits. `%s` goes back.", stop)
	for answered := time.Now(); split.Shift.Runs(); {
		select {
		case <-ctx.Done():
			return nil, advice.Errorf("`"+stop+"` stops it and goes back; `skein split list` shows how far it is",
				"the shift goes on in the cluster, at step %d of %d", split.Shift.Step, len(split.Shift.Steps))
		case <-time.After(shiftLook):
		}
		ask, cancel := context.WithTimeout(ctx, session.ChangeTimeout)
		now, err := c.Agent().Split(ask, split.Name)
		cancel()
		switch {
		case session.IsNotFound(err):
			return nil, advice.Errorf("`skein history` shows the revision", "the shift has ended, because the configuration has no split %s any more", split.Label)
		case err != nil && time.Since(answered) > shiftPatience:
			return nil, fmt.Errorf("the shift may go on in the cluster: %w", err)
		case err != nil:
			continue
		case now.Shift == nil || now.Shift.ID != id:
			return nil, advice.Errorf("`skein history` shows its result", "the shift has ended, and the split has changed since; it is at %s", config.DescribeShares(now.InForce()))
		}
		split, answered = now, time.Now()
		progress.show(split)
	}
	return split, shiftError(split)
}

// shiftError returns why a finished shift has not completed, or nil.
func shiftError(split *document.Split) error {
	shift, shares := split.Shift, config.DescribeShares(split.InForce())
	switch shift.State {
	case document.ShiftDone:
		return nil
	case document.ShiftFailed:
		hint := fmt.Sprintf("`skein top --by server` shows the traffic of its servers; correct %s, and shift again", shift.Backend)
		return advice.Errorf(hint, "%s; the split is back at %s", term.Clean(shift.Why), shares)
	case document.ShiftStopped:
		return advice.Errorf("`skein history` shows by whom", "the shift was stopped; the split is back at %s", shares)
	}
	return advice.Errorf("`skein history` shows the change", "the shift has ended, because a command or a revision has changed the split; it is at %s", shares)
}

func (c *Commands) drawShifted(split *document.Split) {
	fmt.Fprintf(c.Out, "%s is at %s\n", split.Label, config.DescribeShares(split.InForce()))
	if config.SameShares(split.InForce(), split.Written()) {
		return
	}
	place := "the configuration"
	if split.File != "" {
		place = term.Clean(split.File)
	}
	fmt.Fprintf(c.Out, "this stays until the file changes that split; write into %s, in the block at line %d:\n  %s\n", place, split.Line, split.Setting())
}

// shiftProgress prints each step once when it is judged, and once if it waits beyond its time.
type shiftProgress struct {
	out          io.Writer
	judged, held int // the last steps that were printed as such, from 1
}

func (p *shiftProgress) show(split *document.Split) {
	shift := split.Shift
	begin := func(step int) string {
		return fmt.Sprintf("step %d of %d: %2d %%", step, len(shift.Steps), shift.Steps[step-1])
	}
	for ; p.judged < len(shift.Judged); p.judged++ {
		n := shift.Judged[p.judged]
		fmt.Fprintf(p.out, "%s for %v: %s %s of %s failed, %s %s of %s\n", begin(p.judged+1), draw.Seconds(shift.WatchSeconds),
			shift.Backend, propose.Thousands(n.Failed), propose.Thousands(n.Requests), othersOf(split), propose.Thousands(n.OtherFailed), propose.Thousands(n.OtherRequests))
	}
	if shift.Runs() && shift.Why != "" && p.held < shift.Step {
		p.held = shift.Step
		fmt.Fprintf(p.out, "%s is held: %s\n", begin(shift.Step), term.Clean(shift.Why))
	}
}

// othersOf names the backends with which a shift compares its own.
func othersOf(split *document.Split) string {
	var names []string
	for _, share := range split.Shares {
		if share.Backend != split.Shift.Backend {
			names = append(names, share.Backend)
		}
	}
	if len(names) > 1 {
		return "the others"
	}
	return strings.Join(names, "")
}
