package members

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/service"
)

// clusterInitCommand is `skein cluster init`.
func (c *Commands) clusterInitCommand() *cobra.Command {
	var host newHost
	cmd := &cobra.Command{
		Use: "init", Annotations: session.Changing,
		Short: "Create a cluster with this host as its first node",
		Long: `Create a cluster with this host as its first node. If the host has no /etc/skein/node.hcl, the command writes it.
With --start it also starts the service, and prints the command for the next host. On an existing node it changes nothing.`,
		Args: session.Args(),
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
				return NotMember(err)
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

// NotMember is why a host has not become a member, with what to do about it where the error does not say that itself.
func NotMember(err error) error {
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
