package files

import (
	"os"
	"runtime"
	"sync"
	"syscall"
	"unsafe" // unsafe: the groups of one thread, which the runtime would set for all of them

	"golang.org/x/sys/unix"
)

// nobody is who has no rights of its own anywhere.
const nobody = 65534

// AsNobody has the calling goroutine look at files as everybody does, so that a configuration is no
// way to what only root may read. Rights belong to a thread, so the goroutine is locked to its own
// until AsSelf. A process that is not root's has rights of its own, which the operator chose.
func AsNobody() {
	if isRoot() {
		runtime.LockOSThread()
		become(nobody, nobody, nil)
	}
}

// AsSelf gives the thread back what AsNobody took.
func AsSelf() {
	if isRoot() {
		become(0, group, groups)
		runtime.UnlockOSThread()
	}
}

// isRoot is asked once, because a process that serves never changes its user.
var isRoot = sync.OnceValue(func() bool { return os.Geteuid() == 0 })

// group is the process's own.
var group = os.Getegid()

// groups are the process's own.
var groups = func() (all []uint32) {
	ids, _ := os.Getgroups()
	for _, id := range ids {
		all = append(all, uint32(id))
	}
	return all
}()

func become(uid, gid int, others []uint32) {
	if len(groups) > 0 { // Otherwise neither user has any.
		syscall.RawSyscall(unix.SYS_SETGROUPS, uintptr(len(others)), uintptr(unsafe.Pointer(unsafe.SliceData(others))), 0)
	}
	_, _ = unix.SetfsgidRetGid(gid)
	_, _ = unix.SetfsuidRetUid(uid)
}
