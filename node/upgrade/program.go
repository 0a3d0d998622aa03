package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/watch"
)

// versionOf asks a binary for its version, and for the newest level of commands that it applies.
func versionOf(ctx context.Context, binary string) (version string, level int, err error) {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "version", "-o", "json")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil && ctx.Err() != nil {
		return "", 0, fmt.Errorf("ask %s for its version: no response within %v, and the host may be overloaded; it is asked again", binary, readyWithin)
	}
	if err != nil {
		return "", 0, fmt.Errorf("ask %s for its version: %w", binary, explainStart(err))
	}
	var v struct {
		Version  string `json:"version"`
		Level    int    `json:"level"`
		MaxLevel int    `json:"max_level"` // from level 4 on
	}
	if err := json.Unmarshal(out, &v); err != nil || v.Version == "" {
		return "", 0, fmt.Errorf("ask %s for its version: its response is not that of skein", binary)
	}
	return v.Version, max(1, v.Level, v.MaxLevel), nil
}

// explainStart gives the reason why a program could not be started in plain words, without its
// path.
func explainStart(err error) error {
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

// noteFailed adds a failed attempt to the status.
func (u *Upgrader) noteFailed(f *failedUpgrade) {
	if f == nil {
		return
	}
	u.onDisk.Update(func(p document.Program) document.Program {
		p.Failed = &document.FailedUpgrade{PID: f.PID, Version: f.Version, Why: f.Why, At: f.At, Restarted: f.Restarted}
		return p
	})
}

// statEvery is how often the installed binary is looked at.
const statEvery = time.Second

// retryMost bounds the doubling pause before a binary is asked for its version again.
const retryMost = time.Minute

// watchProgram finds the version of the installed binary. One that has failed is asked again: the
// host may have been too busy, or the file not executable yet.
func (u *Upgrader) watchProgram(ctx context.Context) {
	var known os.FileInfo
	var wait time.Duration // after the last failure; 0: there was none
	var again time.Time
	var poll watch.Timer
	for {
		info, err := privsep.Stat(u.Program)
		other := err == nil && (known == nil || !os.SameFile(known, info) || !known.ModTime().Equal(info.ModTime()) || known.Size() != info.Size() || known.Mode() != info.Mode())
		switch {
		case err != nil:
			known = nil
			u.onDisk.Update(func(p document.Program) document.Program {
				p.Version, p.Level, p.Differs, p.Problem = "", 0, true, err.Error()
				return p
			})
		case other || wait > 0 && time.Now().After(again):
			known = info
			version, level, err := u.Version, u.Level, error(nil)
			differs := !isOwnImage(info)
			if differs {
				version, level, err = versionOf(ctx, u.Program)
			}
			if other || err == nil {
				wait = 0
			}
			if err != nil {
				wait = min(max(2*wait, statEvery), retryMost)
				again = time.Now().Add(wait)
			}
			u.onDisk.Update(func(p document.Program) document.Program {
				p.Version, p.Level, p.Differs, p.Problem = version, level, differs, ""
				if err != nil {
					p.Problem = err.Error()
				}
				return p
			})
		}
		if !watch.Next(ctx, poll.Again(statEvery)) {
			return
		}
	}
}

// isOwnImage reports whether a file is the running binary.
func isOwnImage(info os.FileInfo) bool {
	own, err := os.Stat(ownImage)
	return err == nil && os.SameFile(own, info)
}

// ProgramPath returns the file that arg0 names. It does not resolve links, because one may point to
// another version by the time of an upgrade.
func ProgramPath(arg0 string) string {
	if p, err := exec.LookPath(arg0); err == nil {
		if p, err = filepath.Abs(p); err == nil {
			return p
		}
	}
	p, err := os.Executable()
	if err != nil {
		return ""
	}
	return p
}
