//go:build e2e

package lab

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/internal/lab"
)

// http3 returns a client on h that speaks nothing but HTTP/3, and what ends it.
func (k *carrier) http3(h *lab.Host) (*http.Client, func()) {
	t := &http3.Transport{
		TLSClientConfig: k.secure,
		Dial: func(ctx context.Context, _ string, c *tls.Config, q *quic.Config) (*quic.Conn, error) {
			network := "udp4"
			if k.target.Addr().Is6() {
				network = "udp6"
			}
			socket, err := h.ListenPacket(network, ":0")
			if err != nil {
				return nil, err
			}
			return quic.Dial(ctx, socket, net.UDPAddrFromAddrPort(k.target), c, q)
		},
	}
	return &http.Client{Transport: t}, func() { t.Close() }
}

// runHTTP3 makes one request after the other. The client opens a new connection only after the node has said that the old one ends.
func (v *passenger) runHTTP3(ctx context.Context, h *lab.Host) error {
	c, end := v.carrier.http3(h)
	defer end()
	tick := time.NewTicker(rideEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		one, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := getHTTP3(one, c, "/", io.Discard)
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		v.mu.Lock()
		if err != nil {
			v.lost = append(v.lost, err.Error())
		} else {
			v.requests++
		}
		v.mu.Unlock()
	}
}

// getHTTP3 makes one request and reads the answer into w.
func getHTTP3(ctx context.Context, c *http.Client, path string, w io.Writer) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://lab.example.com"+path, nil)
	if err != nil {
		return err
	}
	a, err := c.Do(q)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	if a.StatusCode != http.StatusOK || a.ProtoMajor != 3 {
		return fmt.Errorf("%s %s", a.Proto, a.Status)
	}
	_, err = io.Copy(w, a.Body)
	return err
}
