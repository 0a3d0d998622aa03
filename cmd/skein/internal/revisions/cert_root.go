package revisions

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/node/standalone"
)

func certRootCommand(c *Commands) *cobra.Command {
	var dataDir string
	var replace bool
	cmd := &cobra.Command{
		Use:   "root",
		Short: "Print the root certificate of the internal CA",
		Long: `Print the root certificate of the internal CA in PEM, without its key. Clients that trust it accept the certificates of sites
with certificates = "local". The root is made with the first of these, and is valid for 20 years.

If its key may have leaked, --replace makes a new root and issues all local certificates again.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			var root *document.LocalRoot
			switch {
			case dataDir != "":
				stored, err := standalone.LocalRoot(dataDir)
				if err != nil {
					return advice.Errorf("`skein run` makes it for the first site with a local certificate", "%v", err)
				}
				root = &document.LocalRoot{PEM: string(stored.Chain), Created: stored.Issued}
			case replace:
				root, err = propose.Change(c.proposer, cmd, session.ChangeTimeout, c.Agent().ReplaceLocalRoot)
			default:
				ctx, cancel := session.Bounded(cmd)
				defer cancel()
				root, err = c.Agent().LocalRoot(ctx)
			}
			if err != nil {
				return err
			}
			return c.Present(term.View{Doc: root, Draw: func(bool) { fmt.Fprint(c.Out, root.PEM) }, Names: func() []string { return nil }})
		},
	}
	cmd.Flags().StringVar(&dataDir, "data-dir", "", `read it from this directory of "skein run", not from the cluster`)
	cmd.Flags().BoolVar(&replace, "replace", false, "generate a new root first")
	cmd.MarkFlagsMutuallyExclusive("data-dir", "replace")
	return propose.AddYes(cmd)
}
