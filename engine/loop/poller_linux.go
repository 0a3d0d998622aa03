package loop

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Events is what happened to a descriptor.
type Events uint32

// The events. Several can happen at once.
const (
	Readable   Events = unix.EPOLLIN
	Writable   Events = unix.EPOLLOUT
	PeerClosed Events = unix.EPOLLRDHUP // the peer will send no more
	Broken     Events = unix.EPOLLHUP | unix.EPOLLERR
)

const (
	edgeEvents  = unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | 1<<31 // EPOLLET
	levelEvents = unix.EPOLLIN
)

// poller is epoll. Descriptors are added once, with all events, edge-triggered: no epoll_ctl in the steady state.
type poller struct {
	fd     int
	events [maxEvents]syscall.EpollEvent

	// For waitLong.
	file  *os.File // a second epoll, in which the first one is only during a long wait
	outer int      // its descriptor
	ready syscall.RawConn
	try   func(uintptr) bool
	tries int
	n     int
	e     syscall.Errno
}

func (p *poller) open() (err error) {
	if p.fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return err
	}
	if p.outer, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		Close(p.fd)
		return err
	}
	err = unix.SetNonblock(p.outer, true) // or the runtime would not wait for it
	p.file = os.NewFile(uintptr(p.outer), "epoll")
	if err == nil {
		p.ready, err = p.file.SyscallConn()
	}
	if err != nil {
		p.close()
		return err
	}
	p.try = func(uintptr) bool {
		p.tries++
		p.n, p.e = p.wait(0)
		return p.n > 0 || p.e != 0
	}
	return nil
}

func (p *poller) close() {
	p.file.Close()
	Close(p.fd)
}

func (p *poller) add(fd int, gen, mask uint32) syscall.Errno {
	return control(p.fd, syscall.EPOLL_CTL_ADD, fd, syscall.EpollEvent{Events: mask, Fd: int32(fd), Pad: int32(gen)})
}

// remove passes an event because kernels before 2.6.9 wanted one; it costs nothing.
func (p *poller) remove(fd int) { control(p.fd, syscall.EPOLL_CTL_DEL, fd, syscall.EpollEvent{}) }

func control(epoll, op, fd int, ev syscall.EpollEvent) syscall.Errno {
	_, _, e := syscall.RawSyscall6(syscall.SYS_EPOLL_CTL, uintptr(epoll), uintptr(op), uintptr(fd), uintptr(unsafe.Pointer(&ev)), 0, 0)
	return e
}

// wait does not tell the runtime that it may block.
func (p *poller) wait(ms int) (int, syscall.Errno) {
	n, _, e := syscall.RawSyscall6(sysEpollWait, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])), maxEvents,
		uintptr(ms), 0, 0)
	return int(n), e
}

// waitIdle gives the processor to other goroutines while it blocks.
func (p *poller) waitIdle(ms int) (int, syscall.Errno) {
	n, _, e := syscall.Syscall6(sysEpollWait, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])), maxEvents,
		uintptr(ms), 0, 0)
	return int(n), e
}

// waitLong is for a loop that has nothing to do for many milliseconds: it waits where the runtime waits for its connections. A wait in a
// system call keeps the runtime's monitor awake, which looks after it up to fifty times, every 20 us, when it begins and when it ends: that was
// most of what an idle process cost. The price is a change of threads when it ends.
//
// The runtime knows only the outer epoll. If it knew this one, each event of a busy loop would wake up a thread of the runtime that finds nobody
// waiting: a fifth of what a request costs.
func (p *poller) waitLong(ms int) (int, syscall.Errno) {
	if e := control(p.outer, syscall.EPOLL_CTL_ADD, p.fd, syscall.EpollEvent{Events: levelEvents}); e != 0 {
		return p.waitIdle(ms)
	}
	defer control(p.outer, syscall.EPOLL_CTL_DEL, p.fd, syscall.EpollEvent{})
	var until time.Time // zero: no limit
	if ms >= 0 {
		until = time.Now().Add(time.Duration(ms) * time.Millisecond)
	}
	if p.file.SetReadDeadline(until) != nil {
		return p.waitIdle(ms)
	}
	p.tries = 0
	err := p.ready.Read(p.try)
	if p.tries > 1 || err != nil { // it has slept
		relieve()
	}
	if err != nil { // the time is over
		return 0, 0
	}
	return p.n, p.e
}

// relieve has another thread of the runtime wait for the network. The one that did so has given its processor to this loop's thread, and gone to
// sleep. The runtime expects the loop to give the processor back soon, or to make a system call that wakes the monitor; a busy loop does
// neither. Other loops in waitLong, and all goroutines that wait for a connection, would sleep until the runtime's next timer. A new goroutine
// starts a thread if there is a processor for it, and that thread waits for the network when it finds nothing else to do.
func relieve() { go func() {}() }

func (p *poller) event(i int) (fd int, gen uint32, ev Events) {
	e := &p.events[i]
	return int(e.Fd), uint32(e.Pad), Events(e.Events)
}

func openEventfd() (int, error) { return unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK) }

func wakeEventfd(fd int) {
	one := uint64(1)
	syscall.RawSyscall(syscall.SYS_WRITE, uintptr(fd), uintptr(unsafe.Pointer(&one)), 8)
}

func drainEventfd(fd int) {
	var n uint64
	syscall.RawSyscall(syscall.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&n)), 8)
}

// sleep does nothing for a moment, which must be short: the runtime does not hear of it.
func sleep(ns int64) {
	ts := syscall.NsecToTimespec(ns)
	syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&ts)), 0, 0)
}

// punctual has the kernel end this thread's sleeps when they are due, and not up to 50 us later. A thread that cannot have
// that sleeps a little longer.
func punctual() {
	syscall.RawSyscall(syscall.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(time.Microsecond), 0)
}

// named gives the thread a name by which a person at `top -H` and a debugger find it.
func named() {
	if syscall.Gettid() == syscall.Getpid() {
		return // the main thread's name is the program's
	}
	name, _ := syscall.BytePtrFromString("skein-loop")
	syscall.RawSyscall(syscall.SYS_PRCTL, unix.PR_SET_NAME, uintptr(unsafe.Pointer(name)), 0)
}
