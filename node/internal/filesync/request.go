package filesync

import (
	"context"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// Request is what the caller of a reload has asked for. The zero value is a plain reload.
type Request struct {
	document.FilesRequest
	By string
}

// reload is a call of Follower.Reload on its way to Run.
type reload struct {
	Request
	answer chan []document.FileResult
}

// reason names the caller and the message for the history, or is empty for a plain reload. The
// author of the change stays this host's files: by that, every version recognizes a reload.
func (r Request) reason() string {
	switch {
	case r.IsPlain():
		return ""
	case r.Message == "":
		return "reloaded by " + r.By
	}
	return "reloaded by " + r.By + ": " + r.Message
}

// applyRequest returns the request that applies a configuration.
func (r Request) applyRequest(path string, text []byte, basedOn uint64) document.ApplyRequest {
	req := document.ApplyRequest{
		File: path, Text: string(text), BasedOn: &basedOn, Message: "from " + path,
		ConfirmSeconds: r.ConfirmSeconds, WatchSeconds: r.WatchSeconds, MustJudge: r.MustJudge,
	}
	if reason := r.reason(); reason != "" {
		req.Message += ", " + reason
	}
	return req
}

// withReasons gives the changes of certificates and secrets in ctx a reason. It has the warnings of
// their files, because no terminal shows those of a file that is applied automatically. As its
// reason they reach the history, the log, and the notes of an incident that follows.
func (r Request) withReasons(ctx context.Context, v *state.View, warnings []string) context.Context {
	reason := r.reasonWith(warnings)
	if reason == "" || !v.StoresAnnotations() {
		return ctx
	}
	return client.WithMessage(ctx, reason)
}

// reasonWith returns the reason and the warnings, as far as the history has room for them.
func (r Request) reasonWith(warnings []string) string {
	reasons := slices.DeleteFunc(append([]string{r.reason()}, warnings...), func(s string) bool { return s == "" })
	message := strings.Join(reasons, "; ")
	return strings.ToValidUTF8(message[:min(len(message), state.MaxMessage)], "")
}

// revisionWith returns the newest stored revision whose text has that sum, or 0.
func revisionWith(v *state.View, sum string) uint64 {
	for _, r := range slices.Backward(append(slices.Clone(v.Revisions), v.Revision)) {
		if textSum(r.Text) == sum {
			return r.Number
		}
	}
	return 0
}
