package members

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/service"
)

// clusterJoinCommand is `skein cluster join`.
func (c *Commands) clusterJoinCommand() *cobra.Command {
	var (
		host  newHost
		token string
	)
	cmd := &cobra.Command{
		Use: "join ADDRESS --token TOKEN", Annotations: session.Changing,
		Short: "Make this host a node of the cluster at ADDRESS",
		Long: `Make this host a node of the cluster at ADDRESS. If the host has no /etc/skein/node.hcl, the command writes it. With --start it
also starts the service. If the service runs, the command waits until the node votes. A host that is a node of that cluster
already stays one, whatever the token.`,
		Args: session.Args("ADDRESS"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if token == "" {
				return term.Usagef("run `skein cluster token` on a node of the cluster to get one", "`skein cluster join` needs --token")
			}
			if redact.Contains(a[0]) { // It would be looked up in the DNS.
				return term.Usagef("usage: "+cmd.UseLine(), "ADDRESS is a token")
			}
			host.named = cmd.Flags().Changed("config")
			at := strings.TrimSpace(a[0])
			conf, written, err := host.conf(c, at)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), 30*time.Second)
			defer cancel()
			if m, member := membershipOf(conf); member {
				if counted, _ := isMemberAt(ctx, conf, at); counted { // Otherwise the join says what is wrong.
					return c.stayMember(cmd.Context(), m, host.start)
				}
			}
			if !c.Machine() {
				fmt.Fprintf(c.ErrOut, "joining at %s ...\n", at)
			}
			id, err := node.Join(ctx, conf, at, token)
			if err != nil {
				if written {
					os.Remove(host.file)
				}
				return NotMember(err)
			}
			return c.becomeMember(membership{id, conf.Name}, func() error {
				if written {
					fmt.Fprintf(c.Out, "%s has the name and address of this host: %s, %s.\n", host.file, conf.Name, conf.Advertise)
				}
				fmt.Fprintf(c.Out, "%s is a node of cluster %s.\n", conf.Name, id)
				if host.start {
					if err := service.Enable(cmd.Context()); err != nil {
						return err
					}
				}
				if !agentComes(cmd.Context(), conf) {
					fmt.Fprintf(c.Out, "\nNext:\n  start it here  systemctl enable --now skein   (or: skein agent --config %s)\n", host.file)
					fmt.Fprintf(c.Out, "From three nodes on, it gets a vote a few seconds after that. `skein status` shows its state.\n")
					return nil
				}
				return c.awaitVote(cmd.Context(), conf)
			})
		},
	}
	host.flags(cmd)
	cmd.Flags().StringVar(&host.role, "role", "", "balancer, or witness: a node that votes and carries no traffic (default balancer)")
	cmd.Flags().StringVar(&token, "token", "", "what \"skein cluster token\" printed on a node of the cluster")
	return cmd
}

// voteWait is how long a node that has joined is waited for: its log may have to come over a slow line.
const voteWait = time.Minute

// agentComes reports whether the agent of this host runs, or is started again and again by the service manager until the host has joined.
func agentComes(ctx context.Context, conf *config.Node) bool {
	local := client.New(service.Socket(conf))
	defer local.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if _, err := os.Stat(service.Socket(conf)); err == nil { // a client would wait for a socket in a directory that has just changed
		if _, err := local.Nodes(ctx); err == nil {
			return true
		}
	}
	return service.IsActive(ctx)
}

// awaitVote shows what keeps this host from voting until it does.
func (c *Commands) awaitVote(ctx context.Context, conf *config.Node) error {
	ctx, cancel := context.WithTimeout(ctx, voteWait)
	defer cancel()
	local := client.New(service.Socket(conf))
	defer local.Close()
	said := ""
	waiting := c.Progress("waiting for it to become a voter")
	defer func() { waiting.Stop() }()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		why := "its agent does not respond yet"
		if s, err := local.Status(ctx); err == nil {
			var done string
			if done, why = votes(s, conf.Name); done != "" {
				waiting.Stop()
				fmt.Fprintln(c.Out, done)
				return nil
			}
		}
		if why != said && ctx.Err() == nil {
			waiting.Stop()
			waiting, said = c.Progress("waiting for it to become a voter: "+term.Clean(why)), why
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			waiting.Stop()
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				fmt.Fprintf(c.Out, "It is not a voter yet: %s. See `skein status`.\n", term.Clean(said))
				return nil
			}
			return ctx.Err()
		}
	}
}

// votes says that a node does what is expected of it, or else why not yet.
func votes(s *document.Status, name string) (done, why string) {
	i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == name })
	switch {
	case i < 0:
		return "", "it has not received the cluster's log yet"
	case s.Nodes[i].Voter:
		return "It is a voter.", ""
	case len(s.Nodes) < 3 && s.AsOf.Quorum && (s.Cluster.Pair != nil || s.Cluster.WithoutMajority == "serve"):
		return "It runs as one node of a pair.", ""
	case len(s.Nodes) < 3 && s.AsOf.Quorum:
		return "It runs. Two nodes have only one vote: for failover, join a third node, or apply a configuration with: cluster { without_majority = \"serve\" }", ""
	case s.Nodes[i].Waiting != nil && s.Nodes[i].Waiting.Why != "":
		return "", s.Nodes[i].Waiting.Why
	}
	return "", "the leader has not given a reason yet"
}
