package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// maxRunningScripts bounds the processes that checks of servers have at one time.
const maxRunningScripts = 256

// Scripts are the programs of node.hcl that check servers. Any goroutine may use them.
type Scripts struct {
	byName  watch.Value[map[string]config.Program]
	running chan struct{}

	// mu guards the following.
	mu          sync.Mutex
	startErrors map[string]error // of the last attempt, by name
}

// NewScripts returns those of a host.
func NewScripts(all []*config.Script) *Scripts {
	s := &Scripts{running: make(chan struct{}, maxRunningScripts), startErrors: map[string]error{}}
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

// ErrNotStarted is in the chain of the error of a script that could not be started.
var ErrNotStarted = errors.New("the script could not be started")

// StartError returns why the last attempt to start the script has failed, or nil. It never waits.
func (s *Scripts) StartError(name string) error {
	if _, ok := s.byName.Get()[name]; !ok {
		return noScript(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.startErrors[name]
}

func noScript(name string) error { return fmt.Errorf("node.hcl has no script %q", name) }

// attempt runs a script, and records whether it has started.
func (s *Scripts) attempt(ctx context.Context, name string, j Job) (Result, error) {
	j.IsScript = true
	r, err := j.Run(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case r.Started:
		delete(s.startErrors, name)
	case !errors.Is(ctx.Err(), context.Canceled): // A check that was removed has not failed.
		s.startErrors[name] = err
	}
	return r, err
}

// Ready returns why the script could not run, for a configuration that does not use it yet.
func (s *Scripts) Ready(name string) error {
	p, ok := s.byName.Get()[name]
	if !ok {
		return noScript(name)
	}
	return Ready(p)
}

// Run runs a script. An argument that is "$NAME" of a variable in env is replaced by its value; parts of arguments are not, since a shell may read
// them. failed is the exit status and last output of a script that has failed, and err is why it could not be started.
func (s *Scripts) Run(ctx context.Context, name string, env []string) (failed string, err error) {
	p, ok := s.byName.Get()[name]
	if !ok {
		return "", startError{noScript(name)}
	}
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	default: // waiting would use up the server's timeout
		return "", fmt.Errorf("%d scripts are running already", maxRunningScripts)
	}
	r, err := s.attempt(ctx, name, Job{Program: p, Env: env})
	if r.Started && err != nil {
		return failure(r.Output, err), nil
	}
	return "", err
}

// Output runs a script as Run does, and returns the last line of its standard output.
func (s *Scripts) Output(ctx context.Context, name string, env []string) (string, error) {
	p, ok := s.byName.Get()[name]
	if !ok {
		return "", startError{noScript(name)}
	}
	r, err := s.attempt(ctx, name, Job{Program: p, Env: env, SplitOutput: true})
	switch {
	case !r.Started:
		return "", startError{err}
	case err != nil:
		return "", explainFailure(p, r.Output, err)
	}
	return lastLine(r.Stdout), nil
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
