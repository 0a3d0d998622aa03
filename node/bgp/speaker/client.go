package speaker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/watch"
)

// BeatEvery is how often an agent calls Client.Beat, unless it sends something else.
const BeatEvery = beatEvery

// Client is an agent's connection to a speaker. One goroutine at a time may send.
type Client struct {
	conn   *net.UnixConn
	status watch.Value[Status]
	done   chan struct{}
	err    error // It is valid once done is closed.
}

// Command is the verb of the binary that calls Run.
const Command = "bgp-speaker"

// Start starts a speaker from the running binary, and connects to it.
func Start(ctx context.Context, path string) (*Client, error) {
	cmd := exec.Command("/proc/self/exe", Command, path)
	cmd.Args[0], cmd.Dir, cmd.Stderr = os.Args[0], "/", os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // It outlives this process in an upgrade.
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for timeout := time.After(silenceMax); ; {
		c, err := Dial(path)
		if err == nil {
			return c, nil
		}
		select {
		case <-time.After(5 * time.Millisecond):
			continue
		case <-ended:
			return nil, fmt.Errorf("it exited at startup: %v", cmd.ProcessState)
		case <-timeout:
		case <-ctx.Done():
		}
		cmd.Process.Kill()
		return nil, err
	}
}

// Dial connects to the speaker at path, and waits for its status. That changes nothing for the
// speaker's present agent.
func Dial(path string) (*Client, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: path})
	if err != nil {
		return nil, err
	}
	c, in := &Client{conn: conn, done: make(chan struct{})}, json.NewDecoder(patientReader{conn})
	if err := c.receive(in); err != nil {
		return nil, err
	}
	go func() { // It ends with the connection.
		defer close(c.done)
		for c.err == nil {
			c.err = c.receive(in)
		}
	}()
	return c, nil
}

// receive reads a status. It kills a speaker that hangs, because that closes its sessions.
func (c *Client) receive(in *json.Decoder) error {
	var s Status
	err := in.Decode(&s)
	if err == nil {
		c.status.Set(s)
		return nil
	}
	defer c.conn.Close()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if pid := peerPID(c.conn); pid > 0 {
			unix.Kill(pid, unix.SIGKILL)
		}
		return fmt.Errorf("it sent nothing for %v, and was killed", silenceMax)
	}
	return errors.New("it has exited")
}

// patientReader fails when the speaker is silent, but not when this process was stopped.
type patientReader struct{ conn *net.UnixConn }

func (r patientReader) Read(b []byte) (int, error) {
	for {
		r.conn.SetReadDeadline(time.Now().Add(silenceMax))
		if n, err := r.conn.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) || !readable(r.conn, 2*beatEvery) {
			return n, err
		}
	}
}

// readable reports whether a socket has data, or gets some within wait.
func readable(c syscall.Conn, wait time.Duration) (yes bool) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(wait.Milliseconds()))
			yes = n != 0
		})
	}
	return yes
}

// Status is the speaker's newest status.
func (c *Client) Status() *watch.Value[Status] { return &c.status }

// Done is closed when the connection has ended. Then Err returns the reason.
func (c *Client) Done() <-chan struct{} { return c.done }

// Err returns why the connection has ended.
func (c *Client) Err() error { <-c.done; return c.err }

// Configure makes the caller the speaker's agent, and replaces all that the speaker does.
func (c *Client) Configure(config Config) { c.send(request{Config: &config}) }

// Beat shows that the agent still runs.
func (c *Client) Beat() { c.send(request{}) }

// Yield makes the speaker keep its routes for the successor of this process. The connection has to
// stay open until the process ends.
func (c *Client) Yield() { c.send(request{Yield: true}) }

// Close ends the connection. If the caller is the speaker's agent, the speaker ends too.
func (c *Client) Close() {
	c.conn.Close()
	<-c.done
}

// send has no result: receive detects a speaker that has ended or hangs.
func (c *Client) send(r request) { _ = json.NewEncoder(c.conn).Encode(r) }
