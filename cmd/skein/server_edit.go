package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
)

const editHelp = `The command changes the configuration's text and applies it. If somebody else applies another
configuration at the same time, it is refused and nothing changes. If you keep the configuration in a file, update that with "skein show > FILE".`

func (c *cli) serverAddCommand() *cobra.Command {
	var weight int
	var message string
	cmd := &cobra.Command{
		Use:   "add BACKEND/SERVER ADDRESS",
		Short: "Add a server to the configuration",
		Long:  "Add a server to the configuration, after the other servers of the backend. " + editHelp,
		Args:  args("BACKEND/SERVER", "ADDRESS"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if weight < 0 || weight > 256 {
				return usagef("", "weight %d is not between 1 and 256", weight)
			}
			return c.editServers(cmd, a[0], message, "server "+a[0]+" added", func(text []byte, backend, server string) ([]byte, error) {
				return config.AddServer(text, backend, server, a[1], weight)
			})
		},
	}
	cmd.Flags().IntVar(&weight, "weight", 0, "its share of requests, 1 to 256 (default: the backend's)")
	cmd.Flags().StringVarP(&message, "message", "m", "", "a comment for the history")
	return cmd
}

func (c *cli) serverRemoveCommand() *cobra.Command {
	var message string
	cmd := &cobra.Command{
		Use:               "remove BACKEND/SERVER",
		Short:             "Remove a server from the configuration",
		Long:              `Remove a server from the configuration. To let its clients finish, type "skein server drain" first. ` + editHelp,
		Args:              args("BACKEND/SERVER"),
		ValidArgsFunction: c.complete(1, c.serverNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			return c.editServers(cmd, a[0], message, "server "+a[0]+" removed", config.RemoveServer)
		},
	}
	cmd.Flags().StringVarP(&message, "message", "m", "", "a comment for the history")
	return addYes(cmd)
}

// editServers changes the configuration's text and applies it.
func (c *cli) editServers(cmd *cobra.Command, name, message, done string, edit func(text []byte, backend, server string) ([]byte, error)) error {
	backend, server, both := strings.Cut(name, "/")
	if !both || backend == "" || server == "" {
		return usagef("write it as shop/web4", "%q is not the name of a backend and a server", name)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), applyTimeout)
	defer cancel()
	now, err := c.node().Config(ctx)
	if err != nil {
		return err
	}
	text, err := edit([]byte(now.Text), backend, server)
	if err != nil {
		return failf("`skein server list` shows all; `skein show > FILE` and `skein apply FILE` change the rest", "%v", err)
	}
	conf, found := config.ParseFile("configuration", text)
	if conf == nil {
		c.printFound(found)
		return failf("", "the configuration would not be valid; nothing was changed")
	}
	if message == "" {
		message = done
	}
	base := now.Revision.Number
	doc := applyDoc{Revision: base, BasedOn: base, Changes: difference(now, conf), Nodes: []api.NodeApplied{}}
	if !c.machine() {
		c.drawApplying(doc.Changes)
	}
	return c.apply(cmd, &doc, api.ApplyRequest{File: "configuration", Text: string(conf.Text), BasedOn: &base, Message: message})
}
