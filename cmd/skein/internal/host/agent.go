package host

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/service"
)

// AgentCommand is `skein agent`: a node of a cluster.
func (c *Commands) AgentCommand() *cobra.Command {
	var file string
	var drain time.Duration
	var verbose bool
	cmd := &cobra.Command{
		Use:     "agent",
		GroupID: session.GroupNode,
		Short:   "Run this host's node of the cluster",
		Long: `Run this host's node of the cluster, in the foreground. With members in node.hcl, it joins or creates the cluster
automatically. Otherwise run "skein cluster init" or "skein cluster join" first.
The agent starts the guard, the process that holds the VIPs, unless it is already running.

SIGTERM moves VIPs and leadership to other nodes, waits for open requests to finish, and exits. To replace
the running version without a stop, use "skein node upgrade". After a log rotation, SIGUSR1 or SIGHUP reopens the access log.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkDrain(drain); err != nil {
				return err
			}
			c.ServeLong()
			agent := service.Agent{
				Host: c.Host, File: file, Parse: c.ParseNodeFile, Version: c.Version, Drain: drain,
				Log: c.logger(verbose), LogWriter: c.Log,
			}
			return agent.Run(cmd.Context())
		},
	}
	session.NodeFileFlag(cmd, &file)
	cmd.Flags().DurationVar(&drain, "drain", 30*time.Second, "how long open requests may last after SIGTERM")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "enable debug logging")
	return cmd
}

// GuardCommand is `skein guard`: started by the agent or by the service manager, hardly ever by hand.
func (c *Commands) GuardCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "guard",
		Short:  "Hold virtual addresses for the agent of this host",
		Hidden: true,
		Long: `Hold virtual addresses for the agent of this host: one small process per network namespace, which an agent
finds automatically. It needs no configuration. SIGTERM releases everything that it holds.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.ServeLong()
			log := c.logger(false)
			if err := c.Host.ConfineGuard(log); err != nil {
				return err
			}
			return node.RunGuard(cmd.Context(), log, c.Version)
		},
	}
}
