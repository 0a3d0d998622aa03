package engine_test

import (
	"bytes"
	"io"
	"net"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// framer is either end of an HTTP/2 connection, frame by frame. It answers nothing by itself.
type framer struct {
	*http2.Framer
	t    *testing.T
	next uint32 // stream of a client
}

func newFramer(t *testing.T, c net.Conn, settings ...http2.Setting) *framer {
	f := &framer{http2.NewFramer(c, c), t, 1}
	f.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	f.AllowIllegalWrites = true
	f.WriteSettings(settings...)
	return f
}

// dialFrames connects a client whose streams begin with that window.
func (r *rig) dialFrames(window uint32) *framer {
	c := r.dial()
	io.WriteString(c, http2.ClientPreface)
	return newFramer(r.t, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
}

// serveFrames runs a server that gives each frame to handle. The connection ends when that returns false.
func serveFrames(t *testing.T, handle func(*framer, http2.Frame) bool) net.Addr {
	return serve(t, func(c net.Conn) {
		io.CopyN(io.Discard, c, int64(len(http2.ClientPreface)))
		for f := newFramer(t, c); ; {
			if got, err := f.ReadFrame(); err != nil || !handle(f, got) {
				return
			}
		}
	})
}

// headers sends names and values.
func (f *framer) headers(id uint32, end bool, fields ...string) {
	var b bytes.Buffer
	for e := hpack.NewEncoder(&b); len(fields) > 0; fields = fields[2:] {
		e.WriteField(hpack.HeaderField{Name: fields[0], Value: fields[1], Sensitive: true})
	}
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: b.Bytes(), EndHeaders: true, EndStream: end})
}

// open begins a request, which ends with its head if it is a GET.
func (f *framer) open(method, path string, fields ...string) uint32 {
	id := f.next
	f.next += 2
	f.headers(id, method == "GET", append([]string{":method", method, ":scheme", "http", ":authority", "x", ":path", path}, fields...)...)
	return id
}

// nextFrame skips to the next frame of a type. A reset that is not waited for fails the test.
func nextFrame[T http2.Frame](f *framer) T {
	f.t.Helper()
	for {
		got, err := f.ReadFrame()
		want, ok := got.(T)
		if err != nil {
			f.t.Fatalf("waiting for %T: %v", want, err)
		}
		if ok {
			return want
		}
		if reset, ok := got.(*http2.RSTStreamFrame); ok {
			f.t.Fatalf("waiting for %T: stream %d was reset with %v", want, reset.StreamID, reset.ErrCode)
		}
	}
}

// sync returns when the peer has handled all that was sent.
func (f *framer) sync() {
	f.t.Helper()
	f.WritePing(false, [8]byte{})
	nextFrame[*http2.PingFrame](f)
}

// body reads DATA frames until a stream ends.
func (f *framer) body() string {
	f.t.Helper()
	var b []byte
	for {
		d := nextFrame[*http2.DataFrame](f)
		if b = append(b, d.Data()...); d.StreamEnded() {
			return string(b)
		}
	}
}
