package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"github.com/skeinlb/skein/api"
)

// versionOf asks a binary for its version, and for the newest level of commands that it applies.
func versionOf(ctx context.Context, binary string) (version string, level int, err error) {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "version", "-o", "json")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil && ctx.Err() != nil {
		return "", 0, fmt.Errorf("ask %s for its version: no answer within %v, and the host may be overloaded; it is asked again", binary, readyWithin)
	}
	if err != nil {
		return "", 0, fmt.Errorf("ask %s for its version: %w", binary, plainStart(err))
	}
	var v struct {
		Version  string `json:"version"`
		Level    int    `json:"level"`
		MaxLevel int    `json:"max_level"` // from level 4 on
	}
	if err := json.Unmarshal(out, &v); err != nil || v.Version == "" {
		return "", 0, fmt.Errorf("ask %s for its version: its answer is not that of skein", binary)
	}
	return v.Version, max(1, v.Level, v.MaxLevel), nil
}

// plainStart says in plain words why a program could not be started, without its path, which whoever reads this has read already.
func plainStart(err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	switch {
	case errors.Is(err, syscall.ENOEXEC):
		return fmt.Errorf("it is not a program for %s/%s: %w", runtime.GOOS, runtime.GOARCH, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("it is not an executable file: %w", err)
	}
	return err
}

// noteFailed has the report name the attempt before this process, if there was one.
func (n *Node) noteFailed(f *failedUpgrade) {
	if f == nil {
		return
	}
	n.onDisk.Update(func(p api.Program) api.Program {
		p.Failed = &api.FailedUpgrade{PID: f.PID, Version: f.Version, Why: f.Why, At: f.At, Restarted: f.Restarted}
		return p
	})
}

// upgradeError says what to do about an upgrade that was refused.
func upgradeError(err error, node string) error {
	hint := ""
	var unwilling problem
	switch {
	case errors.Is(err, errEnding):
		hint = "wait until its agent has ended, then start it: it runs the installed version"
	case errors.Is(err, ErrMoving):
		hint = "try again when they have ended: `skein vip list` shows their number"
	case errors.Is(err, errBehind):
		hint = "correct the cause, or apply a configuration that works on this node; `skein status` shows when it is in force"
	case errors.Is(err, errGuard):
		hint = fmt.Sprintf("`skein node drain %s`, then on that host `systemctl restart skein-guard skein`, then `skein node enable %s`", node, node)
	case errors.Is(err, errFar):
		hint = "install the former version there and restart that guard: `skein node drain NODE`, then on that host `systemctl restart skein-guard skein`, then `skein node enable NODE`. Then upgrade"
	case errors.Is(err, errOld):
		hint = "install the version that the cluster runs there, or a newer one"
	case errors.Is(err, errName):
		hint = fmt.Sprintf("write name = %q in node.hcl, and try again. To give the node another name, remove it and join again", node)
	case errors.Is(err, errDataDir):
		hint = "write the former data_dir in node.hcl, and try again. To move the data, stop the agent first"
	case errors.Is(err, errData):
		hint = "correct that on the node's host, and try again. Do not restart the agent before that: it could not start again"
	case errors.Is(err, errAddress):
		hint = "correct node.hcl on the node's host or free the port, and try again"
	case errors.As(err, &unwilling):
		hint = "correct that on the node's host, and try again; its agent's log has more"
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, errSuccessor):
		hint = "install a working binary there, and try again; `skein node show " + node + "` shows the installed one"
	}
	return api.UpgradeRefused(hint, err)
}
