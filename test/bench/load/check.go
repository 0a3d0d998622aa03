package load

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

// Check sends every request of a job once, as any client would, and compares all of the answer. It returns the cookies that were set,
// as a client sends them back.
func Check(j Job) (cookie string, err error) {
	if j.HTTP3 {
		return "", checkHTTP3(j)
	}
	if j.Streams > 0 {
		return "", checkStreams(j)
	}
	for _, head := range j.Requests {
		c, err := net.DialTimeout("tcp4", j.Addr, 5*time.Second)
		if err != nil {
			return "", err
		}
		if err := c.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
			return "", err
		}
		if j.TLS {
			c = tls.Client(c, tlsConfig(nil))
		}
		cookie, err = checkOne(c, j, head)
		c.Close()
		if err != nil {
			return "", fmt.Errorf("%s %q: %w", j.Addr, head[:bytes.IndexByte(head, '\r')], err)
		}
	}
	return cookie, nil
}

func checkOne(c net.Conn, j Job, head []byte) (string, error) {
	sent := make(chan error, 1)
	go func() {
		_, err := c.Write(append(bytes.Clone(head), bytes.Repeat([]byte("x"), j.Upload)...))
		sent <- err
	}()
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return "", err
	}
	if err := <-sent; err != nil {
		return "", err
	}
	want := strings.Repeat("x", j.Want)
	if j.Coded {
		want = string(Text(j.Want))
		if body, err = decoded(r.Header.Get("Content-Encoding"), body); err != nil {
			return "", err
		}
	}
	if r.StatusCode != 200 || string(body) != want {
		return "", fmt.Errorf("answered %s with %d bytes, want 200 with %d", r.Status, len(body), j.Want)
	}
	if closes := r.Close; closes != j.Close {
		return "", fmt.Errorf("the connection's end is announced: %v, want %v", closes, j.Close)
	}
	var cookies []string
	for _, k := range r.Cookies() {
		cookies = append(cookies, k.Name+"="+k.Value)
	}
	return strings.Join(cookies, "; "), nil
}

// decoded is what a compressed body says.
func decoded(coding string, body []byte) ([]byte, error) {
	switch coding {
	case "gzip":
		r, err := gzip.NewReader(bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		return io.ReadAll(r)
	case "br":
		return io.ReadAll(brotli.NewReader(bytes.NewReader(body)))
	case "zstd":
		r, err := zstd.NewReader(bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		defer r.Close()
		return io.ReadAll(r)
	}
	return nil, fmt.Errorf("the answer's coding is %q, want gzip, br or zstd", coding)
}

// checkStreams asks in HTTP/2, through net/http.
func checkStreams(j Job) error {
	t := &http.Transport{TLSClientConfig: tlsConfig(nil), ForceAttemptHTTP2: true}
	defer t.CloseIdleConnections()
	for _, head := range j.Requests {
		if err := checkStream(t, j, head); err != nil {
			return err
		}
	}
	return nil
}

func checkStream(t *http.Transport, j Job, head []byte) error {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err != nil {
		return err
	}
	body, want := strings.Repeat("x", j.Upload), strings.Repeat("x", j.Want)
	if j.GRPC {
		body, want = string(grpcMessage(j.Upload)), string(grpcMessage(j.Want-grpcPrefix))
	}
	r.RequestURI, r.URL.Scheme, r.URL.Host = "", "https", j.Addr
	if r.Body = nil; body != "" {
		r.Body, r.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	a, err := t.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("%s %s: %w", j.Addr, r.URL.Path, err)
	}
	got, err := io.ReadAll(a.Body)
	a.Body.Close()
	if err != nil {
		return err
	}
	if a.ProtoMajor != 2 || a.StatusCode != 200 || string(got) != want {
		return fmt.Errorf("%s %s: answered %s %s with %d bytes, want HTTP/2.0 200 with %d", j.Addr, r.URL.Path, a.Proto, a.Status, len(got), j.Want)
	}
	if status := a.Trailer.Get("Grpc-Status"); j.GRPC && status != "0" {
		return fmt.Errorf("%s %s: grpc-status is %q", j.Addr, r.URL.Path, status)
	}
	return nil
}
