package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// socketProbe is content with a connection to the program that listens on a unix socket.
func socketProbe(at string) probe {
	return func(ctx context.Context) (string, error) {
		conn, err := dialSocket(ctx, at)
		if err != nil {
			return "", err
		}
		conn.Close()
		return "connected", nil
	}
}

var errSocketMissing = errors.New("the socket does not exist")

// dialSocket connects to a unix socket: a path, or "@name". What is wrong with the path is said as an operator can mend it.
func dialSocket(ctx context.Context, at string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", at)
	for errors.Is(err, syscall.EAGAIN) { // its queue of connections is full, and nothing tells when there is room
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(10 * time.Millisecond):
			conn, err = new(net.Dialer).DialContext(ctx, "unix", at)
		}
	}
	switch {
	case err == nil:
		return conn, nil
	case strings.HasPrefix(at, "@"):
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		return nil, errSocketMissing
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		// Not wrapped: to traffic it is the server that cannot be reached, and no trouble of the probe's own.
		return nil, errors.New("permission denied: " + whose(at))
	}
	return nil, err
}

// whose says who may connect to a socket that we may not connect to.
func whose(at string) string {
	info, err := os.Stat(at)
	if err != nil {
		return "skein has no access to " + filepath.Dir(at)
	}
	owner := "somebody"
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		name, group := strconv.Itoa(int(s.Uid)), strconv.Itoa(int(s.Gid))
		if u, err := user.LookupId(name); err == nil {
			name = u.Username
		}
		if g, err := user.LookupGroupId(group); err == nil {
			group = g.Name
		}
		owner = name + ":" + group
	}
	return fmt.Sprintf("the socket belongs to %s, mode %04o", owner, info.Mode().Perm())
}
