package tlsterm

import (
	"crypto/tls"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A server sends a record that crypto/tls refuses after the handshake, as it refuses the request
// for a renegotiation. The connection keeps the reason, and the initiator reports it.
func TestAnAlertToAServerIsKeptAndReported(t *testing.T) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	file := os.NewFile(uintptr(fds[1]), "")
	defer file.Close()
	raw, err := net.FileConn(file)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()

	var handshakes Handshakes
	defer handshakes.Close()
	failures, connected := make(chan error, 1), make(chan *Conn, 1)
	i := NewInitiator(&tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12})
	i.OnFailure(func(err error) { failures <- err })
	handshakes.Connect(fds[0], i, time.Minute, func(c *Conn, _ Reason) { connected <- c })
	if err := tls.Server(raw, &tls.Config{Certificates: []tls.Certificate{chain(t, "ecdsa", "a.test")}}).Handshake(); err != nil {
		t.Fatal(err)
	}
	c := <-connected
	if c == nil {
		t.Fatal(<-failures)
	}
	defer unix.Close(c.FD())

	if _, err := raw.Write(append([]byte{22, 3, 3, 0, 40}, make([]byte, 40)...)); err != nil {
		t.Fatal(err)
	}
	c.Attach(new([]byte))
	c.Ready(false)
	if _, state := c.Read(make([]byte, 1)); state != Broken || c.Fault() == nil {
		t.Fatalf("got the state %d and the fault %v, want a broken connection with its reason", state, c.Fault())
	}
	if got := <-failures; got != c.Fault() {
		t.Errorf("got the report %v, want %v", got, c.Fault())
	}
}
