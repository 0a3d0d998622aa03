// Package duplex connects goroutines with an event loop by two queues of bytes in memory.
//
// It behaves like a pair of sockets, but the kernel copies nothing, and an end is woken only when
// it has something to do. A unix socket also wakes the writer each time that the reader has read.
package duplex

import (
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"unsafe" // unsafe: a raw system call, which keeps the processor

	"golang.org/x/sys/unix"
)

// bell is an eventfd that is watched edge-triggered and never read: each write is an event.
type bell struct {
	mu sync.Mutex
	fd int // It is -1 when its owner is about to close it.
}

func (b *bell) open() (err error) {
	if b.fd, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return fmt.Errorf("open an eventfd: %w", err)
	}
	return nil
}

func (b *bell) ring() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if one := uint64(1); b.fd >= 0 {
		syscall.RawSyscall(unix.SYS_WRITE, uintptr(b.fd), uintptr(unsafe.Pointer(&one)), 8)
	}
}

// forget keeps ring from writing to a number that may soon be another descriptor's.
func (b *bell) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fd = -1
}

type pipe struct {
	mu               sync.Mutex // It guards the queues. No bell is rung under it.
	toLoop, fromLoop queue
	writable         sync.Cond // Write waits for it.

	loopBell, readBell bell
	file               *os.File // It is readBell, in the runtime's poller.
	poller             syscall.RawConn
}

// Conn is the end for goroutines. One may read while another one writes.
type Conn pipe

// LoopEnd is the end for a loop. Its methods never wait for the other end to read or write.
type LoopEnd pipe

// New returns both ends, and a descriptor that the loop watches, edge-triggered, but never reads.
// The loop closes the descriptor after one of the ends is closed.
func New() (c *Conn, l *LoopEnd, fd int, err error) {
	p := &pipe{}
	p.writable.L = &p.mu
	if err := p.readBell.open(); err != nil {
		return nil, nil, -1, err
	}
	p.file = os.NewFile(uintptr(p.readBell.fd), "duplex")
	if p.poller, err = p.file.SyscallConn(); err == nil {
		err = p.loopBell.open()
	}
	if err != nil {
		p.file.Close()
		return nil, nil, -1, err
	}
	return (*Conn)(p), (*LoopEnd)(p), p.loopBell.fd, nil
}

// Read waits for bytes from the loop. After the last one it returns io.EOF.
func (c *Conn) Read(b []byte) (n int, err error) {
	var wake bool
	err = c.poller.Read(func(uintptr) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		n, wake = c.fromLoop.take(b)
		return n > 0 || c.fromLoop.ended
	})
	if wake {
		c.loopBell.ring()
	}
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

// Write waits until all of b is in the queue.
func (c *Conn) Write(b []byte) (done int, err error) {
	for done < len(b) {
		// An allocation can wait for the garbage collector. Under the mutex, the loop would wait too.
		spare := chunks.Get().(*chunk)
		c.mu.Lock()
		for c.toLoop.full && !c.toLoop.ended {
			c.writable.Wait()
		}
		if c.toLoop.ended {
			c.mu.Unlock()
			return done, io.ErrClosedPipe
		}
		n, wake := c.toLoop.put(b[done:min(len(b), done+chunkSize)], spare)
		c.mu.Unlock()
		if done += n; wake {
			c.loopBell.ring()
		}
	}
	return done, nil
}

// Close ends both directions. The loop can still read what was written.
func (c *Conn) Close() error {
	(*pipe)(c).end(true)
	c.loopBell.ring()
	c.loopBell.forget()
	c.readBell.forget()
	return c.file.Close()
}

// end ends the direction from the loop, or both.
func (p *pipe) end(both bool) {
	p.mu.Lock()
	p.fromLoop.ended, p.toLoop.ended = true, p.toLoop.ended || both
	p.mu.Unlock()
	p.readBell.ring()
	p.writable.Broadcast()
}

// Recv is loop.Recv. ended reports that the stream ends behind what is in the queue, so that no
// event will follow a short read.
func (l *LoopEnd) Recv(b []byte) (n int, ended bool, e syscall.Errno) {
	l.mu.Lock()
	n, wake := l.toLoop.take(b)
	ended = l.toLoop.ended
	l.mu.Unlock()
	if wake {
		l.writable.Broadcast()
	}
	if n == 0 && !ended {
		e = syscall.EAGAIN
	}
	return n, ended, e
}

// Send is loop.Send. If it takes less than b, an event follows when there is room.
func (l *LoopEnd) Send(b []byte) (int, syscall.Errno) {
	l.mu.Lock()
	if l.fromLoop.ended {
		l.mu.Unlock()
		return 0, syscall.EPIPE
	}
	n, wake := l.fromLoop.put(b, nil)
	l.mu.Unlock()
	if wake {
		l.readBell.ring()
	}
	if n == 0 && len(b) > 0 {
		return 0, syscall.EAGAIN
	}
	return n, 0
}

// CloseWrite ends the direction from the loop.
func (l *LoopEnd) CloseWrite() { (*pipe)(l).end(false) }

// Close ends both directions. The other end can still read what was sent.
func (l *LoopEnd) Close() {
	l.loopBell.forget()
	(*pipe)(l).end(true)
}
