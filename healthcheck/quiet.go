package healthcheck

import (
	"context"
	"errors"
	"time"
)

// loginRefused is the answer of a server that runs, but does not admit a check that has no password.
// That says nothing about applications, so the server counts as healthy.
type loginRefused struct{ why string }

func (r loginRefused) Error() string { return r.why }

// loginPause is how long a refused login is not repeated.
const loginPause = time.Hour

// sparing returns a probe that uses login until the server refuses it. Servers log and count such
// refusals, and some punish them, so quiet takes over for loginPause or until it fails.
func sparing(login, quiet probe) probe {
	var refusal string
	var until time.Time
	return func(ctx context.Context) (string, error) {
		if time.Now().Before(until) {
			if _, err := quiet(ctx); err != nil {
				until = time.Time{}
				return "", err
			}
			return refusal, nil
		}
		said, err := login(ctx)
		if r := (loginRefused{}); errors.As(err, &r) {
			refusal, until = "it responds, but the check cannot log in: "+r.why, time.Now().Add(loginPause)
			return refusal, nil
		}
		return said, err
	}
}
