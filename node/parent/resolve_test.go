package parent

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rights"
)

func TestPathsResolveAsInTheKernelUnlessTheAgentCanRedirectThem(t *testing.T) {
	r := newRig(t)
	r.write("sticky/file", "")
	r.must(os.Chmod(r.at("sticky"), 0o777|fs.ModeSticky), os.Symlink(r.at("archive"), r.at("live/absolute")), os.Symlink("loop", r.at("loop")))
	for path, want := range map[string]string{
		"live/key": "archive/key", "live/absolute/key": "archive/key", "live/absolute/../secret": "secret",
		"./logs//old": "logs/old", "logs/new/file": "logs/new/file", "sticky/file": "sticky/file",
	} {
		if got, err := resolve(agentUser, r.at(path)); got != r.at(want) {
			t.Errorf("%s: got %q, %v; want %s", path, got, err, want)
		}
	}
	for path, want := range map[string]error{
		"loop": unix.ELOOP, "missing/../secret": unix.ENOENT, "secret/below": unix.ENOTDIR,
		"sticky/missing": unix.EACCES, "open/script": unix.EACCES,
	} {
		if got, err := resolve(agentUser, r.at(path)); !errors.Is(err, want) {
			t.Errorf("%s: got %q, %v; want %v", path, got, err, want)
		}
	}
}

func TestWhoMayWriteAFile(t *testing.T) {
	user, path := rights.Account{UID: 1, GID: 2, Groups: []int{3}}, t.TempDir()
	for _, c := range []struct {
		uid, gid, mode uint32
		want           bool
	}{
		{1, 0, 0o400, true}, // An owner can change the mode.
		{0, 0, 0o602, true}, {0, 2, 0o660, true}, {0, 3, 0o660, true},
		{0, 2, 0o755, false}, {0, 4, 0o775, false},
	} {
		if got := mayWrite(user, path, &unix.Stat_t{Uid: c.uid, Gid: c.gid, Mode: c.mode}); got != c.want {
			t.Errorf("%d:%d with mode %o: got %v", c.uid, c.gid, c.mode, got)
		}
	}
}

func TestRootRunsNoCodeThatTheAgentCanChange(t *testing.T) {
	r := newRig(t)
	r.write("interpreted", "#!DIR/open/script\n")
	r.must(os.Chmod(r.at("other"), 0o666))
	open, safe := r.at("open/script"), r.at("secret")
	for refused, commands := range map[bool][][]string{
		true:  {{open}, {r.at("other")}, {r.at("interpreted")}, {"/bin/sh", open}, {"/bin/sh", "-c", open + " up"}, {"/usr/bin/env", "python3", "-u", open}},
		false: {{safe}, {safe, open}, {"/bin/sh"}, {"/bin/sh", safe, open}, {"/bin/sh", "-c", "true"}},
	} {
		for _, command := range commands {
			if err := checkCode(agentUser, config.Program{Command: command}); (err != nil) != refused {
				t.Errorf("%q: got %v, want refused = %v", command, err, refused)
			}
		}
	}
}
