package host

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe" // unsafe: unix.Siginfo hides the exit status; see childInfo.

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/internal/config"
)

// searchPath is where programs that a script names are looked for.
const searchPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

const (
	outputMost = 4 << 10         // bytes that are kept of what a program says, the last ones
	endGrace   = 2 * time.Second // from SIGTERM to SIGKILL, and from there until it is given up
)

// Runner runs a program to its end and returns what it has said. It returns soon after ctx has ended.
type Runner func(ctx context.Context, p config.Program, env []string) (said string, err error)

// errTimeout is the cause of a program's end that took too long.
var errTimeout = errors.New("timed out")

// Run is the Runner of a real host. The program is refused when somebody else than root or the one as whom it runs could have changed it. It is the first of a
// process group, of which nothing is left when Run returns, and has none of the agent's environment.
func Run(ctx context.Context, p config.Program, env []string) (string, error) {
	return Job{Program: p, Env: env}.output(ctx)
}

// RunHook is Run, but what a successful program has started keeps running.
func RunHook(ctx context.Context, p config.Program, env []string) (string, error) {
	return Job{Program: p, Env: env, IsHook: true}.output(ctx)
}

func (j Job) output(ctx context.Context) (string, error) {
	r, err := j.Run(ctx)
	if err != nil && !r.Started {
		err = startError{err}
	}
	return r.Output, err
}

// run runs the job in this process. If stdout is not nil, it gets the standard output, and the
// result has only the rest.
func (j Job) run(ctx context.Context, stdout *tail) (string, error) {
	p, env := j.Program, j.Env
	if err := Ready(p); err != nil {
		return "", startError{err}
	}
	as, err := identityOf(p)
	if err != nil {
		return "", startError{err}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, p.Timeout, fmt.Errorf("%w: killed after %v", errTimeout, p.Timeout))
	defer cancel()
	said := &tail{}
	cmd := exec.Command(p.Command[0], p.Command[1:]...)
	cmd.Dir, cmd.Env = "/", append(append([]string{searchPath, "HOME=/root"}, as.env...), env...) // The last HOME counts.
	cmd.Stdout, cmd.Stderr = cmp.Or(stdout, said), said
	cmd.WaitDelay = endGrace // one that has left its group may keep the pipe open
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: as.credential}
	var output *hookOutput
	if j.IsHook {
		if output, err = openHookOutput(said); err != nil {
			return "", startError{err}
		}
		cmd.Stdout, cmd.Stderr = output.write, output.write
	}
	if err := rights.WithoutAmbient(cmd.Start); err != nil {
		output.finish(as)
		return "", startError{explainStart(p, err)}
	}
	group := -cmd.Process.Pid
	ended := make(chan error, 1)
	go func() {
		succeeded := awaitEnd(cmd.Process.Pid) && ctx.Err() == nil
		if !j.IsHook || !succeeded {
			unix.Kill(group, unix.SIGKILL) // what it leaves behind; it is no zombie's number yet that somebody else could have
		}
		output.finish(as)
		err := cmd.Wait()
		if errors.Is(err, exec.ErrWaitDelay) {
			err = nil
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return said.String(), err
	case <-ctx.Done():
	}
	signals := []syscall.Signal{unix.SIGTERM, unix.SIGKILL}
	if !errors.Is(context.Cause(ctx), errTimeout) {
		signals = signals[1:] // the agent ends
	}
	for _, signal := range signals {
		unix.Kill(group, signal)
		patience := time.NewTimer(endGrace)
		select {
		case <-ended:
			patience.Stop()
			return said.String(), context.Cause(ctx)
		case <-patience.C:
		}
	}
	return "", fmt.Errorf("%w, and could not be stopped", context.Cause(ctx)) // said may still be written to
}

// explainStart adds the next step to the kernel's reason for not starting a program.
func explainStart(p config.Program, err error) error {
	switch {
	case p.User+p.Group != "" && errors.Is(err, unix.EPERM):
		return fmt.Errorf("the agent may not run a program as %s: it lacks CAP_SETUID and CAP_SETGID", cmp.Or(p.User, "the group "+p.Group))
	case errors.Is(err, unix.ENOEXEC):
		return errNoProgram(p.Command[0])
	case errors.Is(err, unix.EACCES):
		return fmt.Errorf("%s may not execute %s: check its mode, its directories, and mounts with noexec", cmp.Or(p.User, "the service"), p.Command[0])
	}
	return err
}

