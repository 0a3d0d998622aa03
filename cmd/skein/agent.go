package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/inputfile"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/node"
	"github.com/skeinlb/skein/internal/node/nodefile"
	"github.com/skeinlb/skein/internal/node/upgrade"
)

// defaultNodeFile is where a host's own file is.
const defaultNodeFile = "/etc/skein/node.hcl"

// guardWait is how long an agent under a service manager waits for the guard, which is a unit of its own there and is started again
// when the last agent has ended it. A guard that the agent started instead would live in the agent's unit, without its real time.
// An overloaded host takes five seconds to start one.
const guardWait = 10 * time.Second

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
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := checkDrain(drain); err != nil {
				return err
			}
			c.serveLong()
			log := c.logger(verbose)
			if err := c.confineAgent(cmd.Context(), file, log); err != nil {
				return err
			}
			cmd.SetContext(untilParentEnds(cmd.Context(), log))
			defer func() {
				if err == nil && errors.Is(context.Cause(cmd.Context()), errParentEnded) {
					err = errParentEnded
				}
			}()
			inherited, err := upgrade.Inherit()
			if err != nil {
				return advice.Errorf("", "%v", err)
			}
			var conf *config.Node
			if inherited != nil {
				conf, err = c.nodeFile(file)
			} else {
				conf, err = c.awaitCluster(cmd.Context(), file, log)
			}
			if errors.Is(err, context.Canceled) {
				return nil
			}
			if err != nil {
				inherited.Refuse(err)
				return err
			}
			if inherited != nil {
				if err := inherited.CanTake(node.ClusterDir(conf)); err != nil {
					inherited.Refuse(err)
					return advice.Explain(err)
				}
				if err := inherited.Take(conf.Name, conf.DataDir, version().Version); err != nil {
					return advice.Errorf("", "%v", err)
				}
			}
			calmGC(cmd.Context())
			var wait time.Duration
			if c.Env("NOTIFY_SOCKET") != "" {
				wait = guardWait
			}
			n, err := node.Open(node.Options{
				HostRoot: os.DirFS("/"), ServesAsRoot: os.Geteuid() == 0 && c.Env("NOTIFY_SOCKET")+c.Env(rights.UserEnv) != "",
				Config: conf, Version: version().Version, Log: log, LogFare: c.log.State, RecentLog: c.log.Recent, File: file, GuardWait: wait,
				Program: upgrade.ProgramPath(os.Args[0]), Inherited: inherited, Serving: func() {
					if err := notifyFollows(); err != nil {
						log.Error("cannot notify the service manager of the new main PID", "err", err)
					}
				},
			})
			if errors.Is(err, node.ErrStartOver) {
				return c.startOver()
			}
			if errors.Is(err, node.ErrNoCluster) {
				return advice.Errorf("write members and secret_file into node.hcl, or use `skein cluster init` or `skein cluster join`. If this host was a member, its data is missing: is the file system of "+conf.DataDir+" mounted?",
					"this host does not belong to a cluster yet (%s has no identity)", conf.DataDir)
			}
			if err != nil {
				inherited.Refuse(err)
				return advice.Explain(err)
			}
			if inherited == nil {
				if err := notifyReady(); err != nil {
					return err
				}
			}
			defer onSignal(func(os.Signal) { n.ReopenLog() }, syscall.SIGUSR1, syscall.SIGHUP)()
			err = n.Run(cmd.Context(), drain)
			if errors.Is(err, node.ErrStartOver) && cmd.Context().Err() == nil {
				return c.startOver()
			}
			var anew *upgrade.Restart
			if errors.As(err, &anew) && cmd.Context().Err() == nil {
				c.log.Flush(lastLines)
				return anew.Exec()
			}
			return err
		},
	}
	nodeFileFlag(cmd, &file)
	cmd.Flags().DurationVar(&drain, "drain", 30*time.Second, "how long open requests may last after SIGTERM")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "enable debug logging")
	return cmd
}

// startOver replaces this process by a new agent. It returns only if that fails.
func (c *cli) startOver() error {
	c.log.Flush(lastLines)
	if privsep.Parent() != nil { // The parent stays, and has the running version.
		return privsep.Exec(rights.OwnImage(), os.Environ())
	}
	return syscall.Exec(upgrade.ProgramPath(os.Args[0]), os.Args, os.Environ())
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
			if err := c.confineGuard(log); err != nil {
				return err
			}
			return node.RunGuard(cmd.Context(), log, version().Version)
		},
	}
}

func nodeFileFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "config", defaultNodeFile, "the configuration file of this host")
}

// awaitCluster returns this host's node.hcl once the host is a member. A waiting service counts as
// started, because a script may start the hosts one after the other.
func (c *cli) awaitCluster(ctx context.Context, path string, log *slog.Logger) (*config.Node, error) {
	conf, err := c.parseNodeFile(path)
	if err != nil {
		return nil, err
	}
	c.keepRights(rights.Root, log)
	defer onSignal(func(os.Signal) {}, syscall.SIGUSR1, syscall.SIGHUP)() // There is no access log yet.
	waited := false
	conf, err = node.AwaitCluster(ctx, path, conf, log, func(why string) {
		waited = notify("READY=1\nSTATUS=waiting to join the cluster: "+term.Clean(why)) == nil
	})
	if waited {
		err = errors.Join(err, notify("STATUS="))
	}
	if err != nil && ctx.Err() == nil {
		return nil, advice.Explain(err)
	}
	return conf, err
}

// nodeFile reads this host's node.hcl, with the name and the address that it may leave out.
func (c *cli) nodeFile(path string) (*config.Node, error) {
	conf, err := c.parseNodeFile(path)
	if err != nil {
		return nil, err
	}
	if err := nodefile.Complete(conf); err != nil {
		return nil, advice.Explain(err)
	}
	return conf, nil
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
		return nil, advice.Errorf("", "%s", firstError(diags))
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
				if err := startService(cmd.Context()); err != nil {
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
