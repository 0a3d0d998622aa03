package service

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/skeinlb/skein/admin/advice"
)

// Enable has systemd start the agent, now and at each boot, and waits until it serves.
func Enable(ctx context.Context) error {
	out, err := systemctl(ctx, "enable", "--now", "skein.service")
	if err == nil {
		return nil
	}
	hint := "its log has the reason: journalctl -u skein"
	if _, err := systemctl(ctx, "cat", "skein.service"); err != nil {
		hint = "this host is a node now, but no running systemd has the unit skein.service: install the package, then `systemctl enable --now skein`. Or run `skein agent`"
	}
	return advice.Errorf(hint, "start the service: %v: %s", err, out)
}

// IsActive reports whether systemd runs the agent, or is starting it.
func IsActive(ctx context.Context) bool {
	out, _ := systemctl(ctx, "is-active", "skein.service") // It fails in any state but "active".
	lines := strings.Split(out, "\n")
	return slices.Contains(lines, "active") || slices.Contains(lines, "activating")
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// restart stops the agent first, which needs its guard to hand the VIPs over.
func (s *system) restart(ctx context.Context) error {
	return errors.Join(
		s.control(ctx, "stop", "skein.service"),
		s.control(ctx, "restart", "skein-guard.service"),
		s.control(ctx, "start", "skein.service"))
}

func (s *system) control(ctx context.Context, verb, unit string) error {
	if out, err := s.systemctl(ctx, verb, unit); err != nil {
		return fmt.Errorf("systemctl %s %s: %w: %s", verb, unit, err, out)
	}
	return nil
}
