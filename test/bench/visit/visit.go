// Package visit has the clients and the site for measurements over a line.
//
// Unlike package load, it measures how long one visitor waits, with the libraries and the browser
// that visitors have.
package visit

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/internal/lab"
)

// Version is a version of HTTP.
type Version string

// The versions that a Client can use.
const (
	HTTP1 Version = "HTTP/1.1"
	HTTP2 Version = "HTTP/2"
	HTTP3 Version = "HTTP/3"
)

// Client sends requests to the Site behind a proxy, over one connection with TLS.
type Client struct {
	http    http.Client
	addr    string
	get     string
	closers []func()
}

// NewClient returns a client on a host. Clients with the same sessions resume those of each other,
// and send a first GET as early data if an HTTP/3 server allows that. sessions may be nil.
func NewClient(on *lab.Host, v Version, addr string, sessions tls.ClientSessionCache) (*Client, error) {
	c := &Client{addr: addr, get: http.MethodGet, http: http.Client{Timeout: 2 * time.Minute}}
	secure := &tls.Config{InsecureSkipVerify: true, ServerName: "bench.example", ClientSessionCache: sessions}
	if v != HTTP3 {
		t := &http.Transport{
			DialContext: on.Dial, TLSClientConfig: secure, Protocols: new(http.Protocols),
			HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: window, MaxReceiveBufferPerConnection: window},
		}
		t.Protocols.SetHTTP1(v == HTTP1)
		t.Protocols.SetHTTP2(v == HTTP2)
		c.http.Transport, c.closers = t, []func(){t.CloseIdleConnections}
		return c, nil
	}
	to, err := net.ResolveUDPAddr("udp4", addr)
	if err != nil {
		return nil, err
	}
	socket, err := on.ListenPacket("udp4", ":0")
	if err != nil {
		return nil, err
	}
	t := &http3.Transport{
		TLSClientConfig: secure,
		QUICConfig:      &quic.Config{InitialStreamReceiveWindow: window, InitialConnectionReceiveWindow: window},
		Dial: func(ctx context.Context, _ string, secure *tls.Config, conf *quic.Config) (*quic.Conn, error) {
			return quic.DialEarly(ctx, socket, to, secure, conf)
		},
	}
	if sessions != nil {
		c.get = http3.MethodGet0RTT
	}
	c.http.Transport, c.closers = t, []func(){func() { t.Close() }, func() { socket.Close() }}
	return c, nil
}

// window is that of the clients and of the site. It is so large that the proxy is what is measured.
const window = 16 << 20

// Close ends the connection.
func (c *Client) Close() {
	for _, f := range c.closers {
		f()
	}
}

// Open uploads up bytes, and returns the body of a response of down bytes.
func (c *Client) Open(up, down int, priority string) (io.ReadCloser, error) {
	method := c.get
	if up > 0 {
		method = http.MethodPost
	}
	q, err := http.NewRequest(method, fmt.Sprintf("https://%s/bytes/%d", c.addr, down), bytes.NewReader(zeros[:up]))
	if err != nil {
		return nil, err
	}
	q.Host = "bench.example"
	q.Header.Set("Priority", priority)
	resp, err := c.http.Do(q)
	if err != nil {
		return nil, err
	}
	if got := resp.Header.Get("Received"); got != fmt.Sprint(up) || resp.ContentLength != int64(down) {
		resp.Body.Close()
		return nil, fmt.Errorf("%s with %d bytes; the site has received %q of %d", resp.Status, resp.ContentLength, got, up)
	}
	return resp.Body, nil
}

// Transfer sends so many urgent requests at once, and returns the time until all are complete.
func (c *Client) Transfer(requests, up, down int) (time.Duration, error) {
	begin, errs := time.Now(), make([]error, requests)
	var wg sync.WaitGroup
	for i := range requests {
		wg.Go(func() {
			body, err := c.Open(up, down, "u=1")
			if err == nil {
				_, err = io.Copy(io.Discard, body)
				body.Close()
			}
			errs[i] = err
		})
	}
	wg.Wait()
	return time.Since(begin), errors.Join(errs...)
}

// Overtake returns the median time of five small requests, after the first megabyte of a download.
func (c *Client) Overtake() (time.Duration, error) {
	download, err := c.Open(0, len(zeros), "u=6")
	if err != nil {
		return 0, err
	}
	defer download.Close()
	if _, err := io.CopyN(io.Discard, download, 1<<20); err != nil {
		return 0, err
	}
	go func() { _, _ = io.Copy(io.Discard, download) }()
	times := make([]time.Duration, 5)
	for i := range times {
		if times[i], err = c.Transfer(1, 0, 500); err != nil {
			return 0, err
		}
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}

// RoundTrips counts the round trips until a new connection has the first byte of a long body, for a
// first visit and for one that resumes its session.
func RoundTrips(from, to *lab.Host, v Version, addr string) (first, resumed int, err error) {
	sessions := tls.NewLRUClientSessionCache(1)
	visit := func() (int, error) {
		// A host would have to stall for this long to add a round trip.
		line, err := lab.NewLine(from, to, lab.Shape{RTT: 450 * time.Millisecond, Mbit: 100, Congestion: "reno"})
		if err != nil {
			return 0, err
		}
		defer line.Close()
		c, err := NewClient(from, v, addr, sessions)
		if err != nil {
			return 0, err
		}
		defer c.Close()
		// Go's HTTP/2 client reads only whole frames, so its body has to fit the first flight.
		size := 40_000
		if v == HTTP2 {
			size = 8_000
		}
		body, err := c.Open(0, size, "u=0")
		if err != nil {
			return 0, err
		}
		defer body.Close()
		if _, err := io.CopyN(io.Discard, body, 1); err != nil {
			return 0, err
		}
		n := line.RoundTrips()
		line.Close() // The rest takes the switch, and leaves no packets for the next line.
		_, err = io.Copy(io.Discard, body)
		return n, err
	}
	if first, err = visit(); err != nil {
		return 0, 0, err
	}
	resumed, err = visit()
	return first, resumed, err
}
