package spool

import (
	"errors"
	"math"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Kind bounds the files of all spools with one purpose. A full spool fails an upload but only slows
// a response down, so responses get less, and cannot take the room of uploads.
type Kind struct {
	each     int64 // bytes in one file
	share    int64 // All files take at most 1/share of the space that the file system has for them.
	inMemory int64 // They take at most so many bytes of a tmpfs.
	used     atomic.Int64
}

var (
	Uploads   = NewKind(math.MaxInt64, 2, math.MaxInt64)
	Responses = NewKind(1<<30, 4, 64<<20) // 1 GiB is nginx's default.
)

// NewKind returns a kind with the bounds that the fields of Kind describe.
func NewKind(each, share, inMemory int64) *Kind {
	return &Kind{each: each, share: share, inMemory: inMemory}
}

// permits reports whether the files may grow by so many bytes.
func (k *Kind) permits(growth int64, fs *unix.Statfs_t) bool {
	used := k.used.Load()
	most := (used + int64(fs.Bavail)*int64(fs.Bsize)) / k.share
	if fs.Type == unix.TMPFS_MAGIC {
		most = min(most, k.inMemory)
	}
	return used+growth <= most
}

// file is the temporary file of a spool. Its methods may block.
type file struct {
	kind *Kind
	os   *os.File // It is nil until the first write.
	size int64
}

var errNoSpace = errors.New("the file may not grow")

// writeAt writes to the file, which it creates first.
func (f *file) writeAt(b []byte, at int64) error {
	if f.os == nil {
		created, err := os.CreateTemp(directory("/tmp", "/var/tmp"), "skein-body-")
		if err != nil {
			return err
		}
		f.os = created
		_ = os.Remove(created.Name()) // The spool also works with a file that keeps its name.
	}
	growth := max(0, at+int64(len(b))-f.size)
	if growth > 0 && !f.mayGrow(growth) {
		return errNoSpace
	}
	f.kind.used.Add(growth)
	if _, err := f.os.WriteAt(b, at); err != nil {
		f.kind.used.Add(-growth)
		return err
	}
	f.size += growth
	return nil
}

func (f *file) mayGrow(n int64) bool {
	var fs unix.Statfs_t
	return f.size+n <= f.kind.each && unix.Fstatfs(int(f.os.Fd()), &fs) == nil && f.kind.permits(n, &fs)
}

func (f *file) close() {
	f.os.Close()
	f.kind.used.Add(-f.size)
}

// directory returns $TMPDIR or else the usual directory. If the usual one is in memory, as /tmp is
// in Debian 13 and Fedora, it prefers the other one.
func directory(usual, other string) string {
	if dir := os.Getenv("TMPDIR"); dir != "" {
		return dir
	}
	if isTmpfs(usual) && !isTmpfs(other) && unix.Access(other, unix.W_OK) == nil {
		return other
	}
	return usual
}

func isTmpfs(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && fs.Type == unix.TMPFS_MAGIC
}
