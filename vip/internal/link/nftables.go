package link

import (
	"errors"
	"fmt"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// errUnanswered is a commit of which nobody knows whether the kernel has made it.
var errUnanswered = errors.New("the kernel had no memory for its response")

// OpenRules returns a connection to nftables. The options are for its sockets, as tests want them.
//
// Each call has a socket of its own, so that nothing is ever taken for the response to a later one.
// It is opened in the network namespace of the calling thread. The kernel responds while a request is
// sent, and the library reads only what is there, so no call waits. A socket must not get a deadline:
// after a pause of the host, the library would try for ever to read what it is no longer allowed to.
func OpenRules(more ...nftables.SockOption) (*nftables.Conn, error) {
	widen := func(c *netlink.Conn) error {
		_ = c.SetWriteBuffer(1 << 20) // a batch is one datagram; one that is too large is an error later
		_ = c.SetReadBuffer(1 << 20)  // The kernel echoes each rule.
		return nil
	}
	c, err := nftables.New(nftables.WithSockOptions(append([]nftables.SockOption{widen}, more...)...))
	if err != nil {
		return nil, fmt.Errorf("nftables: %w", err)
	}
	return c, nil
}

// Commit sends what was gathered in c, which the kernel does as a whole or not at all. It returns
// errUnanswered if the kernel has dropped a response, which may have been an error.
func Commit(c *nftables.Conn) error {
	err := c.Flush()
	if errors.Is(err, unix.ENOBUFS) {
		return fmt.Errorf("%w: %w", errUnanswered, err)
	}
	return err
}
