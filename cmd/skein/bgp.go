package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/network/speaker"
)

// speakerCommand is `skein bgp-speaker`, which only the agent starts.
func speakerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    speaker.Command + " SOCKET",
		Short:  "Announce virtual addresses to routers for the agent of this host",
		Hidden: true,
		Args:   args("SOCKET"),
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

// bgpTable draws the BGP sessions of all nodes.
func bgpTable(nodes []document.NodeStatus, ago func(time.Time) string) *term.Table {
	t := term.NewTable("ROUTER", "NODE", "STATE", "SINCE", "ADDRESS", "AS", "BFD", "ROUTES")
	for _, n := range nodes {
		if n.Report == nil || n.Report.BGP == nil {
			continue
		}
		for _, p := range n.Report.BGP.Peers {
			state, note := term.Toned(term.Good, "established"), term.Plain
			if !p.Established {
				state, note = term.Toned(term.Bad, "connecting"), term.Bad
			}
			t.Row(p.Name, n.Name, state, ago(p.Since), p.Address, fmt.Sprint(p.ASN), p.BFD, fmt.Sprint(p.Routes))
			if p.Error != "" {
				t.Note(note, "last error: "+term.Clean(p.LastError()))
			}
		}
	}
	return t
}
