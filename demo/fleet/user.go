package fleet

import (
	"bytes"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/lab"
)

// User stands for the user skein. A number needs no account on the machine.
const User = "64990"

// chooseUser returns the user of agents and guards, or "" if they stay root. They must in a user
// namespace, which has no second user, and with a release that has no parent.
func (f *Fleet) chooseUser() string {
	if f.AsRoot || !lab.HostRoot() {
		return ""
	}
	binary := cmp.Or(f.Agent, f.Binary)
	help, _ := exec.Command(binary, privsep.Command).CombinedOutput() // It fails with its usage.
	info, err := os.Stat(binary)
	if err != nil || info.Mode()&0o001 == 0 || !bytes.Contains(help, []byte("FILE USER")) || !letPass(f.Dir) {
		return ""
	}
	letPass(filepath.Dir(f.Binary)) // Only an upgrade in place needs this.
	return User
}

// letPass reports whether all users can pass dir. It changes only the lab's own directories, which
// os.MkdirTemp makes private.
func letPass(dir string) bool {
	dir, err := filepath.Abs(dir)
	for ; err == nil && dir != "/"; dir = filepath.Dir(dir) {
		var info os.FileInfo
		info, err = os.Stat(dir)
		switch {
		case err != nil, info.Mode()&0o001 != 0:
		case isLabs(dir):
			err = os.Chmod(dir, info.Mode()|0o011)
		default:
			return false
		}
	}
	return err == nil
}

func isLabs(dir string) bool {
	above, name := filepath.Dir(dir), filepath.Base(dir)
	isTemporary := above == filepath.Clean(os.TempDir()) || above == "/var/tmp"
	return isTemporary && (strings.HasPrefix(name, "skein-") || strings.HasPrefix(name, "Test"))
}
