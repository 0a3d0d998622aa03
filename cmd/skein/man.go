package main

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
)

// manCommand is `skein man`, for those who package skein.
func manCommand(c *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "Write the manual pages of all commands",
		Hidden: true,
		Long:   "Write the manual pages of all commands into DIR, one for each: skein.1, skein-status.1 and so on.",
		Args:   session.Args("DIR"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if err := os.MkdirAll(a[0], 0o755); err != nil {
				return advice.Explain(err)
			}
			root := cmd.Root()
			toMarkdown(root)
			header := &doc.GenManHeader{Source: "skein " + c.Version, Manual: "skein"}
			if err := doc.GenManTree(root, header, a[0]); err != nil {
				return advice.Explain(err)
			}
			return nil
		},
	}
}

// toMarkdown rewrites the plain help texts of cmd and its subcommands, because cobra/doc reads them
// as Markdown. Indented lines stay as they are.
func toMarkdown(cmd *cobra.Command) {
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, "[", `\[`).Replace
	var long strings.Builder
	indented := false
	for line := range strings.Lines(cmd.Long) {
		if now := line[0] == ' ' || line[0] == '\t'; now != indented && line != "\n" {
			indented = now
			long.WriteString("\n")
		}
		if indented {
			long.WriteString("    " + line)
		} else {
			long.WriteString(escape(line))
		}
	}
	cmd.Long, cmd.DisableAutoGenTag = long.String(), true
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) { f.Usage = escape(f.Usage) })
	for _, sub := range cmd.Commands() {
		toMarkdown(sub)
	}
}
