package revisions

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) certRekeyCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rekey", Annotations: session.Recorded,
		Short: "Rotate the key of the cluster's ACME account",
		Long: `Rotate the key of the cluster's ACME account, and wait until the CA has accepted it. Use this if the current key may be
compromised, for example through a lost backup. The account and the certificates stay the same.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), renewTime)
			defer cancel()
			now, err := c.Agent().ChangeAccountKey(ctx)
			if err != nil {
				return err
			}
			waiting := c.Progress("waiting for the certificate authority")
			defer waiting.Stop()
			for !now.KeyChanging.IsZero() {
				if now.KeyProblem != "" {
					return advice.Errorf("skein tries again every minute", "the key is not changed: %s", term.Clean(now.KeyProblem))
				}
				select {
				case <-time.After(renewLook):
				case <-ctx.Done():
					return advice.Errorf("skein continues in the background, after an order that is in progress", "the CA has not accepted the new key yet")
				}
				next, err := c.Agent().Account(ctx)
				if err != nil && ctx.Err() == nil {
					return err
				} else if err == nil {
					now = next
				}
			}
			waiting.Stop()
			return c.Present(term.View{
				Doc:   now,
				Draw:  func(bool) { fmt.Fprintf(c.Out, "the account at %s has a new key\n", term.Clean(now.Authority)) },
				Names: func() []string { return []string{now.URL} },
			})
		},
	}
}
