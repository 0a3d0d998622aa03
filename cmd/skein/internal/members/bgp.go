package members

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/bgp/speaker"
)

// SpeakerCommand is `skein bgp-speaker`, which only the agent starts.
func (c *Commands) SpeakerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    speaker.Command + " SOCKET",
		Short:  "Announce virtual addresses to routers for the agent of this host",
		Hidden: true,
		Args:   session.Args("SOCKET"),
		RunE: func(cmd *cobra.Command, a []string) error {
			// A service manager may signal all processes of the agent's unit at once. The routes
			// have to stay until the agent has moved the addresses away.
			signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1)
			// Keepalives and BFD have to be punctual on a busy host. The process group has only
			// this process, and stands for all its threads.
			_ = syscall.Setpriority(syscall.PRIO_PGRP, os.Getpid(), -10)
			_ = os.WriteFile("/proc/self/comm", []byte("skein-bgp"), 0) // It would be "exe".
			_ = rights.Keep(rights.Speaker)                             // The agent has logged why this fails.
			return speaker.Run(context.WithoutCancel(cmd.Context()), a[0])
		},
	}
}
