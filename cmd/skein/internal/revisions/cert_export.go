package revisions

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// exportDoc is what `cert export -o json` prints.
type exportDoc struct {
	Name       string   `json:"name"`
	File       string   `json:"file"`
	Algorithms []string `json:"algorithms"`
}

func (c *Commands) certExportCommand() *cobra.Command {
	var algorithm string
	cmd := &cobra.Command{
		Use:   "export NAME FILE",
		Short: "Write a certificate with its chain and private key to a file",
		Long: `Write an imported or ordered certificate to a new PEM file that only its owner can read: the chain, then the private key, which is not
encrypted. With "-" as FILE it goes to standard output. "skein cert import", HAProxy and nginx read this format.

If the name has several kinds of key, the file has all of them. For other programs than skein, choose one with --key.

The command works only through the socket of a node, and leaves a line in that node's audit log.`,
		Args:              session.Args("NAME", "FILE"),
		ValidArgsFunction: c.completeCertImport,
		RunE: func(cmd *cobra.Command, a []string) error {
			if a[1] == "-" && c.Machine() {
				return term.Usagef("give a file, or leave -o out", "standard output cannot have both the certificate and -o %s", c.Output)
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			exported, err := c.Agent().ExportCertificate(ctx, a[0])
			if err != nil {
				return err
			}
			doc := exportDoc{Name: exported.Name, File: a[1]}
			var text []byte
			var stored []string
			for _, p := range exported.Pairs {
				stored = append(stored, p.Algorithm)
				if algorithm == "" || algorithm == p.Algorithm {
					text = append(text, p.Chain+p.Key...)
					doc.Algorithms = append(doc.Algorithms, p.Algorithm)
				}
			}
			if len(text) == 0 {
				return advice.Errorf("it has "+term.List(stored), "certificate %q has no key of the kind %q", doc.Name, algorithm)
			}
			if doc.File == "-" {
				_, err := c.Out.Write(text)
				return err
			}
			if err := session.CreateFile(doc.File, text, 0o600); err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: doc,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s has certificate %q with %s (%s), not encrypted\n", doc.File, doc.Name, term.Count(len(doc.Algorithms), "private key"), term.List(doc.Algorithms))
				},
				Names: func() []string { return []string{doc.File} },
			})
		},
	}
	cmd.Flags().StringVar(&algorithm, "key", "", "export only the chain with this key type: ecdsa, ed25519, mldsa, mtc or rsa")
	return cmd
}
