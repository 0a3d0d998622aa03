package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/base/privsep"
)

// Restart is the error of a node that an upgrade has left without a successor: the new binary has
// failed, and so has a new process of the running one. The log is closed and the addresses are
// released, so the process has to start again. A container's agent also restarts after a full disk.
type Restart struct {
	failed failedUpgrade
	why    error
}

func (r *Restart) Error() string { return "no new agent has taken over: " + r.why.Error() }
func (r *Restart) Unwrap() error { return r.why }

// failedEnv passes the failed upgrade to the restarted process.
const failedEnv = "SKEIN_FAILED_UPGRADE"

// Exec restarts this process with the running binary. It returns only if that fails.
func (r *Restart) Exec() error {
	text, err := json.Marshal(r.failed)
	if err != nil {
		return err
	}
	env := slices.DeleteFunc(os.Environ(), func(e string) bool {
		return strings.HasPrefix(e, successionEnv+"=") || strings.HasPrefix(e, failedEnv+"=")
	})
	if r.failed != (failedUpgrade{}) {
		env = append(env, failedEnv+"="+string(text))
	}
	if err := privsep.Exec(ownImage, env); err != nil {
		return fmt.Errorf("%w; restart the agent: %w", r, err)
	}
	return nil
}

// restartedAfter returns the upgrade that has made this agent restart, or nil.
func restartedAfter() *failedUpgrade {
	text, ok := os.LookupEnv(failedEnv)
	if !ok {
		return nil
	}
	os.Unsetenv(failedEnv) // Child processes must not get it.
	f := &failedUpgrade{}
	if json.Unmarshal([]byte(text), f) != nil {
		return nil
	}
	f.Restarted = true
	return f
}
