package client

import (
	"context"
	"net/http"
)

type messageKey struct{}

// WithMessage returns a context whose requests give a reason for their changes. The history and the audit log store it.
func WithMessage(ctx context.Context, message string) context.Context {
	return context.WithValue(ctx, messageKey{}, message)
}

func addMessage(req *http.Request) {
	if message, _ := req.Context().Value(messageKey{}).(string); message != "" && req.Method != http.MethodGet {
		q := req.URL.Query()
		q.Set("message", message)
		req.URL.RawQuery = q.Encode()
	}
}
