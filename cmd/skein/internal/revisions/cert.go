package revisions

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) CertCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "cert",
		Short:   "Certificates: import, rollback, export, list, show, renew, rekey, root, remove",
		GroupID: session.GroupObjects,
		Long: `Certificates for frontends (certificates = ["NAME"]). The cluster stores them, with encrypted keys, and every node has them
at once. A replaced certificate is used from the next handshake on, without a reload.

Certificates that frontends name as "acme:shop.example.com" or "local:wiki.internal" are ordered and renewed automatically.`,
	}
	ls := draw.ListCommandOf(c.draw, "List the certificates with their names and expiry", (*client.Client).Certificates, func(l *document.CertificateList) term.View {
		return term.View{
			Doc: l,
			Draw: func(wide bool) {
				c.draw.DrawList(c.draw.CertificateTable(l.Certificates, wide), l.AsOf, "no certificate is stored")
			},
			Names: func() []string {
				return term.Names(l.Certificates, func(cs document.CertificateStatus) string { return cs.Name })
			},
		}
	})
	noun.AddCommand(c.certImportCommand(), c.certRollbackCommand(), c.certExportCommand(), ls, c.certShowCommand(), c.certRenewCommand(), c.certRekeyCommand(), certRootCommand(c), c.certRemoveCommand())
	return noun
}

func (c *Commands) certImportCommand() *cobra.Command {
	var client bool
	cmd := &cobra.Command{
		Use: "import NAME FILE...", Annotations: session.Recorded,
		Short: "Store a certificate with its key, or replace one",
		Long: `Store a certificate under NAME. Give the files with the certificate, its chain and the private key, in any order: PEM, DER,
PKCS #7 (.p7b) or PKCS #12 (.pfx, .p12). The command first checks that the key matches, that the chain is complete, and that
nothing is about to expire.

A name can have an ECDSA and an RSA certificate: import both at once, or one after the other. An import replaces the
certificate with the same key type; "skein cert rollback" restores it.

If clients would reject the new certificate, the command asks first: it lacks a name that a frontend serves, expires within three
days and before the present one, or is self-signed and replaces one that is not.`,
		Args:              session.Args("NAME", "FILE..."),
		ValidArgsFunction: c.completeCertImport,
		RunE: func(cmd *cobra.Command, a []string) error {
			req, err := c.certificateRequest(a[1:], client)
			if err != nil {
				return err
			}
			done, err := propose.Change(c.proposer, cmd, session.ChangeTimeout, func(ctx context.Context) (*document.CertificateImported, error) {
				defer c.Progress("waiting for the cluster to store it").Stop()
				return c.Agent().ImportCertificate(ctx, a[0], req)
			})
			if err != nil {
				return err
			}
			return c.Present(term.View{
				IsState: true,
				Doc:     done,
				Draw: func(wide bool) {
					c.DrawTable(c.draw.CertificateTable([]document.CertificateStatus{done.CertificateStatus}, wide))
					p := term.Painter(c.Color(c.OutTTY))
					for _, w := range done.Warnings {
						fmt.Fprintf(c.Out, "%s %s\n", p.Paint(term.Warn, "warning:"), term.Clean(w))
					}
					if done.Replaced && c.Outcome.Changed {
						fmt.Fprintf(c.Out, "to restore the previous certificate: skein cert rollback %s\n", done.Name)
					}
				},
				Names: func() []string { return []string{done.Name} },
			})
		},
	}
	cmd.Flags().BoolVar(&client, "client", false, "a client certificate, which a backend presents to its servers: it needs no alternative name and no serverAuth")
	return propose.AddYes(cmd)
}

// completeCertImport offers known names first, and files after that.
func (c *Commands) completeCertImport(cmd *cobra.Command, given []string, word string) ([]string, cobra.ShellCompDirective) {
	if len(given) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return c.Complete(1, c.CertificateNames)(cmd, given, word)
}

func (c *Commands) certShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "show NAME",
		Short:             "Show a certificate with its chain, without its key",
		Args:              session.Args("NAME"),
		ValidArgsFunction: c.Complete(1, c.CertificateNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			d, err := c.Agent().Certificate(ctx, a[0])
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   d,
				Draw:  func(wide bool) { c.drawCertificate(d, wide) },
				Names: func() []string { return []string{d.Name} },
			})
		},
	}
}

