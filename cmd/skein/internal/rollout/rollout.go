// Package rollout carries out the commands that take several steps: reload, upgrade, drain and
// rehearse. It sends the requests, waits until their effect shows, and returns a result. The
// caller draws that result, and chooses the exit code.
package rollout

import (
	"context"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// Operator is the person or script that follows a rollout.
type Operator interface {
	Notef(format string, args ...any)
	Progress(what string) *term.Progress
	// Confirm returns an error unless the answer is yes.
	Confirm(ctx context.Context, question string) error
}

// Cluster is a cluster as one command reaches it.
type Cluster struct {
	Operator
	Agent   *client.Client
	Version string // of this command; "": unknown
	Socket  string // of the agent; "": it is reached over the network
}
