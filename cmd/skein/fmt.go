package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/base/inputfile"
)

// fmtDoc is what `fmt -o json` prints.
type fmtDoc struct {
	File      string `json:"file"`
	Formatted bool   `json:"formatted"` // it was in canonical form already
	Text      string `json:"text"`
}

const expandedUsage = "print the long form of short sites"

func (c *cli) fmtCommand() *cobra.Command {
	var write, check, diff, expanded bool
	cmd := &cobra.Command{
		Use:     "fmt FILE",
		Short:   "Format a configuration file",
		GroupID: groupDaily,
		Long: `Format a configuration file and print it. Its meaning and its comments stay. With -w the file is overwritten. With --diff only the
difference is shown. With --check only the exit code says whether anything would change (2: yes). FILE may be a directory.

--expanded prints the frontends, routes and backends that short sites stand for. The result has the same meaning.`,
		Args: args("FILE"),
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
			name, text, err := c.readFile(a[0])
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
				return advice.Errorf("", "%s; nothing was changed", mistakes(name, found))
			}
			same := bytes.Equal(text, out)
			if write && !same {
				if err := replaceFile(a[0], out); err != nil {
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
	cmd.Flags().BoolVar(&expanded, "expanded", false, expandedUsage)
	cmd.MarkFlagsMutuallyExclusive("expanded", "write")
	cmd.MarkFlagsMutuallyExclusive("expanded", "check")
	return cmd
}

func (c *cli) showFmt(name string, text, out []byte, write, check, diff bool) error {
	same := bytes.Equal(text, out)
	return c.show(term.View{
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

func (c *cli) drawFmt(name string, text, out []byte, write, check, diff bool) {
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

// replaceFile replaces the text of the file at path, and keeps its mode and owner.
func replaceFile(path string, text []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return durable.Replace(path, info.Mode().Perm(), func(w io.Writer) error {
		f, isFile := w.(*os.File)
		if owner, known := info.Sys().(*syscall.Stat_t); isFile && known {
			_ = f.Chown(int(owner.Uid), int(owner.Gid)) // Only root may give a file away.
		}
		_, err := w.Write(text)
		return err
	})
}

// drawDiff draws the difference of a file and its canonical form.
func (c *cli) drawDiff(name string, from, to []byte) {
	c.drawHunks(name, name+" (canonical)", from, to)
}

// drawHunks draws the difference of two texts, with the lines around it.
func (c *cli) drawHunks(nameFrom, nameTo string, from, to []byte) {
	p := term.Painter(c.Color(c.OutTTY))
	hunks := diffLines(from, to)
	if len(hunks) == 0 {
		return
	}
	fmt.Fprintf(c.Out, "%s\n%s\n", p.Paint(term.Strong, "--- "+nameFrom), p.Paint(term.Strong, "+++ "+nameTo))
	for _, h := range hunks {
		fmt.Fprintln(c.Out, p.Paint(term.Dim, h.head()))
		for _, l := range h.lines {
			tn := term.Plain
			switch l[0] {
			case '+':
				tn = term.Good
			case '-':
				tn = term.Bad
			}
			fmt.Fprintln(c.Out, p.Paint(tn, l))
		}
	}
}
