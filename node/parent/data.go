package parent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/config"
)

// lostAndFound belongs to the file system if the data directory is a mount point.
const lostAndFound = "lost+found"

// Owner returns the user ID of a data directory. A missing one counts as root's. An agent cannot
// change this, so it shows reliably whether the host has given up root.
func Owner(dir string) int {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil {
		return 0
	}
	return int(s.Uid)
}

// CheckStart returns why an agent cannot run as the user at all, or not safely.
func CheckStart(o Options, n *config.Node) error {
	if !rights.Has(rights.Switch) {
		return errors.New("changing the user needs CAP_SETUID, CAP_SETGID, CAP_CHOWN and CAP_DAC_OVERRIDE: add them to the unit or the container")
	}
	return checkStartPaths(o, n)
}

// checkNextStart is CheckStart for a running parent, which has given up the capabilities for that.
func (s *server) checkNextStart() error {
	if err := checkUnchangeable(s.User, s.NodeFile); err != nil {
		return fmt.Errorf("%s: %w", s.NodeFile, err)
	}
	n, err := s.policy.reader.Read(s.NodeFile)
	if err != nil {
		return fmt.Errorf("root cannot read %s, or it has an error", s.NodeFile)
	}
	return checkStartPaths(s.Options, n)
}

// CheckNodeFile returns an error if node.hcl is readable only with CAP_DAC_OVERRIDE.
func CheckNodeFile(o Options) error {
	root := rights.Account{Name: "root", Groups: o.User.Groups}
	if errors.Is(root.Try(func() error { return access(o.NodeFile, unix.R_OK) }), fs.ErrPermission) {
		return fmt.Errorf("only another user may read %s: `chown root` it and its directory", o.NodeFile)
	}
	return nil
}

func checkStartPaths(o Options, n *config.Node) error {
	data, err := resolve(o.User, n.DataDir)
	if err != nil {
		return fmt.Errorf("data_dir %s: %w", n.DataDir, err)
	}
	code := []string{o.NodeFile, o.Binary}
	for _, path := range code {
		if err := checkUnchangeable(o.User, path); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	for _, p := range programsOf(n) {
		code = append(code, p.Command[0])
	}
	inData := trees{}.add(data, n.DataDir)
	for _, path := range append(code, "/root") {
		resolved, err := filepath.EvalSymlinks(path)
		if inData.has(filepath.Clean(path)) || err == nil && inData.has(resolved) {
			return fmt.Errorf("data_dir %s contains %s, which must stay root's: move one of them", n.DataDir, path)
		}
	}
	if err := o.User.Try(func() error { return access(filepath.Dir(data), unix.X_OK) }); errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("the user %s cannot reach data_dir %s: `chmod o+x` the directories above it", o.User.Name, n.DataDir)
	}
	if err := o.User.Try(func() error { return access("/proc/self/exe", unix.X_OK) }); err != nil {
		return fmt.Errorf("the user %s cannot run %s: %w", o.User.Name, o.Binary, err)
	}
	if Owner(data) == o.User.UID {
		return nil
	}
	return errors.Join(checkNotShared(data), CheckNoLinks(data))
}

// checkNotShared keeps a data_dir such as /srv from being given away with all else that is in it.
func checkNotShared(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm()&0o007 == 0 {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "cluster" && e.Name() != lostAndFound }) {
		return fmt.Errorf("data_dir %s is open to all users: if it has only skein's data, `chmod 700 %[1]s`", dir)
	}
	return err
}

// CheckNoLinks returns an error if a data directory has a symbolic link. Its target would not
// change its owner, and an agent that is root again would follow it.
func CheckNoLinks(dir string) error {
	return filepath.WalkDir(dir+"/", func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type() == fs.ModeSymlink {
			return fmt.Errorf("%s is a symbolic link in data_dir: remove it, or use a bind mount", path)
		}
		return nil
	})
}

// GiveData makes the user the owner of a data directory and its content. Groups stay, because they
// decide who may use the agent's socket.
func GiveData(dir string, to rights.Account) error {
	// The user must be able to pass new directories above, whatever the umask is.
	umask := unix.Umask(0o022)
	err := errors.Join(os.MkdirAll(filepath.Dir(dir), 0o755), os.MkdirAll(dir, 0o700))
	unix.Umask(umask)
	if err == nil {
		err = give(unix.AT_FDCWD, dir+"/.", to.UID, Owner(dir) == 0)
	}
	if err != nil {
		return fmt.Errorf("give %s to the user %s: %w", dir, to.Name, err)
	}
	return nil
}

// give works on descriptors and follows no link, because a process of the user may still run. A
// directory changes after its content, so an interrupted change is repeated. A file with a second
// name may be any file of the host, and changes only if the tree was root's.
func give(parent int, name string, uid int, wasRoots bool) error {
	fd, err := unix.Openat(parent, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	if err != nil {
		return err
	}
	defer privsep.Close(os.NewFile(uintptr(fd), name))
	var s unix.Stat_t
	if err := unix.Fstat(fd, &s); err != nil {
		return err
	}
	isDirectory := s.Mode&unix.S_IFMT == unix.S_IFDIR
	if isDirectory && name != lostAndFound {
		entries, err := os.ReadDir(fmt.Sprint("/proc/self/fd/", fd))
		for _, e := range entries {
			err = errors.Join(err, give(fd, e.Name(), uid, wasRoots))
		}
		if err != nil {
			return err
		}
	}
	mayBeForeign := !isDirectory && s.Nlink > 1 && !wasRoots && uid != 0
	if int(s.Uid) == uid || mayBeForeign || name == lostAndFound {
		return nil
	}
	return unix.Fchownat(fd, "", uid, -1, unix.AT_EMPTY_PATH)
}
