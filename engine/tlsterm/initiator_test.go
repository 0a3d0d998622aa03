package tlsterm

import (
	"crypto/tls"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// shakeWith returns the group that a server with these groups agrees on with i.
func shakeWith(t *testing.T, i *Initiator, groups []tls.CurveID) tls.CurveID {
	t.Helper()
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
	connected := make(chan *Conn, 1)
	handshakes.Connect(fds[0], i, time.Minute, func(c *Conn, _ Reason) { connected <- c })
	server := tls.Server(raw, &tls.Config{Certificates: []tls.Certificate{chain(t, "ecdsa", "a.test")}, CurvePreferences: groups})
	err = server.Handshake()
	c := <-connected
	if c == nil || err != nil {
		t.Fatalf("the handshake with %v has failed: %v", groups, err)
	}
	defer unix.Close(c.FD())
	return server.ConnectionState().CurveID
}

// A server prefers a group for which it has a key, so its choice shows which keys were made.
func TestAServerWithMLKEMGetsNoKeyForP384AndMayChange(t *testing.T) {
	hybrid, classic := []tls.CurveID{tls.X25519MLKEM768}, []tls.CurveID{tls.X25519, tls.CurveP384}
	i := NewInitiator(&tls.Config{InsecureSkipVerify: true})
	for step, c := range []struct {
		server []tls.CurveID
		want   tls.CurveID
	}{
		{classic, tls.CurveP384}, {hybrid, tls.X25519MLKEM768}, {hybrid, tls.X25519MLKEM768}, {classic, tls.X25519}, {classic, tls.CurveP384},
	} {
		if got := shakeWith(t, i.For("a.test"), c.server); got != c.want {
			t.Errorf("step %d: got %v, want %v", step, got, c.want)
		}
	}
	for _, only := range []tls.CurveID{tls.CurveP256, tls.CurveP384, tls.CurveP521, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024} {
		shakeWith(t, i, hybrid)
		shakeWith(t, i, []tls.CurveID{only})
	}
}
