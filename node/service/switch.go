package service

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/parent"
)

// Switch is a checked change of the service's user.
type Switch struct {
	*system
	unit   unit
	node   *config.Node
	to     rights.Account
	before *document.Status // It is nil if no agent responds.
}

// statusTimeout bounds one request to an agent that may just have started.
const statusTimeout = 30 * time.Second

// ErrNotRoot refuses a switch by another user, or from another host.
var ErrNotRoot = advice.Errorf("run it as root on that host, without --address", "only root can switch the user of a host")

// UnusablePaths has a line for each path that the new user could not use.
type UnusablePaths struct{ error }

// PlanSwitch checks that the service can run as a user. It changes nothing.
func (h Host) PlanSwitch(ctx context.Context, user string, parse NodeParser) (*Switch, error) {
	s := &Switch{system: h.system, unit: h.unit(ctx)}
	switch {
	case h.system == nil || !h.system.isRoot:
		return nil, ErrNotRoot
	case !s.unit.hasSwitch:
		return nil, advice.Errorf("install the units of this version. Without systemd, set "+rights.UserEnv+" in the agent's environment",
			"this host has no skein.service that reads %s", EnvironmentFile)
	case s.unit.unitUser != "":
		return nil, advice.Errorf("remove User=, StateDirectory= and AmbientCapabilities= from both units; `systemctl cat skein skein-guard` shows them",
			"skein.service has User=%s", s.unit.unitUser)
	}
	o, err := s.options(s.unit, h.File, user)
	if err != nil {
		return nil, advice.Explain(err)
	}
	s.to = o.User
	s.node, err = parse(h.File)
	if err != nil {
		return nil, err
	}
	configurations := []*config.Config{Configuration(s.node)}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	if _, err := s.agentUID(Socket(s.node)); err == nil {
		agent := client.New(Socket(s.node))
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
		err = s.checkSwitch(o, s.node, configurations...)
	}
	if err != nil {
		return nil, UnusablePaths{err}
	}
	return s, nil
}

var userLines = regexp.MustCompile(`(?m)^[ \t]*` + rights.UserEnv + `(_FALLBACK)?=.*\n?`)

// withUser returns an environment file that names the user, and keeps all other variables.
func withUser(text []byte, user string) []byte {
	return append([]byte(rights.UserEnv+"="+user+"\n"), userLines.ReplaceAll(text, nil)...)
}

// IsActive reports whether the service ran when the switch was planned.
func (s *Switch) IsActive() bool { return s.unit.isActive }

// Apply writes the user into EnvironmentFile, and restarts an active service. If the cluster is
// then less healthy, it switches back, also after ctx has ended.
func (s *Switch) Apply(ctx context.Context) (changed bool, err error) {
	text, err := os.ReadFile(s.environmentFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, advice.Explain(err)
	}
	previous := s.unit.user
	if s.owner(s.node.DataDir) == 0 {
		previous = "root"
	}
	if err := durable.WriteFile(s.environmentFile, withUser(text, s.to.Name), 0o644); err != nil {
		return false, advice.Explain(err)
	}
	if !s.unit.isActive {
		err = s.control(ctx, "try-restart", "skein-guard.service")
		if err == nil && s.to.UID == 0 { // An older version may start next, which cannot do this.
			err = s.returnData(s.node, s.to)
		}
		return s.unit.user != s.to.Name, err
	}
	if uid, err := s.agentUID(Socket(s.node)); err == nil && uid == s.to.UID {
		return s.unit.user != s.to.Name, nil
	}
	err = s.restart(ctx)
	if err == nil {
		err = s.awaitHealthy(ctx)
	}
	if err == nil {
		return true, nil
	}
	undo := durable.WriteFile(s.environmentFile, withUser(text, previous), 0o644)
	if undo == nil {
		undo = s.restart(context.WithoutCancel(ctx))
	}
	const hint = "its log has more: journalctl -u skein"
	if undo != nil {
		return false, advice.Errorf(hint, "run the service as %s: %v; switch back to %s: %v", s.to.Name, err, previous, undo)
	}
	return false, advice.Errorf(hint, "run the service as %s: %v; it runs as %s again", s.to.Name, err, previous)
}

// awaitHealthy waits until the agent has the new user, and the next host can be switched.
func (s *Switch) awaitHealthy(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		err = s.checkHealthy(context.WithoutCancel(ctx))
		if err == nil || !watch.Next(ctx, time.After(250*time.Millisecond)) {
			return err
		}
	}
}

func (s *Switch) checkHealthy(ctx context.Context) error {
	uid, err := s.agentUID(Socket(s.node))
	if err == nil && uid != s.to.UID {
		return fmt.Errorf("the agent runs as user %d", uid)
	}
	if err != nil || s.before == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	agent := client.New(Socket(s.node))
	defer agent.Close()
	now, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	isWorse := now.Verdict != s.before.Verdict && now.Verdict != document.OK && s.before.Verdict != document.Down
	lostQuorum := s.before.AsOf.Quorum && !now.AsOf.Quorum
	if isWorse || lostQuorum || healthyNodes(now) < healthyNodes(s.before) {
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
