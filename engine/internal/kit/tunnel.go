package kit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/net/http2"
)

const (
	tunnelStream  = 1
	initialWindow = 65535   // RFC 9113, section 6.9.2
	clientWindow  = 1 << 30 // No test receives more, so the client never has to renew it.
)

// tunnel is the client of an extended CONNECT (RFC 8441), which net/http refuses to send.
type tunnel struct {
	framer *Framer

	mu sync.Mutex
	// mu guards the writes of framer, and the following.
	changed            sync.Cond
	stream, connection int // These are the windows for sending.
	ended              bool
}

// Connect opens a stream that is to become a tunnel for a protocol.
func (r *Rig) Connect(ctx context.Context, protocol, path string, body io.Reader, fields ...string) (*http.Response, error) {
	t := &tunnel{framer: r.DialFrames(clientWindow), stream: initialWindow, connection: initialWindow}
	t.changed.L = &t.mu
	if err := t.framer.WriteWindowUpdate(0, clientWindow); err != nil {
		return nil, err
	}
	head := []string{":method", "CONNECT", ":protocol", protocol, ":scheme", "http", ":authority", "shop.example.com", ":path", path}
	for i := 0; i < len(fields); i += 2 {
		head = append(head, strings.ToLower(fields[i]), fields[i+1])
	}
	t.framer.Headers(tunnelStream, false, head...)

	received, to := io.Pipe()
	heads, failure := make(chan *http2.MetaHeadersFrame, 1), make(chan error, 1)
	context.AfterFunc(ctx, func() { received.Close() })
	go t.send(body)
	go func() {
		err := t.receive(heads, to)
		t.update(func() { t.ended = true })
		to.CloseWithError(err)
		failure <- err
		close(heads)
	}()
	got, ok := <-heads
	if !ok {
		return nil, errors.Join(errors.New("no response"), <-failure)
	}
	response := &http.Response{Status: got.PseudoValue("status"), Header: http.Header{}, Body: received}
	for _, f := range got.RegularFields() {
		response.Header.Add(f.Name, f.Value)
	}
	var err error
	response.StatusCode, err = strconv.Atoi(response.Status)
	return response, err
}

func (t *tunnel) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	t.changed.Broadcast()
}

// send ends with the body or the stream. The receiver reports a connection that has failed.
func (t *tunnel) send(body io.Reader) {
	if _, err := io.Copy(t, body); err == nil {
		t.update(func() { _ = t.framer.WriteData(tunnelStream, true, nil) })
	}
}

// Write sends DATA frames as the server's windows allow.
func (t *tunnel) Write(b []byte) (written int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for written < len(b) && err == nil {
		switch n := min(len(b)-written, t.stream, t.connection, 16<<10); {
		case t.ended:
			err = io.ErrClosedPipe
		case n <= 0:
			t.changed.Wait()
		default:
			err = t.framer.WriteData(tunnelStream, false, b[written:written+n])
			written, t.stream, t.connection = written+n, t.stream-n, t.connection-n
		}
	}
	return written, err
}

// receive passes the response on, and returns nil if it has ended in order.
func (t *tunnel) receive(heads chan<- *http2.MetaHeadersFrame, body io.Writer) error {
	for {
		frame, err := t.framer.ReadFrame()
		if err != nil {
			return fmt.Errorf("read a frame: %w", err)
		}
		switch f := frame.(type) {
		case *http2.SettingsFrame:
			t.update(func() { err = t.acknowledge(f) })
		case *http2.WindowUpdateFrame:
			window := &t.stream
			if f.StreamID == 0 {
				window = &t.connection
			}
			t.update(func() { *window += int(f.Increment) })
		case *http2.RSTStreamFrame:
			err = fmt.Errorf("the stream was reset with %v", f.ErrCode)
		case *http2.MetaHeadersFrame:
			heads <- f
			if f.StreamEnded() {
				return nil
			}
		case *http2.DataFrame:
			if _, err = body.Write(f.Data()); f.StreamEnded() {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
}

// acknowledge applies the server's settings, of which it sends one frame.
func (t *tunnel) acknowledge(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	if size, ok := f.Value(http2.SettingInitialWindowSize); ok {
		t.stream += int(size) - initialWindow
	}
	return t.framer.WriteSettingsAck()
}
