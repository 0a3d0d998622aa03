package host

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/rights"
)

// maxPipeBytes is the most that a pipe holds with Linux's default of fs.pipe-max-size.
const maxPipeBytes = 1 << 20

// hookOutput is the pipe to which a hook's program writes, and with it all that it has started.
//
// Those processes may outlive this one, which exits after an upgrade, and a write to a pipe without
// a reader kills them. A file would grow without a bound. So a `cat` reads the pipe until its last
// writer has exited. It runs in the service's control group, as they do.
type hookOutput struct {
	read, write *os.File
	said        *tail
	copied      chan struct{} // It is closed when no goroutine writes to said any more.
}

// openHookOutput returns a pipe whose content goes to said. The caller must call finish.
func openHookOutput(said *tail) (*hookOutput, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("open a pipe for its output: %w", err)
	}
	o := &hookOutput{read: read, write: write, said: said, copied: make(chan struct{})}
	go func() {
		defer close(o.copied)
		_, _ = io.Copy(said, read) // The deadline of finish ends it.
	}()
	return o, nil
}

// finish completes said after the program has exited, and has later output discarded. o may be nil.
func (o *hookOutput) finish(as identity) {
	if o == nil {
		return
	}
	_ = o.write.Close()
	_ = o.read.SetReadDeadline(time.Unix(1, 0)) // Every pipe of os.Pipe has deadlines.
	<-o.copied
	_ = o.read.SetReadDeadline(time.Time{})
	if hasWriters := o.takeRest(); !hasWriters || o.startReader(as) {
		_ = o.read.Close()
		return
	}
	go func() { // On a host without cat, the pipe lasts as long as this process.
		_, _ = io.Copy(io.Discard, o.read)
		_ = o.read.Close()
	}()
}

// takeRest reads what the pipe holds without waiting, and reports whether more may follow.
func (o *hookOutput) takeRest() (hasWriters bool) {
	raw, err := o.read.SyscallConn()
	if err != nil {
		return true
	}
	hasWriters = true
	_ = raw.Control(func(fd uintptr) { // It fails only for a closed file.
		buffer := make([]byte, outputMost)
		for range maxPipeBytes / len(buffer) {
			n, err := unix.Read(int(fd), buffer)
			if n <= 0 {
				hasWriters = err != nil
				return
			}
			_, _ = o.said.Write(buffer[:n])
		}
	})
	return hasWriters
}

// startReader reports whether another process now reads the pipe. It has the hook's user.
func (o *hookOutput) startReader(as identity) bool {
	for _, path := range []string{"/bin/cat", "/usr/bin/cat"} {
		if Trusted(path, 0) != nil {
			continue
		}
		cmd := exec.Command(path)
		cmd.Dir, cmd.Env, cmd.Stdin = "/", []string{}, o.read
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: as.credential}
		if rights.WithoutAmbient(cmd.Start) == nil {
			go func() { _ = cmd.Wait() }() // It ends with the last writer.
			return true
		}
	}
	return false
}
