package handler

import (
	"context"
	"errors"
	"fmt"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// What the node returns from a Proposer, so that callers can tell what went wrong. Others are reported as they are.
var (
	ErrNoLeader       = errors.New("the cluster has no leader")
	ErrUnknownOutcome = errors.New("the outcome of the write is unknown")
)

// AsError gives err a code.
func AsError(err error) *document.Error {
	var (
		e       *document.Error
		refused *state.Refusal
	)
	switch {
	case errors.As(err, &e):
		return e
	case errors.As(err, &refused):
		return refusal(refused)
	case errors.Is(err, ErrNoLeader):
		return document.Errorf(document.CodeNoQuorum, "read-only commands still work; `skein status` shows which nodes are down", "the cluster is read-only: %v", err)
	case errors.Is(err, ErrUnknownOutcome):
		return document.Errorf(document.CodeUnknownOutcome, "check with `skein status` or `skein show` whether the change was made, before you try again", "%v", err)
	case errors.Is(err, context.DeadlineExceeded):
		return document.Errorf(document.CodeNoQuorum, "check with `skein status` whether the change was made, before you try again", "timed out: %v", err)
	}
	return document.Errorf(document.CodeInternal, "", "%v", err)
}

// refusal says what the replicated state refused, in the words of an operator.
func refusal(r *state.Refusal) *document.Error {
	switch {
	case errors.Is(r, state.ErrStaleRevision):
		return &document.Error{
			Code: document.CodeStaleRevision, Revision: r.Result.Revision,
			Message: fmt.Sprintf("another configuration has been applied in the meantime: the current revision is %d", r.Result.Revision),
			Hint:    "see `skein show` and `skein plan FILE`, then apply again",
		}
	case errors.Is(r, state.ErrUnknownServer):
		return document.Errorf(document.CodeNotFound, "`skein server list` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownList):
		return document.Errorf(document.CodeNotFound, "`skein list show` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownMap):
		return document.Errorf(document.CodeNotFound, "`skein map list` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownNode):
		return document.Errorf(document.CodeNotFound, "`skein node list` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownCertificate):
		return document.Errorf(document.CodeNotFound, "`skein cert list` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownSecret):
		return document.Errorf(document.CodeNotFound, "`skein secret list` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownVIP):
		return document.Errorf(document.CodeNotFound, "`skein vip list` shows all", "%v", r)
	case errors.Is(r, state.ErrUnknownUser):
		return document.Errorf(document.CodeNotFound, "`skein user list` shows all", "%v", r)
	case errors.Is(r, state.ErrStaleEpoch):
		return document.Errorf(document.CodeConflict, "`skein vip list` shows where it is now", "it has been moved in the meantime: %v", r)
	case errors.Is(r, state.ErrInvalid):
		return document.Errorf(document.CodeBadRequest, "", "%v", r)
	case errors.Is(r, state.ErrNotFounded):
		return document.Errorf(document.CodeNoQuorum, "try again in a moment; `skein status` shows the state", "the agent has just started: %v yet", r)
	}
	return document.Errorf(document.CodeConflict, "", "%v", r)
}

// Outdated turns a write that the version of some node does not know into an answer.
func Outdated(err error) error {
	return document.Errorf(document.CodeConflict, "", "nothing was changed: %v", err)
}
