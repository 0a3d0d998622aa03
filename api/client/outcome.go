package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/skeinlb/skein/api/document"
)

// Outcome records whether requests have changed something. The zero value has seen no request.
type Outcome struct {
	Changed   bool   // one of them has
	Unchanged string // why the last one that has not had nothing to do
}

type outcomeKey struct{}

// WithOutcome returns a context whose requests are recorded in o. They must not run concurrently.
func WithOutcome(ctx context.Context, o *Outcome) context.Context {
	return context.WithValue(ctx, outcomeKey{}, o)
}

func noteOutcome(req *http.Request, resp *http.Response) {
	o, _ := req.Context().Value(outcomeKey{}).(*Outcome)
	if o == nil || req.Method == http.MethodGet {
		return
	}
	if why, _ := url.PathUnescape(resp.Header.Get(document.UnchangedHeader)); why != "" {
		o.Unchanged = why
	} else if resp.StatusCode/100 == 2 {
		o.Changed = true
	}
}
