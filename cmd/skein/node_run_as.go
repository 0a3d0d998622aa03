package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/parent"
	"github.com/skeinlb/skein/internal/watch"
)

// runAsDoc is what `node run-as -o json` prints.
type runAsDoc struct {
	User    string `json:"user"`
	Changed bool   `json:"changed"`
}

func (c *cli) nodeRunAsCommand() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "run-as USER",
		Short: "Switch this host's service to the user skein, or back to root",
		Long: `Switch this host's service to the user skein, or back to root. The command first checks every path in node.hcl and in the
configuration. If the user could not use one, it lists them and changes nothing.

It then writes ` + serviceEnvironment + ` and restarts the service, whose VIPs move to other nodes. It waits until the cluster is as
healthy as before, and otherwise switches back. Switch one host at a time.`,
		Args:      args("USER"),
		ValidArgs: []string{"skein", "root"},
		RunE: func(cmd *cobra.Command, a []string) error {
			s, err := c.planUserSwitch(cmd.Context(), a[0])
			if err != nil {
				return err
			}
			doc, verb := runAsDoc{User: a[0]}, "can run"
			if !dryRun {
				verb = "will start"
				if s.service.isActive {
					verb = "runs"
				}
				doc.Changed, err = s.apply(cmd.Context())
			}
			if err != nil {
				return err
			}
			return c.show(term.View{
				Doc:   doc,
				Draw:  func(bool) { _, _ = fmt.Fprintf(c.Out, "The service %s as %s.\n", verb, doc.User) },
				Names: func() []string { return []string{doc.User} },
			})
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only check")
	return cmd
}

// userSwitch is a checked change of the service's user.
type userSwitch struct {
	service service
	node    *config.Node
	to      rights.Account
	before  *document.Status // It is nil if no agent responds.
}

func (c *cli) planUserSwitch(ctx context.Context, user string) (*userSwitch, error) {
	s := &userSwitch{service: findService(ctx)}
	switch {
	case c.address != "" || os.Geteuid() != 0:
		return nil, advice.Errorf("run it as root on that host, without --address", "only root can switch the user of a host")
	case !s.service.hasSwitch:
		return nil, advice.Errorf("install the units of this version. Without systemd, set "+rights.UserEnv+" in the agent's environment",
			"this host has no skein.service that reads %s", serviceEnvironment)
	case s.service.unitUser != "":
		return nil, advice.Errorf("remove User=, StateDirectory= and AmbientCapabilities= from both units; `systemctl cat skein skein-guard` shows them",
			"skein.service has User=%s", s.service.unitUser)
	}
	o, err := s.service.options(c.host.file, user)
	if err != nil {
		return nil, advice.Explain(err)
	}
	s.to = o.User
	s.node, err = c.parseNodeFile(c.host.file)
	if err != nil {
		return nil, err
	}
	configurations := []*config.Config{configurationOf(s.node)}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	if answers(socketOf(s.node)) {
		agent := client.New(socketOf(s.node))
		defer agent.Close()
		s.before, _ = agent.Status(ctx) // An agent that waits for its cluster has none.
		if doc, err := agent.Config(ctx); err == nil {
			active, _ := config.Parse("the active configuration", []byte(doc.Text))
			configurations = append(configurations, active)
		}
	}
	if s.to.UID == 0 {
		err = parent.CheckNoLinks(s.node.DataDir)
	} else {
		err = parent.CheckSwitch(o, s.node, configurations...)
	}
	if err != nil {
		for line := range strings.SplitSeq(err.Error(), "\n") {
			_, _ = fmt.Fprintln(c.ErrOut, term.Clean(line))
		}
		return nil, advice.Errorf("correct these paths, and try again", "the service cannot run as %s; nothing was changed", user)
	}
	return s, nil
}

var userLines = regexp.MustCompile(`(?m)^[ \t]*` + rights.UserEnv + `(_FALLBACK)?=.*\n?`)

// withUser returns an environment file that names the user, and keeps all other variables.
func withUser(text []byte, user string) []byte {
	return append([]byte(rights.UserEnv+"="+user+"\n"), userLines.ReplaceAll(text, nil)...)
}

func (s *userSwitch) apply(ctx context.Context) (changed bool, err error) {
	text, err := os.ReadFile(serviceEnvironment)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, advice.Explain(err)
	}
	previous := s.service.user
	if parent.Owner(s.node.DataDir) == 0 {
		previous = "root"
	}
	if err := durable.WriteFile(serviceEnvironment, withUser(text, s.to.Name), 0o644); err != nil {
		return false, advice.Explain(err)
	}
	if !s.service.isActive {
		err = systemctl(ctx, "try-restart", "skein-guard.service")
		if err == nil && s.to.UID == 0 { // An older version may start next, which cannot do this.
			err = returnData(s.node, s.to)
		}
		return s.service.user != s.to.Name, err
	}
	if uid, err := agentUID(socketOf(s.node)); err == nil && uid == s.to.UID {
		return s.service.user != s.to.Name, nil
	}
	err = restartService(ctx)
	if err == nil {
		err = s.awaitHealthy(ctx)
	}
	if err == nil {
		return true, nil
	}
	undo := durable.WriteFile(serviceEnvironment, withUser(text, previous), 0o644)
	if undo == nil {
		undo = restartService(context.WithoutCancel(ctx))
	}
	const hint = "its log has more: journalctl -u skein"
	if undo != nil {
		return false, advice.Errorf(hint, "run the service as %s: %v; switch back to %s: %v", s.to.Name, err, previous, undo)
	}
	return false, advice.Errorf(hint, "run the service as %s: %v; it runs as %s again", s.to.Name, err, previous)
}

// awaitHealthy waits until the agent has the new user, and the next host can be switched.
func (s *userSwitch) awaitHealthy(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		err = s.checkHealthy(context.WithoutCancel(ctx))
		if err == nil || !watch.Next(ctx, time.After(250*time.Millisecond)) {
			return err
		}
	}
}

func (s *userSwitch) checkHealthy(ctx context.Context) error {
	uid, err := agentUID(socketOf(s.node))
	if err == nil && uid != s.to.UID {
		return fmt.Errorf("the agent runs as user %d", uid)
	}
	if err != nil || s.before == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	agent := client.New(socketOf(s.node))
	defer agent.Close()
	now, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	isWorse := now.Verdict != s.before.Verdict && now.Verdict != document.OK && s.before.Verdict != document.Down
	if isWorse || healthyNodes(now) < healthyNodes(s.before) {
		return fmt.Errorf("the cluster is less healthy than before: %s", strings.Join(now.Reasons, "; "))
	}
	return nil
}

func healthyNodes(s *document.Status) (count int) {
	for _, n := range s.Nodes {
		if n.Alive && n.Report != nil && n.Report.Guard.Fit {
			count++
		}
	}
	return count
}

// restartService stops the agent first, which needs its guard to hand the VIPs over.
func restartService(ctx context.Context) error {
	return errors.Join(
		systemctl(ctx, "stop", "skein.service"),
		systemctl(ctx, "restart", "skein-guard.service"),
		systemctl(ctx, "start", "skein.service"))
}

func systemctl(ctx context.Context, verb, unit string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", verb, unit).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s %s: %w: %s", verb, unit, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// agentUID returns the user of the process that listens at a socket.
func agentUID(socket string) (uid int, err error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, unix.Close(fd)) }()
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: socket}); err != nil {
		return 0, fmt.Errorf("connect to %s: %w", socket, err)
	}
	peer, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, err
	}
	return int(peer.Uid), nil
}
