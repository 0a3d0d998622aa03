package duplex

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// open returns both ends, and a function that waits for the next event as a loop does.
func open(t *testing.T) (*Conn, *LoopEnd, func()) {
	c, l, fd, err := New()
	if err != nil {
		t.Fatal(err)
	}
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err == nil {
		err = unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(); unix.Close(fd); unix.Close(epoll) })
	return c, l, func() {
		if n, _ := unix.EpollWait(epoll, make([]unix.EpollEvent, 1), 20_000); n == 0 {
			t.Fatal("the loop gets no event")
		}
	}
}

func TestMoreThanTheQueuesHoldIsEchoed(t *testing.T) {
	c, l, wait := open(t)
	sent := make([]byte, 10*capacity+1)
	rand.Read(sent)
	go c.Write(sent)
	echo := make(chan []byte)
	go func() {
		b, _ := io.ReadAll(c)
		echo <- b
	}()
	buf := make([]byte, capacity+7)
	for done := 0; done < len(sent); {
		n, _, e := l.Recv(buf)
		if e == syscall.EAGAIN {
			wait()
		}
		for rest := buf[:n]; len(rest) > 0; {
			k, _ := l.Send(rest)
			if rest = rest[k:]; len(rest) > 0 {
				wait()
			}
		}
		done += n
	}
	l.CloseWrite()
	if got := <-echo; !bytes.Equal(got, sent) {
		t.Errorf("the echo differs: %d bytes of %d", len(got), len(sent))
	}
}

func TestTheLoopHearsOfAClose(t *testing.T) {
	c, l, wait := open(t)
	io.WriteString(c, "last")
	wait()
	c.Close()
	wait()
	for _, want := range []int{len("last"), 0} {
		if n, ended, e := l.Recv(make([]byte, 10)); n != want || !ended || e != 0 {
			t.Errorf("Recv = %d, %v, %v; want %d bytes and the end", n, ended, e, want)
		}
	}
	if _, e := l.Send([]byte("x")); e != syscall.EPIPE {
		t.Errorf("Send fails with %v, want EPIPE", e)
	}
}

func TestTheLoopsCloseEndsAWriteThatWaits(t *testing.T) {
	c, l, wait := open(t)
	failed := make(chan error)
	go func() {
		_, err := c.Write(make([]byte, capacity+1))
		failed <- err
	}()
	wait()
	l.Send([]byte("last"))
	l.Close()
	if err := <-failed; !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("Write ends with %v", err)
	}
	if got, err := io.ReadAll(c); string(got) != "last" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
}
