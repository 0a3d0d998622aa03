package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/inputfile"
	"github.com/skeinlb/skein/internal/node"
	"github.com/skeinlb/skein/internal/service"
)

// defaultNodeFile is where a host's own file is.
const defaultNodeFile = "/etc/skein/node.hcl"

// agentCommand is `skein agent`: a node of a cluster.
func (c *cli) agentCommand() *cobra.Command {
	var file string
	var drain time.Duration
	var verbose bool
	cmd := &cobra.Command{
		Use:     "agent",
		GroupID: groupNode,
		Short:   "Run this host's node of the cluster",
		Long: `Run this host's node of the cluster, in the foreground. With members in node.hcl, it joins or creates the cluster
automatically. Otherwise run "skein cluster init" or "skein cluster join" first.
The agent starts the guard, the process that holds the VIPs, unless it is already running.

SIGTERM moves VIPs and leadership to other nodes, waits for open requests to finish, and exits. To replace
the running version without a stop, use "skein node upgrade". After a log rotation, SIGUSR1 or SIGHUP reopens the access log.`,
		Args: args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkDrain(drain); err != nil {
				return err
			}
			c.serveLong()
			agent := service.Agent{
				Host: c.host, File: file, Parse: c.parseNodeFile, Version: version().Version, Drain: drain,
				Log: c.logger(verbose), LogWriter: c.log,
			}
			return agent.Run(cmd.Context())
		},
	}
	nodeFileFlag(cmd, &file)
	cmd.Flags().DurationVar(&drain, "drain", 30*time.Second, "how long open requests may last after SIGTERM")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "enable debug logging")
	return cmd
}

// guardCommand is `skein guard`: started by the agent or by the service manager, hardly ever by hand.
func (c *cli) guardCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "guard",
		Short:  "Hold virtual addresses for the agent of this host",
		Hidden: true,
		Long: `Hold virtual addresses for the agent of this host: one small process per network namespace, which an agent
finds automatically. It needs no configuration. SIGTERM releases everything that it holds.`,
		Args: args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.serveLong()
			log := c.logger(false)
			if err := c.host.ConfineGuard(log); err != nil {
				return err
			}
			return node.RunGuard(cmd.Context(), log, version().Version)
		},
	}
}

func nodeFileFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "config", defaultNodeFile, "the configuration file of this host")
}

// nodeFile reads this host's node.hcl, with the name and the address that it may leave out.
func (c *cli) nodeFile(path string) (*config.Node, error) {
	return service.NodeParser(c.parseNodeFile).Complete(path)
}

// parseNodeFile reads a node.hcl and prints what is wrong with it.
func (c *cli) parseNodeFile(path string) (*config.Node, error) {
	text, err := inputfile.Read(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, advice.Errorf(fmt.Sprintf("write %s as node.hcl.example beside it shows; --config names another file",
			defaultNodeFile), "there is no %s", path)
	}
	if err != nil {
		return nil, advice.Explain(fmt.Errorf("read the configuration file of this host: %w", err))
	}
	conf, diags := config.ParseNode(path, text)
	c.PrintFound(diags)
	if diags.HasErrors() {
		return nil, advice.Errorf("", "%s", service.FirstError(diags))
	}
	return conf, nil
}

// clusterInitCommand is `skein cluster init`.
func (c *cli) clusterInitCommand() *cobra.Command {
	var host newHost
	cmd := &cobra.Command{
		Use: "init", Annotations: changing,
		Short: "Create a cluster with this host as its first node",
		Long: `Create a cluster with this host as its first node. If the host has no /etc/skein/node.hcl, the command writes it.
With --start it also starts the service, and prints the command for the next host. On an existing node it changes nothing.`,
		Args: args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			host.named = cmd.Flags().Changed("config")
			conf, written, err := host.conf(c, "")
			if err != nil {
				return err
			}
			if m, member := membershipOf(conf); member {
				if err := checkNotRemoved(cmd.Context(), conf, m); err != nil {
					return err
				}
				return c.stayMember(cmd.Context(), m, host.start)
			}
			id, err := node.Found(conf)
			if err != nil {
				if written {
					os.Remove(host.file)
				}
				return notMember(err)
			}
			return c.becomeMember(membership{id, conf.Name}, func() error {
				if written {
					fmt.Fprintf(c.Out, "%s has the name and address of this host: %s, %s.\n", host.file, conf.Name, conf.Advertise)
				}
				fmt.Fprintf(c.Out, "Cluster %s is created; %s is its first node.\n\n", id, conf.Name)
				if len(conf.Members) > 0 && !host.start {
					fmt.Fprintln(c.Out, "A waiting agent now continues. If none is running: systemctl enable --now skein")
					fmt.Fprintln(c.Out, "The other listed hosts join automatically.")
					return nil
				}
				if !host.start {
					fmt.Fprintf(c.Out, "Next:\n  start it here           systemctl enable --now skein   (or: skein agent --config %s)\n", host.file)
					fmt.Fprintf(c.Out, "  add the next host       skein cluster token            (prints the command for that host)\n")
					return nil
				}
				if err := service.Enable(cmd.Context()); err != nil {
					return err
				}
				if c.Machine() { // A program would not use the token.
					return nil
				}
				t, err := firstToken(cmd.Context(), conf)
				if err != nil {
					return err
				}
				c.drawToken(t)
				fmt.Fprintf(c.Out, "Then apply a configuration: skein apply FILE%s\n", exampleFile())
				return nil
			})
		},
	}
	host.flags(cmd)
	return cmd
}

// exampleFile names the example that packages bring along, where it is there.
func exampleFile() string {
	const path = "/etc/skein/edge.hcl.example"
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return " (" + path + " is an example)"
}

// notMember is why a host has not become a member, with what to do about it where the error does not say that itself.
func notMember(err error) error {
	var (
		unreached *net.OpError
		unknown   *net.DNSError
	)
	switch {
	case errors.Is(err, node.ErrMember):
		return advice.Errorf("start its agent: systemctl start skein. To leave that cluster: `skein node remove NAME` on another node, then stop the agent here and move that directory away", "%v", err)
	case errors.Is(err, node.ErrPin):
		return advice.Errorf("give the address of a member of the token's cluster, or run `skein cluster token` on a member of this one", "%v", err)
	case errors.As(err, &unknown), errors.As(err, &unreached), errors.Is(err, context.DeadlineExceeded):
		return advice.Errorf("check that the agent of a member runs there, and that its port (normally 7940/tcp) is open to this host. `skein cluster token` prints its address", "%v", err)
	}
	return advice.Explain(err)
}
