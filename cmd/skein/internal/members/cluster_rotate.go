package members

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

const (
	rotationLook = 200 * time.Millisecond
	// rotationStall is how long the command waits without any progress.
	rotationStall = 2 * time.Minute
)

func (c *Commands) clusterRotateCommand() *cobra.Command {
	var yes, follow bool
	cmd := &cobra.Command{
		Use: "rotate", Annotations: session.Recorded,
		Short: "Rotate all cluster keys without downtime",
		Long: `Replace the cluster's CA, the key of each node, the seal key, and the keys of gossip, heartbeats and session tickets, while the
cluster serves. Join tokens and users' sessions become invalid, and clients of the admin port need the new ca.crt.
Once all nodes run 0.13.0 or later, a rotation also rules out a downgrade to 0.12.0.

The rotation continues if the command is interrupted. --follow shows its progress. A node that is down gets new keys when it returns.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !yes && !follow {
				fmt.Fprintln(c.ErrOut, "Join tokens and user sessions become invalid, and clients of the admin port need the new ca.crt. Traffic is not affected.")
				if err := c.Confirm(cmd.Context(), "rotate the cluster's keys?"); err != nil {
					return err
				}
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), session.ChangeTimeout)
			defer cancel()
			ask := c.Agent().Rotate
			if follow {
				ask = c.Agent().Rotation
			}
			r, err := ask(ctx)
			if err == nil && follow && r.Number == 0 {
				return advice.Errorf("to rotate them: skein cluster rotate", "the keys of this cluster were never rotated")
			}
			if err == nil && follow {
				fmt.Fprintln(c.ErrOut, "the last rotation began at", r.Began.Local().Format(time.DateTime))
			}
			if err == nil {
				r, err = c.awaitRotation(cmd.Context(), r)
			}
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   r,
				Draw:  func(bool) { c.drawRotation(r) },
				Names: func() []string { return r.Pending },
			})
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&follow, "follow", false, "do not start a rotation; wait for the last one and show its result")
	return cmd
}

// awaitRotation prints each step of a rotation until it has ended.
func (c *Commands) awaitRotation(ctx context.Context, r *document.Rotation) (*document.Rotation, error) {
	const hint = "the rotation continues in the background; `skein cluster rotate --follow` shows its progress, and `skein status` any problem"
	said, since := "", time.Now()
	for r.Step != "" {
		if line := rotationStep(r); line != said {
			said, since = line, time.Now()
			fmt.Fprintln(c.ErrOut, line)
		}
		if time.Since(since) > rotationStall {
			return nil, advice.Errorf(hint, "no progress for %s: %s", rotationStall, said)
		}
		select {
		case <-time.After(rotationLook):
		case <-ctx.Done():
			return nil, advice.Errorf(hint, "interrupted while %s", said)
		}
		look, cancel := context.WithTimeout(ctx, session.ChangeTimeout)
		now, err := c.Agent().Rotation(look)
		cancel()
		if err != nil {
			return nil, advice.Errorf(hint, "the rotation has begun, but cannot be followed: %v", err)
		}
		if now.Number >= r.Number {
			r = now
		}
	}
	return r, nil
}

func rotationStep(r *document.Rotation) string {
	switch {
	case r.Step == "node_keys" && len(r.Pending) > 0:
		return "replacing the key and the certificate of " + term.List(r.Pending)
	case r.Step == "stored_values":
		return "sealing stored keys and secrets again, and replacing the keys of tickets and sessions"
	}
	return "replacing the seal key, and the keys of gossip and heartbeats"
}

func (c *Commands) drawRotation(r *document.Rotation) {
	fmt.Fprintln(c.Out, "The cluster's keys are rotated. Distribute the new cluster/ca.crt to clients of the admin port.")
	for _, name := range r.Pending {
		fmt.Fprintf(c.Out, "%s is down, and rotates its key when it returns. Until then the key on its disk is valid. If that disk is lost: skein node remove %s\n", name, name)
	}
	if r.Exposed {
		fmt.Fprintln(c.Out, "A node was removed meanwhile, and has some of the new keys. Replace them again: skein cluster rotate")
	}
	if lines := exposureLines(&r.Known); len(lines) > 0 {
		fmt.Fprintln(c.Out, "If an old disk may be compromised, also replace:")
		c.drawExposure(lines)
	}
}

// drawRemovedDisk says what the disk of a removed node still has.
func (c *Commands) drawRemovedDisk(r *document.Removed) {
	if r.Known == nil {
		return
	}
	fmt.Fprintln(c.Out, "Its disk still has valid keys. If it may be compromised, replace in this order:")
	c.drawExposure(append([]string{"the cluster's CA and seal key: skein cluster rotate"}, exposureLines(r.Known)...))
}

func (c *Commands) drawExposure(lines []string) {
	for _, line := range lines {
		fmt.Fprintln(c.Out, "  "+line)
	}
}

func exposureLines(e *document.Exposure) (lines []string) {
	const most = 10
	add := func(what string, names []string, command string) {
		if len(names) > most {
			names = append(names[:most:most], fmt.Sprintf("%d more", len(names)-most))
		}
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf("%s %s: %s", what, term.Clean(term.List(names)), command))
		}
	}
	add("the key of certificate", e.Certificates, "skein cert import")
	add("the key of the account at", e.Accounts, "skein cert rekey")
	if e.LocalRoot {
		lines = append(lines, "the key of the internal CA: skein cert root --replace")
	}
	add("the key of certificate", e.Managed, "skein cert renew")
	add("secret", e.Secrets, "skein secret set")
	add("the password, which is stored as a hash, of", e.Users, "skein user password")
	return lines
}
