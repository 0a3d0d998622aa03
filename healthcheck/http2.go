package healthcheck

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"syscall"

	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/proto/servertls"
)

// eitherVersion returns the http check of a backend with HTTP/2. Its servers may speak only that,
// or have a health endpoint that speaks only HTTP/1.1. The version that has passed last goes first.
func eitherVersion(first, second probe) probe {
	proven := false // The first one has passed.
	return func(ctx context.Context) (string, error) {
		said, err := first(ctx)
		proven = proven || err == nil
		responded := said != ""
		if proven && responded || errors.Is(err, syscall.ECONNREFUSED) {
			return said, err
		}
		if ctx.Err() != nil {
			if !proven { // A server may wait for ever for the preface of HTTP/2.
				first, second = second, first
			}
			return said, err
		}
		otherSaid, otherErr := second(ctx)
		if otherErr == nil {
			first, second, proven = second, first, true
		}
		if otherSaid != "" {
			return otherSaid, otherErr
		}
		return said, err
	}
}

// http2Probe sends the request of httpProbe in HTTP/2.
func http2Probe(addr netip.AddrPort, t Target) probe {
	text := append(appendQuestion(nil, addr, t.Check), t.Check.Send...)
	return overHTTP2(addr, t, func(ctx context.Context, transport *http.Transport, scheme string) (string, error) {
		q, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(text)))
		if err != nil {
			return "", err
		}
		q.URL.Scheme, q.URL.Host = scheme, q.Host
		response, err := transport.RoundTrip(q.WithContext(ctx))
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		head := h1.Response{Status: response.StatusCode}
		for name, values := range response.Header {
			for _, value := range values {
				head.Fields = append(head.Fields, h1.Field{Name: []byte(name), Value: []byte(value)})
			}
		}
		return judge(&head, response.Body, t.Check.Expect)
	})
}

// overHTTP2 returns a probe that calls ask with a transport for one HTTP/2 connection to the server.
func overHTTP2(addr netip.AddrPort, target Target, ask func(ctx context.Context, t *http.Transport, scheme string) (string, error)) probe {
	scheme, protocols := "http", new(http.Protocols)
	protocols.SetUnencryptedHTTP2(target.TLS == nil)
	protocols.SetHTTP2(target.TLS != nil)
	template := &http.Transport{Protocols: protocols, DisableKeepAlives: true, DisableCompression: true}
	if target.TLS != nil {
		var err error
		if template.TLSClientConfig, err = servertls.Config(target.TLS, addr.Addr(), "h2", target.certs); err != nil {
			return func(context.Context) (string, error) { return "", err }
		}
		scheme = "https"
	}
	return func(ctx context.Context) (string, error) {
		// net/http goes on with a handshake for ever after its request has been given up. So the
		// connection ends with the probe.
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		t := template.Clone()
		t.DialContext = func(context.Context, string, string) (net.Conn, error) {
			conn, err := target.dialAs(ctx, addr)
			if err == nil {
				context.AfterFunc(ctx, func() { conn.Close() })
			}
			return conn, err
		}
		said, err := ask(ctx, t, scheme)
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return said, err
	}
}
