package propose

import (
	"context"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

// MessageParameter is accepted by every route that is audited.
var MessageParameter = handler.Parameter{Name: "message", About: "the reason, for the history and the audit log"}

type MessageKey struct{}

// MessageOf returns the reason that the client has given for a request, or "".
func MessageOf(ctx context.Context) string {
	message, _ := ctx.Value(MessageKey{}).(string)
	return strings.ToValidUTF8(message[:min(len(message), state.MaxMessage)], "") // conceal may have lengthened it.
}

// MessageIn reads the message of a request. One that cannot be stored is refused before anything is changed.
func (s *Proposer) MessageIn(r *http.Request) (string, error) {
	message := r.URL.Query().Get(MessageParameter.Name)
	if message == "" {
		return "", nil
	}
	s.Started(r.Context())
	switch v := s.opts.Views.Get(); {
	case len(message) > state.MaxMessage:
		return "", document.Errorf(document.CodeBadRequest, "", "the message has %d bytes; the maximum is %d", len(message), state.MaxMessage)
	case !utf8.ValidString(message):
		return "", document.Errorf(document.CodeBadRequest, "", "the message is not valid UTF-8")
	case v.Founded() && !v.StoresAnnotations():
		return "", document.Errorf(document.CodeConflict, "leave the message out, or upgrade all nodes: `skein cluster upgrade`",
			"the cluster is at level %d, which cannot store a message for this change; nothing was changed", v.Level())
	}
	return s.concealer.Text(message), nil
}

// withMessage adds the request's message to a command.
func withMessage(ctx context.Context, cmd state.Command) state.Command {
	message := MessageOf(ctx)
	if message == "" {
		return cmd
	}
	a, ok := cmd.(state.Annotated)
	if !ok {
		a.Command = cmd
	}
	a.Why = message
	return a
}

// WithReason makes message the reason of the changes in ctx.
func WithReason(ctx context.Context, message string) context.Context {
	return context.WithValue(ctx, MessageKey{}, message)
}
