// Package peers asks the other nodes of the cluster, and sums their reports up as a status. It
// changes nothing.
package peers

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Options is what this package needs. api.Options describes the fields with the same names.
type Options struct {
	Self     string
	Views    *watch.Value[*state.View]
	Peers    Network
	Report   func() document.NodeReport
	Renewed  func(*state.View) *state.View
	ReportOn func(document.Selection) document.NodeReport
	Raft     func() document.RaftReport
}

// Client reaches the API of the other nodes.
type Client struct {
	opts Options

	http *http.Client
}

// New returns the Client for o.
func New(o Options) *Client {
	return &Client{opts: o, http: newHTTPClient(o.Peers)}
}

// Network is the way to the other nodes.
type Network interface {
	// Members returns what gossip and Raft know of every member, this node included.
	Members() []status.Member
	// Dial connects to the API of the named node; both sides have proved who they are.
	Dial(ctx context.Context, node string) (net.Conn, error)
}

func newHTTPClient(network Network) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			node, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			return network.Dial(ctx, node)
		},
		MaxIdleConnsPerHost: 2,
		IdleConnTimeout:     time.Minute,
	}}
}

// Do sends a request whose host is the name of a node.
func (s *Client) Do(r *http.Request) (*http.Response, error) { return s.http.Do(r) }

// CloseIdle closes the connections that no request uses.
func (s *Client) CloseIdle() { s.http.CloseIdleConnections() }
