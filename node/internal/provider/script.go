package provider

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/skeinlb/skein/node/internal/host"
)

// errNoScript is in the chain of the error of a script that is missing, or may not be run.
var errNoScript = fmt.Errorf("%w", errRefused)

// script is a provider that a program of node.hcl reaches.
type script struct {
	target
	node    string
	scripts *host.Scripts
}

// run returns the last line that the program has printed on its standard output.
func (s script) run(ctx context.Context, action string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.provider.Timeout, fmt.Errorf("killed after %v", s.provider.Timeout))
	defer cancel()
	out, err := s.scripts.Output(ctx, s.provider.Script, []string{
		"SKEIN_ACTION=" + action, "SKEIN_ADDRESS=" + s.address.String(), "SKEIN_NODE=" + s.node, "SKEIN_VIP=" + s.vip,
	})
	if errors.Is(err, host.ErrNotStarted) {
		return "", fmt.Errorf("%w: %w", errNoScript, err)
	}
	if err != nil {
		return "", fmt.Errorf("%s of script %s has failed: %w", action, s.provider.Script, err)
	}
	return out, nil
}

func (s script) Owner(ctx context.Context) (mine bool, owner string, err error) {
	owner, err = s.run(ctx, "owner")
	switch owner = strings.TrimSpace(owner); {
	case err != nil:
		return false, "", err
	case owner == "":
		return false, "no host", nil
	case strings.EqualFold(owner, s.node):
		return true, "", nil
	}
	return false, owner, nil
}

func (s script) Take(ctx context.Context) error {
	_, err := s.run(ctx, "take")
	return err
}

func (s script) Test(ctx context.Context) error {
	_, err := s.run(ctx, "owner")
	return err
}
