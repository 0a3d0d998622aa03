// Package pipes connects parts of the agent to its own admin API.
//
// It is not meant for other programs.
package pipes

import (
	"context"
	"net"
	"sync"

	"github.com/skeinlb/skein/api/client"
)

// Listener is a listener for the admin API within this process. Unlike the agent's socket, it lets
// the history name any author.
type Listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// New returns a listener that the API has yet to serve.
func New() *Listener { return &Listener{conns: make(chan net.Conn), closed: make(chan struct{})} }

func (p *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *Listener) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *Listener) Addr() net.Addr { return &net.UnixAddr{Net: "pipe", Name: "agent"} }

// authored is the API's end of a pipe.
type authored struct {
	net.Conn
	author string
}

// Author returns who makes the requests of this connection.
func (c authored) Author() string { return c.author }

// Client returns a client whose changes have that author.
func (p *Listener) Client(author string) *client.Client {
	return client.NewDial("the agent", func(context.Context) (net.Conn, error) {
		ours, theirs := net.Pipe()
		select {
		case p.conns <- authored{theirs, author}:
			return ours, nil
		case <-p.closed:
			return nil, net.ErrClosed
		}
	})
}
