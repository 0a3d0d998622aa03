package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// Exit codes are a promise to scripts. Every error has one, wrapped or not.
func TestExitCodes(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want int
	}{
		{nil, 0},
		{term.Silent(2), 2},
		{errors.New("anything"), 1},
		{advice.Errorf("", "no"), 1},
		{term.Usagef("", "no"), 3},
		{&document.Error{Code: document.CodeInvalidConfig}, 1},
		{&document.Error{Code: document.CodeNotFound}, 1},
		{&document.Error{Code: document.CodeConflict}, 1},
		{&document.Error{Code: document.CodeInternal}, 1},
		{&document.Error{Code: document.CodeBadRequest}, 3},
		{&document.Error{Code: document.CodeDenied}, 4},
		{&client.Unreachable{Where: "x", Err: errors.New("y")}, 4},
		{&document.Error{Code: document.CodeNoQuorum}, 5},
		{&document.Error{Code: document.CodeStaleRevision}, 5},
		{&document.Error{Code: document.CodeUnknownOutcome}, 5},
		{&client.Unreachable{Where: "x", Err: context.Canceled}, 1}, // interrupted, not unreachable
		{context.DeadlineExceeded, 1},
	} {
		var out bytes.Buffer
		c := &Session{Terminal: term.Terminal{Out: &out, ErrOut: &out, Env: func(string) string { return "" }}}
		if got := c.ExitCode(tt.err); got != tt.want {
			t.Errorf("%v: exit code %d, want %d", tt.err, got, tt.want)
		}
		if tt.err == nil {
			continue
		}
		if got := c.ExitCode(fmt.Errorf("wrapped: %w", tt.err)); got != tt.want {
			t.Errorf("wrapped %v: exit code %d, want %d", tt.err, got, tt.want)
		}
	}
}