func (c *Commands) certRemoveCommand() *cobra.Command {
	var algorithm string
	var yes bool
	cmd := &cobra.Command{
		Use: "remove NAME", Annotations: session.Recorded,
		Short: "Delete a certificate that no frontend uses",
		Long: `Delete a certificate. The command refuses one that the configuration uses. With --key it deletes only the certificate with
that kind of key (ecdsa, ed25519, mldsa, mtc or rsa).`,
		Args:              session.Args("NAME"),
		ValidArgsFunction: c.Complete(1, c.CertificateNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			// What is not there needs no question. The removal says so, or reports the error.
			if d, err := c.Agent().Certificate(ctx, a[0]); !yes && !session.IsNotFound(err) {
				if err != nil {
					return err
				}
				by := "imported by " + term.Clean(d.By)
				if d.Renewal != nil {
					by = "ordered automatically"
				}
				fmt.Fprintf(c.ErrOut, "This permanently deletes %s, %s, and its key.\n", removed(d.Name, algorithm), by)
				if err := c.Confirm(cmd.Context(), "remove it?"); err != nil {
					return err
				}
			}
			done, err := propose.Change(c.proposer, cmd, session.ChangeTimeout, func(ctx context.Context) (*document.CertificateRemoved, error) {
				return c.Agent().RemoveCertificate(ctx, a[0], algorithm)
			})
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   done,
				Draw:  func(bool) { fmt.Fprintf(c.Out, "%s is removed\n", removed(done.Name, algorithm)) },
				Names: func() []string { return []string{done.Name} },
			})
		},
	}
	cmd.Flags().StringVar(&algorithm, "key", "", "remove only the chain with this key type: ecdsa, ed25519, mldsa, mtc or rsa")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// removed is what goes: a certificate, or one chain of it.
func removed(name, algorithm string) string {
	if algorithm != "" {
		return fmt.Sprintf("the %s chain of certificate %q", algorithm, name)
	}
	return fmt.Sprintf("certificate %q", name)
}

// drawCertificate writes one certificate; wide: with its chains.
func (c *Commands) drawCertificate(d *document.CertificateDocument, wide bool) {
	p := term.Painter(c.Color(c.OutTTY))
	used := "no frontend"
	if len(d.UsedBy) > 0 {
		used = term.List(d.UsedBy)
	}
	if r := d.Renewal; r != nil {
		fmt.Fprintf(c.Out, "certificate %q, used by %s, ordered automatically\n", d.Name, used)
		for _, f := range renewalFacts(r) {
			fmt.Fprintf(c.Out, "  %s %s\n", p.Paint(term.Dim, fmt.Sprintf("%-8s", f[0])), term.Clean(f[1]))
		}
	} else {
		fmt.Fprintf(c.Out, "certificate %q, used by %s, imported by %s %s\n", d.Name, used, term.Clean(d.By), draw.Since(c.Ago(d.At)))
	}
	for _, ch := range d.Chains {
		fact := func(name, value string) {
			fmt.Fprintf(c.Out, "  %s %s\n", p.Paint(term.Dim, fmt.Sprintf("%-8s", name)), term.Clean(value))
		}
		fmt.Fprintf(c.Out, "\n%s\n", ch.Key)
		fact("names", strings.Join(ch.Names, ", "))
		issuer := ch.Issuer
		if ch.SelfSigned {
			issuer = "itself"
		}
		fact("issuer", issuer)
		left := c.draw.LeftCell(ch)
		fmt.Fprintf(c.Out, "  %s %s to %s, %s\n", p.Paint(term.Dim, "valid   "), ch.NotBefore.UTC().Format(time.DateOnly), ch.NotAfter.UTC().Format(time.DateOnly),
			p.Paint(left.Tone, left.Text))
		fact("serial", ch.Serial)
		fact("sha-256", ch.Fingerprint)
		fact("chain", term.Count(ch.Length, "certificate"))
		if wide {
			fmt.Fprint(c.Out, ch.Chain)
		}
	}
	c.draw.DrawStale(d.AsOf)
}