// childInfo is siginfo_t as waitid(2) fills it. unix.Siginfo has no names for these fields.
type childInfo struct {
	_      [3]int32   // signo, errno and code
	_      [0]uintptr // The union that follows is aligned like a pointer.
	_      [2]int32   // pid and uid
	status int32      // the exit code, or the number of the signal
}

// awaitEnd returns when the process has ended, and leaves it a zombie: so its number belongs to it and to its group.
// It reports whether the exit code was 0.
func awaitEnd(pid int) (succeeded bool) {
	for {
		var info unix.Siginfo
		if err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOWAIT, nil); !errors.Is(err, unix.EINTR) {
			return err == nil && (*childInfo)(unsafe.Pointer(&info)).status == 0
		}
	}
}

// identity is as whom a program runs.
type identity struct {
	uid        uint32
	credential *syscall.Credential // nil: as the agent
	env        []string
	home       string // It is empty for the agent's own user.
}

// identityOf returns as whom p runs. Its group replaces only the user's primary group.
func identityOf(p config.Program) (identity, error) {
	id, err := identityOfUser(p.User)
	if err != nil || p.Group == "" {
		return id, err
	}
	g, err := user.LookupGroup(p.Group)
	if err != nil {
		return identity{}, fmt.Errorf("there is no group %s on this host", p.Group)
	}
	gid, err := strconv.ParseUint(g.Gid, 10, 32)
	if err != nil {
		return identity{}, fmt.Errorf("group %s has the id %q", p.Group, g.Gid)
	}
	if id.credential == nil {
		id.credential = &syscall.Credential{Uid: id.uid, NoSetGroups: true}
	}
	id.credential.Gid = uint32(gid)
	return id, nil
}

func identityOfUser(name string) (identity, error) {
	if name == "" {
		return identity{uid: uint32(os.Geteuid())}, nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return identity{}, fmt.Errorf("there is no user %s on this host", name)
	}
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return identity{}, fmt.Errorf("user %s has the id %q", name, u.Uid)
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return identity{}, fmt.Errorf("user %s has the group %q", name, u.Gid)
	}
	id := identity{uid: uint32(uid), home: u.HomeDir, env: []string{"HOME=" + u.HomeDir, "USER=" + name, "LOGNAME=" + name}}
	if os.Geteuid() == int(uid) {
		return id, nil
	}
	id.credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	groups, err := u.GroupIds()
	if err != nil {
		return identity{}, fmt.Errorf("groups of user %s: %w", name, err)
	}
	for _, g := range groups {
		if n, err := strconv.ParseUint(g, 10, 32); err == nil {
			id.credential.Groups = append(id.credential.Groups, uint32(n))
		}
	}
	return id, nil
}

// tail keeps the last of what is written to it. One goroutine writes; who reads waits for its end.
type tail struct {
	kept []byte
	cut  bool
}

func (t *tail) Write(b []byte) (int, error) {
	t.kept = append(t.kept, b[max(0, len(b)-outputMost):]...)
	if over := len(t.kept) - outputMost; over > 0 || len(b) > outputMost {
		t.kept, t.cut = append(t.kept[:0], t.kept[max(0, over):]...), true
	}
	return len(b), nil
}

// String is that as text: whole lines if some were lost.
func (t *tail) String() string {
	said := t.kept
	if _, rest, ok := bytes.Cut(said, []byte("\n")); t.cut && ok && len(bytes.TrimSpace(rest)) > 0 {
		said = rest
	}
	return Plain(strings.TrimSpace(string(said)))
}

// Plain is s without what a terminal would obey; line ends stay.
func Plain(s string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && (r < ' ' || r >= 0x7f && r < 0xa0) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
}

// lastLine is the last thing that a program said, for a message of one line.
func lastLine(said string) string {
	const most = 200 // bytes
	line := said[strings.LastIndex(said, "\n")+1:]
	if len(line) > most {
		line = strings.ToValidUTF8(line[:most], "") + "..."
	}
	return line
}

// failure is why a program counts as failed, in one line.
func failure(said string, err error) string {
	if last := lastLine(said); last != "" {
		return fmt.Sprintf("%v: %s", err, last)
	}
	return err.Error()
}

// explainFailure is failure for a program that may need credentials from its home directory.
func explainFailure(p config.Program, said string, err error) error {
	as, _ := identityOf(p)
	return sandbox.ExplainHome(errors.New(failure(said, err)), cmp.Or(as.home, "/root"))
}
