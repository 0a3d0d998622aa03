package host

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
)

// maxRunningScripts bounds the processes that checks of servers have at one time.
const maxRunningScripts = 256

// Scripts are the programs of node.hcl that check servers. Any goroutine may use them.
type Scripts struct {
	byName  watch.Value[map[string]config.Program]
	running chan struct{}
}

// NewScripts returns those of a host.
func NewScripts(all []*config.Script) *Scripts {
	s := &Scripts{running: make(chan struct{}, maxRunningScripts)}
	s.Set(all)
	return s
}

// Set replaces the scripts. Those that run go on.
func (s *Scripts) Set(all []*config.Script) {
	byName := map[string]config.Program{}
	for _, c := range all {
		byName[c.Name] = c.Program
	}
	s.byName.Set(byName)
}

// Ready returns why the script could not run now, or nil.
func (s *Scripts) Ready(name string) error {
	p, ok := s.byName.Get()[name]
	if !ok {
		return fmt.Errorf("node.hcl has no script %q", name)
	}
	return Ready(p)
}

// Run runs a script. An argument that is "$NAME" of a variable in env is replaced by its value; parts of arguments are not, since a shell may read
// them. failed is the exit status and last output of a script that has failed, and err is why it could not be started.
func (s *Scripts) Run(ctx context.Context, name string, env []string) (failed string, err error) {
	p, ok := s.byName.Get()[name]
	if !ok {
		return "", s.Ready(name)
	}
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	default: // waiting would use up the server's timeout
		return "", fmt.Errorf("%d scripts are running already", maxRunningScripts)
	}
	said, err := Run(ctx, withValues(p, env), env)
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) || err != nil && ctx.Err() != nil {
		return failure(said, err), nil
	}
	return "", err
}

// Output runs a script as Run does, and returns the last line of its standard output.
func (s *Scripts) Output(ctx context.Context, name string, env []string) (string, error) {
	p, ok := s.byName.Get()[name]
	if !ok {
		return "", s.Ready(name)
	}
	stdout := &tail{}
	said, err := run(ctx, withValues(p, env), env, stdout)
	if err != nil {
		return "", explainFailure(p, said, err)
	}
	return lastLine(stdout.String()), nil
}

func withValues(p config.Program, env []string) config.Program {
	p.Command = slices.Clone(p.Command)
	for _, variable := range env {
		key, value, _ := strings.Cut(variable, "=")
		for i, argument := range p.Command {
			if argument == "$"+key {
				p.Command[i] = value
			}
		}
	}
	return p
}
