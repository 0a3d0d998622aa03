package propose

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// AddYes adds --yes to a command whose change can take a service down.
func AddYes(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().Bool("yes", false, "do not ask, even if the change takes a service down")
	return cmd
}

// AddStrict adds --yes, --strict and --accept to a command that changes what happens to requests.
func AddStrict(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().Bool("strict", false, "reject a harmful change without asking")
	cmd.Flags().StringSlice("accept", nil, AcceptUsage)
	AddYes(cmd).MarkFlagsMutuallyExclusive("strict", "yes")
	cmd.MarkFlagsMutuallyExclusive("accept", "yes")
	return cmd
}

const AcceptUsage = "like --strict, but accept the `FINDING` with this name; can be repeated"

// Strictness returns what --strict and --accept say. A command without them is not strict.
func Strictness(cmd *cobra.Command) (strict bool, accepted []string) {
	strict, _ = cmd.Flags().GetBool("strict")
	accepted, _ = cmd.Flags().GetStringSlice("accept")
	return strict || len(accepted) > 0, accepted
}

func SaidYes(cmd *cobra.Command) bool {
	yes, _ := cmd.Flags().GetBool("yes") // A command without the flag has no yes.
	return yes
}

// Change sends a request that changes something. If the agent refuses it because it would take a
// service down, change asks, and sends it again. The commands do not judge that themselves.
func Change[T any](c *Proposer, cmd *cobra.Command, timeout time.Duration, send func(context.Context) (T, error)) (T, error) {
	strict, accepted := Strictness(cmd)
	try := func(force bool) (T, error) {
		ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		if force {
			ctx = client.WithForce(ctx)
		} else if strict || c.InTTY {
			ctx = client.WithAccepted(ctx, accepted...)
		}
		return send(ctx)
	}
	done, err := try(SaidYes(cmd))
	refused, ok := errors.AsType[*document.Error](err)
	if !ok || refused.Code != document.CodeOutage {
		return done, err
	}
	if !c.InTTY || strict {
		return done, err
	}
	if refused.Effect != nil {
		fmt.Fprintln(c.ErrOut, "This change is harmful:")
	} else {
		fmt.Fprintln(c.ErrOut, "This takes a service down:")
	}
	for _, line := range refused.Outages {
		fmt.Fprintf(c.ErrOut, "  %s\n", term.Clean(c.Display(line)))
	}
	if err := c.Confirm(cmd.Context(), "do it anyway?"); err != nil {
		return done, err
	}
	return try(true)
}
