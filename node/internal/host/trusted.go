package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/skeinlb/skein/internal/base/sandbox"
)

// linksMost is how many symbolic links a path may lead over, as in the kernel.
const linksMost = 40

// Trusted returns an error unless path is a program that nobody could have changed but root, the agent's own user and the user with the id
// as: neither the file, nor a link to it, nor a directory on the way. What names the one thing to mend.
func Trusted(path string, as uint32) error {
	owners := []uint32{0, uint32(os.Geteuid()), as}
	at, todo := "/", strings.Split(path, "/")
	for links := 0; len(todo) > 0; {
		name := todo[0]
		todo = todo[1:]
		switch name {
		case "", ".":
			continue
		case "..":
			at = filepath.Dir(at)
			continue
		}
		next := filepath.Join(at, name)
		info, err := os.Lstat(next)
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("there is no %s", next)
		}
		if err != nil {
			return sandbox.Explain(err, next)
		}
		if err := kept(next, info, owners); err != nil {
			return err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			at = next
			continue
		}
		if links++; links > linksMost {
			return fmt.Errorf("%s has too many symbolic links", path)
		}
		target, err := os.Readlink(next)
		if err != nil {
			return err
		}
		if filepath.IsAbs(target) {
			at = "/"
		}
		todo = append(strings.Split(target, "/"), todo...)
	}
	if info, err := os.Stat(at); err != nil {
		return err
	} else if !info.Mode().IsRegular() || info.Mode()&0o111 == 0 {
		return fmt.Errorf("%s is not executable: `chmod +x %s`", at, at)
	}
	return nil
}

// kept returns an error when others than owners can write what lies at path. In a directory with the sticky bit they can't replace
// what is not theirs.
func kept(path string, info fs.FileInfo, owners []uint32) error {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fmt.Errorf("%s: its owner is not known", path)
	}
	if !slices.Contains(owners, s.Uid) {
		return fmt.Errorf("%s belongs to user %d, who could change the program: `chown root %s`", path, s.Uid, path)
	}
	mode := info.Mode()
	if mode&fs.ModeSymlink != 0 || mode.IsDir() && mode&fs.ModeSticky != 0 {
		return nil
	}
	if mode&0o002 != 0 || mode&0o020 != 0 && s.Gid != 0 {
		return fmt.Errorf("users other than root can write to %s and change the program: `chmod go-w %s`", path, path)
	}
	return nil
}
