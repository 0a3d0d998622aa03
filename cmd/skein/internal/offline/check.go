package offline

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/hostcheck"
)

// checkDoc is what `check -o json` prints.
type checkDoc struct {
	File        string                `json:"file"`
	OK          bool                  `json:"ok"`
	Diagnostics []document.Diagnostic `json:"diagnostics"`
}

func (c *Commands) CheckCommand() *cobra.Command {
	var isNode bool
	cmd := &cobra.Command{
		Use:     "check [FILE]",
		Short:   "Find all errors in this host's files, or in one file",
		GroupID: session.GroupFirst,
		Long: `Find all errors in one run, each with its line and a hint. The command needs no agent and changes nothing.

Without FILE it checks whether this host could reload and restart, like "nginx -t": node.hcl, the files that it names, and
every path with the rights of the service. Run it with sudo. If the agent runs, it also asks whether the cluster would refuse the change.

FILE is a configuration, a node.hcl, a directory with both, or "-" for standard input. It may be meant for another host, so
paths that this host cannot use are only warnings.`,
		Args: session.Args("[FILE]"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if len(a) == 0 {
				return c.checkHost(cmd)
			}
			return c.checkPath(cmd.Context(), a[0], isNode)
		},
	}
	cmd.Flags().BoolVar(&isNode, "node", false, "FILE is the node.hcl of one host, whatever its name and content")
	return cmd
}

func (c *Commands) checkPath(ctx context.Context, path string, isNode bool) error {
	inside := filepath.Join(path, "node.hcl")
	if isNode && inputfile.IsDirectory(path) {
		path = inside
	}
	name, text, err := c.ReadFile(path)
	if err != nil {
		return err
	}
	found, valid := c.checkText(ctx, name, text, isNode)
	if text, err := inputfile.Read(inside); err == nil && !isNode {
		more, line := c.checkText(ctx, inside, text, true)
		found, valid = append(found, more...), valid+line
	}
	return c.showCheck(name, found, valid)
}

// checkText returns the findings of a file, and the line that says that it is valid.
func (c *Commands) checkText(ctx context.Context, name string, text []byte, isNode bool) (found config.Diagnostics, valid string) {
	r := c.proposer.Checker().File(ctx, name, text, isNode)
	return r.Found, validLines(r, name, name)
}

// validLines has a line for each file of a report that could be parsed.
func validLines(r *hostcheck.Report, nodeFile, configuration string) (lines string) {
	if r.Node != nil {
		lines = validLine(nodeFile, describeNode(r.Node))
	}
	if r.Config != nil {
		lines += validLine(configuration, draw.Contents(r.Config))
	}
	return lines
}

func validLine(name, what string) string { return name + " is valid: " + what + "\n" }

func describeNode(n *config.Node) string {
	if n.Name == "" {
		return fmt.Sprintf("%s, %s", term.Count(len(n.Members), "member"), n.Role)
	}
	return fmt.Sprintf("node %q, %s", n.Name, n.Role)
}

// showCheck prints the findings, and valid if none is an error.
func (c *Commands) showCheck(name string, found config.Diagnostics, valid string) error {
	doc := checkDoc{File: name, OK: !found.HasErrors(), Diagnostics: document.Diagnostics(found)}
	if !c.Machine() {
		c.PrintFound(found)
		if !doc.OK {
			return advice.Errorf("", "%s", draw.Mistakes(name, found))
		}
	}
	err := c.Present(term.View{Doc: doc, Draw: func(bool) { fmt.Fprint(c.Out, valid) }, Names: func() []string { return []string{name} }})
	if err == nil && !doc.OK {
		return term.Silent(term.ExitFailed)
	}
	return err
}
