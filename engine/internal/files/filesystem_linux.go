package files

import (
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// On NFS or FUSE, even fstat, fstatfs and close wait for a server. So only goroutines find out what
// a file system is, and a loop touches nothing that they have not found to be local.

// locality is how much of the work on a file system a loop may do.
type locality uint8

const (
	remote     locality = iota // none
	localFiles                 // It may use open files.
	localNames                 // It may also look up names that are in memory.
)

// The threads that may wait at once, for all loops together.
const (
	threadsPerPlace = 64 // for one remote file system, or for one directory on a local one
	threadsAtFirst  = 2  // for a directory that has not responded yet
)

const zfsMagic, bcachefsMagic = 0x2fc12fc1, 0xca451a4e

// remoteDevices has the semaphore of each remote file system. Device numbers are reused, so only
// this verdict is kept, which is the safe one. It saves a round trip for each file.
var remoteDevices sync.Map // uint64 to chan struct{}

// localityOf may wait.
func localityOf(fd int, device uint64) locality {
	if _, known := remoteDevices.Load(device); known {
		return remote
	}
	var s unix.Statfs_t
	_ = unix.Fstatfs(fd, &s) // A failure leaves a type that is not listed.
	switch uint32(s.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.F2FS_SUPER_MAGIC,
		unix.OVERLAYFS_SUPER_MAGIC, unix.SQUASHFS_MAGIC, unix.EROFS_SUPER_MAGIC_V1:
		return localNames
	case zfsMagic, bcachefsMagic, unix.RAMFS_MAGIC, unix.MSDOS_SUPER_MAGIC, unix.EXFAT_SUPER_MAGIC, unix.ISOFS_SUPER_MAGIC:
		return localFiles
	}
	remoteDevices.LoadOrStore(device, make(chan struct{}, threadsPerPlace))
	return remote
}

// place is what goroutines have last found out about a directory. It is immutable.
type place struct {
	device   uint64
	locality locality
	direct   bool // Its path has no link, and stays in the file system of "/".
	threads  chan struct{}
}

// places has an *atomic.Pointer[place] for each directory that has been served.
var places sync.Map

func placeOf(dir string) *atomic.Pointer[place] {
	p, ok := places.Load(dir)
	if !ok {
		first := new(atomic.Pointer[place])
		first.Store(&place{threads: make(chan struct{}, threadsAtFirst)})
		p, _ = places.LoadOrStore(dir, first)
	}
	return p.(*atomic.Pointer[place])
}

// directly limits a lookup from "/" to what place.direct describes.
const directly = unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_XDEV

// examine updates the place of the open directory r. It may wait.
func (r *root) examine() {
	at := placeOf(r.where)
	was := at.Load()
	now := place{threads: was.threads}
	if r.fd >= 0 {
		now.device = deviceOf(false, r.fd)
		now.locality = localityOf(r.fd, now.device)
	}
	if shared, ok := remoteDevices.Load(now.device); ok {
		now.threads = shared.(chan struct{})
	} else if now.device != was.device || cap(was.threads) == threadsAtFirst {
		now.threads = make(chan struct{}, threadsPerPlace)
	}
	if now.locality == localNames {
		if fd, e := openAt(unix.AT_FDCWD, r.where, unix.O_PATH, directly, false); e == 0 {
			now.direct = true
			_ = syscall.Close(fd)
		}
	}
	if now != *was {
		at.CompareAndSwap(was, &now)
	}
}

// Enter returns when the calling goroutine may take a thread to wait for the directory.
func Enter(dir string) (leave func()) {
	threads := placeOf(dir).Load().threads
	threads <- struct{}{}
	return func() { <-threads }
}

// Examine finds out in the background what a new directory is, so that the first burst of requests
// need not leave the loops.
func Examine(dir string) {
	if _, known := places.Load(dir); known {
		return
	}
	placeOf(dir)
	go func() {
		if r, err := openRoot(dir, false); err == nil {
			r.close()
		}
	}()
}
