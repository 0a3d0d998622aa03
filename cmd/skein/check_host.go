package main

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/hostcheck"
)

func (c *cli) checker() hostcheck.Checker {
	return hostcheck.Checker{NodeFile: c.host.File, IsRoot: os.Geteuid() == 0, UsesDNS: c.usesDNS, Service: c.host, Agent: c.node()}
}

// readHost runs a check of this host's files, and explains why it could not begin.
func (c *cli) readHost(ctx context.Context, check func(context.Context) (*hostcheck.Report, error)) (*hostcheck.Report, error) {
	if c.address != "" {
		return nil, term.Usagef("name a FILE, or run the command on that host", "without FILE, the command reads the files of this host, so it takes no --address")
	}
	r, err := check(ctx)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, term.Usagef("name the FILE, or write "+c.host.File, "this host has no %s", c.host.File)
	case err != nil:
		return nil, advice.Errorf("run the command with sudo", "%v", err)
	}
	return r, nil
}

// checkHost is `skein check` without arguments.
func (c *cli) checkHost(cmd *cobra.Command) error {
	r, err := c.readHost(cmd.Context(), c.checker().Check)
	if err != nil {
		return err
	}
	if r.Node != nil && r.Found.HasErrors() && !c.Machine() {
		return c.showCheck("this host", r.Found, "")
	}
	return c.showCheck(c.host.File, r.Found, validLines(r, c.host.File, r.Request.File))
}

// planHost is `skein plan` without arguments.
func (c *cli) planHost(cmd *cobra.Command) (*document.Plan, error) {
	r, err := c.readHost(cmd.Context(), c.checker().Read)
	switch {
	case err != nil:
		return nil, err
	case r.Found.HasErrors():
		return nil, c.refuseFile("this host", r.Found)
	case r.Config == nil:
		return nil, term.Usagef("name the FILE", "%s names no configuration", c.host.File)
	}
	return c.checker().Plan(cmd.Context(), r)
}

// warnOfOwnPaths prints the paths of the configuration that a reload has left unusable.
func (c *cli) warnOfOwnPaths(ctx context.Context) {
	if c.address == "" && c.namedSocket() == "" && !c.Machine() {
		n, _ := c.host.Read()
		c.PrintFound(c.checker().AfterReload(ctx, n))
	}
}
