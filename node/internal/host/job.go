package host

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/config"
)

// Job is one run of a program of node.hcl.
type Job struct {
	config.Program
	Env         []string
	IsScript    bool // An argument that names a variable is replaced by its value.
	IsHook      bool // What it has started keeps running if it succeeds. A parent decides that itself.
	SplitOutput bool // The standard output goes to Result.Stdout.
}

// Result is what a Job has done.
type Result struct {
	Started        bool // An error is the program's own failure, or its timeout.
	Output, Stdout string
}

// Digest names a program to the parent. Unlike the label of its block, it cannot select a command
// that an operator has written into node.hcl, but not loaded yet.
func Digest(p config.Program) string {
	// Without a group, the text is the one that the parent of a previous version computes.
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %d%s", p.Command, p.User, p.Timeout, p.Group)))
}

// Run runs the job to its end, by the parent if this process has one.
func (j Job) Run(ctx context.Context) (Result, error) {
	if privsep.Parent() == nil {
		return j.runHere(ctx)
	}
	// The parent applies the timeout. This one is for a parent that hangs.
	bounded, cancel := context.WithTimeout(ctx, j.Timeout+2*endGrace)
	defer cancel()
	q := privsep.Request{Op: privsep.OpRun, Name: Digest(j.Program), Env: j.Env, SplitOutput: j.SplitOutput}
	r, err := privsep.Parent().Run(bounded, q)
	if r.Started && err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return Result{Started: r.Started, Output: r.Output, Stdout: r.Stdout}, err
}

// startError is why a program could not be started.
type startError struct{ error }

func (e startError) Unwrap() error { return e.error }

func (startError) Is(target error) bool { return target == ErrNotStarted }

func (j Job) runHere(ctx context.Context) (r Result, err error) {
	if j.IsScript {
		j.Program = withValues(j.Program, j.Env)
	}
	var stdout *tail
	if j.SplitOutput {
		stdout = &tail{}
	}
	r.Output, err = j.run(ctx, stdout)
	r.Started = !errors.Is(err, ErrNotStarted)
	if err == nil && stdout != nil {
		r.Stdout = stdout.String()
	}
	return r, err
}
