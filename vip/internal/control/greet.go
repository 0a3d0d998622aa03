package control

import (
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// ErrProtocol is said of a guard whose Protocol is another. It was asked to end.
var ErrProtocol = errors.New("the running guard uses another protocol")

// Greet dials the guard of this network namespace and says hello, with the page p.
func Greet(p *Page) (*net.UnixConn, Welcome, error) {
	var welcome Welcome
	conn, _, err := dial()
	if err != nil {
		return nil, welcome, err
	}
	conn.SetDeadline(time.Now().Add(StartMost))
	err = func() error {
		b, err := Encode(ToGuard{Hello: &Hello{Protocol: Protocol}})
		if err != nil {
			return err
		}
		if _, _, err := conn.WriteMsgUnix(b, unix.UnixRights(p.FD), nil); err != nil {
			return fmt.Errorf("connect to guard: %w", err)
		}
		buf := make([]byte, 4096)
		n, err := conn.Read(buf)
		if err != nil {
			return fmt.Errorf("connect to guard: %w", err)
		}
		m, _, err := Decode[ToAgent](buf[:n])
		if err != nil {
			return fmt.Errorf("connect to guard: %w", err)
		}
		switch {
		case m.Welcome != nil && m.Welcome.Protocol == Protocol:
			welcome = *m.Welcome
			return nil
		case m.Refused != nil && m.Refused.Protocol == Protocol:
			return fmt.Errorf("the guard refused this agent: %s", m.Refused.Why)
		}
		conn.Write([]byte(`{"quit":true}`)) // understood by every protocol
		if m.Refused != nil {
			return fmt.Errorf("%w than this agent, which uses %d: %s", ErrProtocol, Protocol, m.Refused.Why)
		}
		return ErrProtocol
	}()
	if err != nil {
		conn.Close()
		return nil, welcome, err
	}
	conn.SetDeadline(time.Time{})
	return conn, welcome, nil
}
