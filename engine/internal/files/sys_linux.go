package files

import (
	"syscall"
	"unsafe" // unsafe: the kernel is asked directly, from a loop as well as from a goroutine that may wait, and nothing is allocated for it

	"golang.org/x/sys/unix"
)

// The calls below have a form for loops, where the runtime need not hear of them because they cannot wait (quick), and one for goroutines. Pointers become
// numbers in the call itself and nowhere else: a stack may move before it.

func openat2(quick bool, dir int, name *byte, how *unix.OpenHow) (int, syscall.Errno) {
	for {
		var fd uintptr
		var e syscall.Errno
		if quick {
			fd, _, e = syscall.RawSyscall6(unix.SYS_OPENAT2, uintptr(dir), uintptr(unsafe.Pointer(name)), uintptr(unsafe.Pointer(how)), unsafe.Sizeof(*how), 0, 0)
		} else {
			fd, _, e = syscall.Syscall6(unix.SYS_OPENAT2, uintptr(dir), uintptr(unsafe.Pointer(name)), uintptr(unsafe.Pointer(how)), unsafe.Sizeof(*how), 0, 0)
		}
		if e != syscall.EINTR {
			return int(fd), e
		}
	}
}

func fstat(quick bool, fd int, s *unix.Stat_t) (e syscall.Errno) {
	if quick {
		_, _, e = syscall.RawSyscall(unix.SYS_FSTAT, uintptr(fd), uintptr(unsafe.Pointer(s)), 0)
	} else {
		_, _, e = syscall.Syscall(unix.SYS_FSTAT, uintptr(fd), uintptr(unsafe.Pointer(s)), 0)
	}
	return e
}

// deviceOf returns the device of an open file, or 0. Unlike fstat, it asks no server of NFS or FUSE.
func deviceOf(quick bool, fd int) uint64 {
	const flags = unix.AT_EMPTY_PATH | unix.AT_STATX_DONT_SYNC
	var s unix.Statx_t
	var noName byte
	if quick {
		_, _, _ = syscall.RawSyscall6(unix.SYS_STATX, uintptr(fd), uintptr(unsafe.Pointer(&noName)), flags, 0, uintptr(unsafe.Pointer(&s)), 0)
	} else {
		_ = unix.Statx(fd, "", flags, 0, &s)
	}
	return unix.Mkdev(s.Dev_major, s.Dev_minor)
}

func preadv2(quick bool, fd int, into *unix.Iovec, at int64, how uintptr) (int, syscall.Errno) {
	for {
		var n uintptr
		var e syscall.Errno
		if quick {
			n, _, e = syscall.RawSyscall6(unix.SYS_PREADV2, uintptr(fd), uintptr(unsafe.Pointer(into)), 1, uintptr(at), uintptr(uint64(at)>>32), how)
		} else {
			n, _, e = syscall.Syscall6(unix.SYS_PREADV2, uintptr(fd), uintptr(unsafe.Pointer(into)), 1, uintptr(at), uintptr(uint64(at)>>32), how)
		}
		// Linux 5.9 and 5.10 return 0 for data that is not in memory (readv(2), BUGS). A read that may
		// wait finds out whether the file really ends here.
		if n == 0 && e == 0 && how&unix.RWF_NOWAIT != 0 {
			return 0, syscall.EAGAIN
		}
		if e != syscall.EINTR {
			return int(n), e
		}
	}
}

func sendfile(to, from int, at *int64, n int) (int, syscall.Errno) {
	for {
		sent, _, e := syscall.RawSyscall6(unix.SYS_SENDFILE, uintptr(to), uintptr(from), uintptr(unsafe.Pointer(at)), uintptr(n), 0, 0)
		if e != syscall.EINTR {
			return int(sent), e
		}
	}
}

func closeFD(fd int) { syscall.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0) }
