package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *cli) certRollbackCommand() *cobra.Command {
	return addYes(&cobra.Command{
		Use: "rollback NAME", Annotations: recorded,
		Short: "Restore the certificate that the last import has replaced",
		Long: `Restore the certificate that the last import or "skein restore" has replaced. The two are swapped, so a second rollback undoes
the first.`,
		Args:              args("NAME"),
		ValidArgsFunction: c.complete(1, c.certificateNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			done, err := change(c, cmd, changeTimeout, func(ctx context.Context) (*document.CertificateStatus, error) {
				return c.node().RollBackCertificate(ctx, a[0])
			})
			if err != nil {
				return err
			}
			return c.show(term.View{
				Doc:   done,
				Draw:  func(wide bool) { c.DrawTable(c.certificateTable([]document.CertificateStatus{*done}, wide)) },
				Names: func() []string { return []string{done.Name} },
			})
		},
	})
}

func (c *cli) secretRollbackCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rollback NAME", Annotations: recorded,
		Short: "Restore the previous value of a secret",
		Long: `Restore the value that the last "skein secret set" or "skein restore" has replaced. The two are swapped, so a second rollback undoes
the first.`,
		Args:              args("NAME"),
		ValidArgsFunction: c.complete(1, c.secretNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			s, err := c.node().RollBackSecret(ctx, a[0])
			if err != nil {
				return err
			}
			return c.show(term.View{
				Doc:   s,
				Draw:  func(bool) { fmt.Fprintf(c.Out, "secret %s has its previous value\n", s.Name) },
				Names: func() []string { return []string{s.Name} },
			})
		},
	}
}
