package parent

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/rights"
)

// resolve returns an absolute path without its links. It fails if the user could change where the
// path leads. So the user cannot change that between this check and the use of the result either.
// The end of the path may be missing.
func resolve(user rights.Account, path string) (string, error) {
	w := walk{user: user}
	defer w.back(0)
	if err := w.to(path); err != nil {
		return "", err
	}
	return filepath.Join(w.end().path, filepath.Join(w.rest...)), nil
}

// checkUnchangeable returns an error if the user could replace or write the file at path.
func checkUnchangeable(user rights.Account, path string) error {
	path, err := resolve(user, path)
	if err != nil {
		return err
	}
	var s unix.Stat_t
	if unix.Lstat(path, &s) == nil && mayWrite(user, path, &s) {
		return changeable(user, path)
	}
	return nil
}

func mayWrite(user rights.Account, path string, s *unix.Stat_t) bool {
	switch {
	case int(s.Uid) == user.UID, s.Mode&0o002 != 0:
		return true
	case s.Mode&0o020 == 0:
		return false
	}
	// With an ACL, the bits of the group are the most that any named user has.
	_, err := unix.Getxattr(path, "system.posix_acl_access", nil)
	return err == nil || int(s.Gid) == user.GID || slices.Contains(user.Groups, int(s.Gid))
}

var errChangeable = errors.New("so root does not use it")

func changeable(user rights.Account, path string) error {
	return fmt.Errorf("%w: the user %s can change %s, %w: give it to root, and let only root write it", unix.EACCES, user.Name, path, errChangeable)
}
