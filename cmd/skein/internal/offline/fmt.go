package offline

import (
	"bytes"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// fmtDoc is what `fmt -o json` prints.
type fmtDoc struct {
	File      string `json:"file"`
	Formatted bool   `json:"formatted"` // it was in canonical form already
	Text      string `json:"text"`
}

func (c *Commands) FmtCommand() *cobra.Command {
	var write, check, diff, expanded bool
	cmd := &cobra.Command{
		Use:     "fmt FILE",
		Short:   "Format a configuration file",
		GroupID: session.GroupDaily,
		Long: `Format a configuration file and print it. Its meaning and its comments stay. With -w the file is overwritten. With --diff only the
difference is shown. With --check only the exit code says whether anything would change (2: yes). FILE may be a directory.

--expanded prints the frontends, routes and backends that short sites stand for. The result has the same meaning.`,
		Args: session.Args("FILE"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if write && check || write && diff || check && diff {
				return term.Usagef("use one of them", "-w, --check and --diff are mutually exclusive")
			}
			if write && a[0] == "-" {
				return term.Usagef("leave out -w to print it", "-w needs a file; standard input has none")
			}
			if !expanded && a[0] != "-" && inputfile.IsDirectory(a[0]) {
				return c.formatDirectory(a[0], write, check, diff)
			}
			name, text, err := c.ReadFile(a[0])
			if err != nil {
				return err
			}
			format := config.Format
			if expanded {
				format = config.Expand
			}
			out, found := format(name, text)
			if found.HasErrors() {
				c.PrintFound(found)
				return advice.Errorf("", "%s; nothing was changed", draw.Mistakes(name, found))
			}
			same := bytes.Equal(text, out)
			if write && !same {
				if err := session.ReplaceFile(a[0], out); err != nil {
					return advice.Explain(err)
				}
			}
			if err := c.showFmt(name, text, out, write, check, diff); err != nil {
				return err
			}
			if (check || diff) && !same {
				return term.Silent(term.ExitDifference)
			}
			return nil
		},
	}
	cmd.Flags().BoolVarP(&write, "write", "w", false, "overwrite the file")
	cmd.Flags().BoolVar(&check, "check", false, "only check whether the file is formatted")
	cmd.Flags().BoolVar(&diff, "diff", false, "show what would change")
	cmd.Flags().BoolVar(&expanded, "expanded", false, draw.ExpandedUsage)
	cmd.MarkFlagsMutuallyExclusive("expanded", "write")
	cmd.MarkFlagsMutuallyExclusive("expanded", "check")
	return cmd
}

func (c *Commands) showFmt(name string, text, out []byte, write, check, diff bool) error {
	same := bytes.Equal(text, out)
	return c.Present(term.View{
		Doc:  fmtDoc{File: name, Formatted: same, Text: string(out)},
		Draw: func(bool) { c.drawFmt(name, text, out, write, check, diff) },
		Names: func() []string {
			if same {
				return nil
			}
			return []string{name}
		},
	})
}

func (c *Commands) drawFmt(name string, text, out []byte, write, check, diff bool) {
	same := bytes.Equal(text, out)
	switch {
	case diff:
		c.drawDiff(name, text, out)
	case check && !same:
		fmt.Fprintf(c.Out, "%s is not formatted; `skein fmt -w %s` formats it\n", name, name)
	case write && !same:
		fmt.Fprintf(c.Out, "%s is written\n", name)
	case check || write:
	default:
		c.Out.Write(out)
	}
}

// drawDiff draws the difference of a file and its canonical form.
func (c *Commands) drawDiff(name string, from, to []byte) {
	c.draw.DrawHunks(name, name+" (canonical)", from, to)
}
