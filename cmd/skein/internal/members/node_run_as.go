package members

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/node/service"
)

// runAsDoc is what `node run-as -o json` prints.
type runAsDoc struct {
	User    string `json:"user"`
	Changed bool   `json:"changed"`
}

func (c *Commands) nodeRunAsCommand() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "run-as USER",
		Short: "Switch this host's service to the user skein, or back to root",
		Long: `Switch this host's service to the user skein, or back to root. The command first checks every path in node.hcl and in the
configuration. If the user could not use one, it lists them and changes nothing.

It then writes ` + service.EnvironmentFile + ` and restarts the service, whose VIPs move to other nodes. It waits until the cluster is as
healthy as before, and otherwise switches back. Switch one host at a time.`,
		Args:      session.Args("USER"),
		ValidArgs: []string{"skein", "root"},
		RunE: func(cmd *cobra.Command, a []string) error {
			s, err := c.planUserSwitch(cmd.Context(), a[0])
			if err != nil {
				return err
			}
			doc, verb := runAsDoc{User: a[0]}, "can run"
			if !dryRun {
				verb = "will start"
				if s.IsActive() {
					verb = "runs"
				}
				doc.Changed, err = s.Apply(cmd.Context())
			}
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   doc,
				Draw:  func(bool) { _, _ = fmt.Fprintf(c.Out, "The service %s as %s.\n", verb, doc.User) },
				Names: func() []string { return []string{doc.User} },
			})
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only check")
	return cmd
}

// planUserSwitch checks a switch, and lists the paths that prevent it.
func (c *Commands) planUserSwitch(ctx context.Context, name string) (*service.Switch, error) {
	if c.Address != "" {
		return nil, service.ErrNotRoot
	}
	s, err := c.Host.PlanSwitch(ctx, name, c.ParseNodeFile)
	if paths, ok := errors.AsType[service.UnusablePaths](err); ok {
		for line := range strings.SplitSeq(paths.Error(), "\n") {
			c.Notef("%s", term.Clean(line))
		}
		return nil, advice.Errorf("correct these paths, and try again", "the service cannot run as %s; nothing was changed", name)
	}
	return s, err
}
