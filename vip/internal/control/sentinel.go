package control

import (
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// The socket of a crashed agent closes only after the kernel has freed its memory, which takes
// milliseconds. That work falls to the last thread, and the others end at once. So the agent keeps
// sentinel threads, which end only with the process, and the guard waits for the first of them.

// sentinels is the number of these threads. One of them may be the last.
const sentinels = 2

// pidfdThread is PIDFD_THREAD of pidfd_open(2), since Linux 6.9.
const pidfdThread = unix.O_EXCL

// forever is never closed. A goroutine that waits in an empty select would count as leaked.
var forever = make(chan struct{})

var sentinelIDs = sync.OnceValue(func() (ids [sentinels]int) {
	for i := range ids {
		ids[i] = startSentinel()
	}
	return ids
})

// startSentinel parks a thread for ever, and returns its ID. The main thread does not qualify,
// because the kernel reports its end only with that of the process.
func startSentinel() int {
	id := make(chan int)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() {
			defer runtime.UnlockOSThread()
			id <- startSentinel()
			return
		}
		id <- unix.Gettid()
		<-forever
	}()
	return <-id
}

// PostSentinels writes the sentinel threads of this process into the page.
func (p *Page) PostSentinels() {
	p.Word(lineProcess).Store(uint64(os.Getpid()))
	for i, id := range sentinelIDs() {
		p.Word(lineSentinel + i).Store(uint64(id))
	}
}

// OpenSentinels returns descriptors that become readable when the process pid begins to end. It
// returns none for an older agent or kernel, or an agent in another PID namespace.
func (p *Page) OpenSentinels(pid int) (fds []int) {
	if p.Word(lineProcess).Load() != uint64(pid) {
		return nil
	}
	for i := range sentinels {
		if fd, err := unix.PidfdOpen(int(p.Word(lineSentinel+i).Load()), pidfdThread); err == nil {
			fds = append(fds, fd)
		}
	}
	return fds
}
