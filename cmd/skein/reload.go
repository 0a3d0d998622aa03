package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/node/upgrade"
)

// reloadDrain is how long established connections stay with the former process.
const reloadDrain = 5 * time.Minute

func (c *cli) reloadCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:     "reload",
		Short:   "Apply this host's changed configuration, certificates and node.hcl, without losing a connection",
		GroupID: groupFirst,
		Long: `Read node.hcl and the files that it names again. Connections and counters stay. It is what "systemctl reload skein" runs.
A changed configuration is applied to the whole cluster, with the checks of "skein apply".

A few settings of node.hcl need a new process, as in "skein node upgrade". That comes last, after all else is applied.
The command names them, and asks if there are TCP sessions. It never changes the version.

It exits with 1 if a file is refused, and with 2 if a port or program of node.hcl stays unusable, or if the agent would not
start again.`,
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) > 0 && given[0] != "" {
				return term.Usagef("`skein apply "+given[0]+"` changes the cluster's configuration; `skein reload` reads only node.hcl and the files that it names",
					"`skein reload` does not take %q", given[0])
			}
			return args()(cmd, given)
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return c.reloadHost(cmd.Context(), yes) },
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask if a new process would end TCP sessions")
	return cmd
}

// reloadHost applies the files first, so that they do not depend on a new process.
func (c *cli) reloadHost(ctx context.Context, yes bool) error {
	next, waiting, err := c.reloadNodeFile(ctx, yes)
	if e, ok := errors.AsType[*document.Error](err); ok && e.Forming {
		fmt.Fprintf(c.ErrOut, "The agent will read its files automatically, because %s\n", term.Clean(e.Message))
		return nil
	}
	if err != nil {
		return err
	}
	files, err := c.reloadFiles(ctx)
	if err != nil {
		return err
	}
	replaced, unfinished := c.finishReload(ctx, waiting, yes)
	next = cmp.Or(replaced, next)
	err = c.show(term.View{
		Doc: reloadDoc{next, files},
		Draw: func(bool) {
			fmt.Fprintf(c.Out, "%s reloaded node.hcl, and runs %s (process %d)\n", next.Node, next.To, next.PID)
			for _, f := range files {
				c.drawFile(f)
			}
		},
		Names: func() []string { return []string{next.Node} },
	})
	if err != nil {
		return err
	}
	c.warnOfOwnPaths(ctx)
	return cmp.Or(unfinished, c.reportFiles(ctx, files), c.reportUnusableSettings(ctx))
}

// finishReload starts a new process if changes wait for one. An update of the system's CAs is no
// edit by the operator, so it fails no reload, and keeps its alarm.
func (c *cli) finishReload(ctx context.Context, waiting []string, yes bool) (next *document.Successor, err error) {
	if len(waiting) > 0 {
		next, err = c.reloadByProcess(ctx, "The change of "+term.List(waiting)+" needs a new process", yes)
	}
	if err != nil && slices.Equal(waiting, []string{upgrade.TrustedCAs}) {
		fmt.Fprintf(c.ErrOut, "warning: connections to servers use the previous CAs until `skein reload --yes`: %s\n", term.Clean(err.Error()))
		return next, nil
	}
	if err != nil {
		fmt.Fprintf(c.ErrOut, "The error below concerns only the change of %s.\n", term.List(waiting))
	}
	return next, err
}

// unusableSettings are the codes of the alarms for a setting of node.hcl that is valid, and that
// the host cannot carry out.
var unusableSettings = []string{
	"admin_port_closed", "metrics_port_closed", "hook_cannot_run", "check_script_cannot_run", "start_blocked",
}

// reportUnusableSettings prints those alarms of the agent, and returns an error if there is one.
func (c *cli) reportUnusableSettings(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	own, err := c.node().Node(ctx)
	if err != nil {
		return fmt.Errorf("reloaded, but the agent does not respond: %w", err)
	}
	for _, a := range own.Alarms {
		if slices.Contains(unusableSettings, a.Code) {
			c.Complain(term.Clean(a.What), term.Clean(a.Hint))
			err = term.Silent(term.ExitDifference)
		}
	}
	return err
}

