package parent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
)

// maxLinks is how many symbolic links a path may lead over, as in the kernel.
const maxLinks = 40

// entry is a file or directory that is open only as a place.
type entry struct {
	file *os.File
	path string // without links
	unix.Stat_t
}

// handle is a path that leads to this very file, whatever is renamed meanwhile.
func (e *entry) handle() string { return fmt.Sprint("/proc/self/fd/", e.file.Fd()) }

func (e *entry) kind() uint32 { return e.Mode & unix.S_IFMT }

func (e *entry) owner() rights.Account {
	return rights.Account{Name: fmt.Sprint(e.Uid), UID: int(e.Uid), GID: int(e.Gid)}
}

func isTrusted(uid uint32) bool { return uid == 0 || int(uid) == os.Geteuid() }

// walk follows a path by descriptors, so that what it has judged is what gets opened.
type walk struct {
	user rights.Account // The walk ends at a directory in which this user could redirect it.
	// asOwners lets a step that root may not take run as the owner of the file. The parent has no
	// CAP_DAC_OVERRIDE, which its programs would inherit.
	asOwners bool

	trail []*entry // from / to the last name that exists
	rest  []string // the names beyond it

	foreign    string   // the first directory on the way that another user can write
	linkOwners []uint32 // of that user's links, or of further users'
}

func (w *walk) end() *entry { return w.trail[len(w.trail)-1] }

// back leaves only the first n entries of the trail. The caller ends a walk with back(0).
func (w *walk) back(n int) {
	for _, e := range w.trail[n:] {
		privsep.Close(e.file)
	}
	w.trail = w.trail[:n]
}

// at calls f, and again as the owner of e if root is denied.
func (w *walk) at(e *entry, f func() error) error {
	err := f()
	if w.asOwners && errors.Is(err, fs.ErrPermission) && !isTrusted(e.Uid) && rights.Has(rights.OtherUsers) {
		return e.owner().Try(f)
	}
	return err
}

// enter adds a name to the trail, without following a link.
func (w *walk) enter(dir int, name, path string) error {
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	w.trail = append(w.trail, &entry{file: os.NewFile(uintptr(fd), path), path: path})
	return unix.Fstat(fd, &w.end().Stat_t)
}

// to walks an absolute path as far as it exists.
func (w *walk) to(path string) error {
	w.rest = strings.Split(path, "/")
	err := w.enter(unix.AT_FDCWD, "/", "/")
	for links := 0; err == nil && len(w.rest) > 0; {
		err = w.step()
		if err == nil && w.end().kind() == unix.S_IFLNK {
			if links++; links > maxLinks {
				return unix.ELOOP
			}
			err = w.follow()
		}
	}
	if errors.Is(err, unix.ENOENT) && !slices.Contains(w.rest, "..") {
		return nil
	}
	return err
}

// step takes the next name. After an error, that name is still the next one.
func (w *walk) step() error {
	dir, name, depth := w.end(), w.rest[0], len(w.trail)
	switch name {
	case "", ".":
	case "..":
		w.back(max(depth-1, 1))
	default:
		err := w.at(dir, func() error { return w.enter(int(dir.file.Fd()), name, filepath.Join(dir.path, name)) })
		// In a directory like /tmp, only the owners of an entry and of the directory can replace it.
		sticks, owners := err == nil && dir.Mode&unix.S_ISVTX != 0, []uint32{dir.Uid, w.end().Uid}
		if mayWrite(w.user, dir.handle(), &dir.Stat_t) && (!sticks || slices.Contains(owners, uint32(w.user.UID))) {
			w.back(depth)
			return changeable(w.user, dir.path)
		}
		shared := dir.Mode&0o022 != 0 && (!sticks || !isTrusted(owners[1]))
		if w.foreign == "" && (shared || !isTrusted(dir.Uid)) {
			w.foreign = dir.path
		}
		if err != nil {
			return err
		}
	}
	w.rest = w.rest[1:]
	return nil
}

// follow replaces the link at the end of the trail by its target.
func (w *walk) follow() error {
	link, target := w.end(), make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(int(link.file.Fd()), "", target)
	if err != nil {
		return err
	}
	if w.foreign != "" && link.Nlink > 1 {
		return denied("the symbolic link %s has more than one hard link", link.path)
	}
	if w.foreign != "" && !isTrusted(link.Uid) {
		w.linkOwners = append(w.linkOwners, link.Uid)
	}
	w.back(len(w.trail) - 1)
	if target[0] == '/' {
		w.back(1)
	}
	w.rest = append(strings.Split(string(target[:n]), "/"), w.rest...)
	return nil
}

// checkEnd refuses a file to which another user may have redirected the path.
func (w *walk) checkEnd(op privsep.Op) error {
	end := w.end()
	opens := op == privsep.OpRead || op == privsep.OpAppend
	switch kind := end.kind(); {
	case slices.ContainsFunc(w.linkOwners, func(uid uint32) bool { return uid != end.Uid }):
		return denied("another user's link leads to %s, which is not that user's: name the target itself, or `chown -h root` the link", end.path)
	case !opens, kind == unix.S_IFDIR:
	case kind == unix.S_IFCHR, kind == unix.S_IFBLK:
		return denied("it is a device")
	case w.foreign != "" && (kind != unix.S_IFREG || end.Nlink != 1):
		return denied("another user can write %s, so root opens only regular files with one hard link there", w.foreign)
	}
	return nil
}