// reloadable returns the agent's report, or an error if a new process would be of another version.
// An agent needs a moment to notice a new binary. So if this command is of another version, it
// waits for that, unless it is the installed binary itself.
func (c *cli) reloadable(ctx context.Context) (*document.NodeReport, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for end := time.Now().Add(noticedWithin); ; time.Sleep(upgradeLook) {
		own, err := c.node().Node(ctx)
		if err != nil {
			return nil, fmt.Errorf("not reloaded: %w", err)
		}
		installed, other := own.Program, c.version != "" && c.version != own.Version
		if other && c.address == "" && isThisProgram(installed.Path) {
			installed = document.Program{Version: c.version, Differs: true}
		}
		switch {
		case installed.Problem != "":
			return nil, advice.Errorf("install a working binary, and try again", "not reloaded: the installed version is not known: %s", installed.Problem)
		case installed.Differs && (installed.Version != own.Version || installed.Level != own.Level):
			return nil, advice.Errorf("`skein cluster upgrade` changes the version, and reads node.hcl too. Or install "+own.Version+" again",
				"not reloaded: %s runs %s, and a reload would start the installed %s", own.Name, own.Version, installed.Version)
		case !other || time.Now().After(end):
			return own, nil
		}
	}
}

// isThisProgram reports whether the file at path is the binary of this process.
func isThisProgram(path string) bool {
	file, err := os.Stat(path)
	if err != nil {
		return false
	}
	own, err := os.Stat("/proc/self/exe")
	return err == nil && os.SameFile(own, file)
}

// reloadNodeFile has the agent apply what it can of node.hcl. It returns the process that has read
// the file, and the settings that wait for a new one.
func (c *cli) reloadNodeFile(ctx context.Context, yes bool) (_ *document.Successor, waiting []string, _ error) {
	ask, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	own, err := c.node().Node(ask)
	if err != nil {
		return nil, nil, fmt.Errorf("not reloaded: %w", err)
	}
	done, err := c.node().Reload(ask, document.ReloadRequest{Partly: true})
	if e, ok := errors.AsType[*document.Error](err); ok && e.Code == document.CodeNotFound {
		next, err := c.reloadByProcess(ctx, "The agent of "+own.Version+" reads node.hcl only in a new process", yes)
		return next, nil, err
	}
	if err != nil {
		return nil, nil, err
	}
	return &document.Successor{Node: own.Name, From: own.Version, To: own.Version, PID: own.PID}, done.NeedsProcess, nil
}

// reloadInPlace is reloadNodeFile for a command that has changed one setting, and leaves the others.
func (c *cli) reloadInPlace(ctx context.Context) error {
	_, waiting, err := c.reloadNodeFile(ctx, false)
	if len(waiting) > 0 {
		fmt.Fprintf(c.ErrOut, "The change of %s waits for `skein reload`.\n", term.List(waiting))
	}
	return err
}

func (c *cli) reloadByProcess(ctx context.Context, why string, yes bool) (*document.Successor, error) {
	own, err := c.reloadable(ctx)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(c.ErrOut, "%s, whose counters begin at zero.\n", why)
	c.warnOfSessions(own, reloadDrain)
	if sessionsOf(own).tcp > 0 && !yes {
		if err := c.Confirm(ctx, "replace the process?"); err != nil {
			return nil, err
		}
	}
	return c.replaceProcess(ctx, own.Name)
}

// replaceProcess replaces the process of a node that is reloadable. To the agent that is an
// upgrade, so the words of an error are changed here.
func (c *cli) replaceProcess(ctx context.Context, node string) (*document.Successor, error) {
	next, err := c.upgradeNode(ctx, node, reloadDrain, false)
	words := strings.NewReplacer("not upgraded to", "not reloaded with", "not upgraded", "not reloaded", "skein node upgrade "+node, "skein reload")
	var own *advice.Error
	var agents *document.Error
	switch {
	case errors.As(err, &own):
		own.What, own.Hint = words.Replace(own.What), words.Replace(own.Hint)
	case errors.As(err, &agents):
		agents.Message, agents.Hint = words.Replace(agents.Message), words.Replace(agents.Hint)
	}
	return next, err
}
