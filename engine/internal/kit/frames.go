package kit

import (
	"bytes"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// Framer is either end of an HTTP/2 connection, frame by frame. It answers nothing by itself.
type Framer struct {
	*http2.Framer
	T    *testing.T
	Next uint32 // stream of a client
}

// Headers sends names and values.
func (f *Framer) Headers(id uint32, end bool, fields ...string) {
	var b bytes.Buffer
	for e := hpack.NewEncoder(&b); len(fields) > 0; fields = fields[2:] {
		e.WriteField(hpack.HeaderField{Name: fields[0], Value: fields[1], Sensitive: true})
	}
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: b.Bytes(), EndHeaders: true, EndStream: end})
}

// Open begins a request, which ends with its head if it is a GET.
func (f *Framer) Open(method, path string, fields ...string) uint32 {
	id := f.Next
	f.Next += 2
	f.Headers(id, method == "GET", append([]string{":method", method, ":scheme", "http", ":authority", "x", ":path", path}, fields...)...)
	return id
}

// Sync returns when the peer has handled all that was sent.
func (f *Framer) Sync() {
	f.T.Helper()
	f.WritePing(false, [8]byte{})
	NextFrame[*http2.PingFrame](f)
}

// Body reads DATA frames until a stream ends.
func (f *Framer) Body() string {
	f.T.Helper()
	var b []byte
	for {
		d := NextFrame[*http2.DataFrame](f)
		if b = append(b, d.Data()...); d.StreamEnded() {
			return string(b)
		}
	}
}

func NewFramer(t *testing.T, c net.Conn, settings ...http2.Setting) *Framer {
	f := &Framer{http2.NewFramer(c, c), t, 1}
	f.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	f.AllowIllegalWrites = true
	f.WriteSettings(settings...)
	return f
}

// DialFrames connects a client whose streams begin with that window.
func (r *Rig) DialFrames(window uint32) *Framer {
	c := r.Dial()
	io.WriteString(c, http2.ClientPreface)
	return NewFramer(r.T, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
}

// NextFrame skips to the next frame of a type. A reset that is not waited for fails the test.
func NextFrame[T http2.Frame](f *Framer) T {
	f.T.Helper()
	for {
		got, err := f.ReadFrame()
		want, ok := got.(T)
		if err != nil {
			f.T.Fatalf("waiting for %T: %v", want, err)
		}
		if ok {
			return want
		}
		if reset, ok := got.(*http2.RSTStreamFrame); ok {
			f.T.Fatalf("waiting for %T: stream %d was reset with %v", want, reset.StreamID, reset.ErrCode)
		}
	}
}

// SocketServer agrees to WebSockets on /chat, greets, and repeats what it hears in capitals until that ends. Elsewhere it answers like any server.
func SocketServer(t *testing.T) net.Addr { return ServeHTTP(t, SocketHandler(t)) }

func SocketHandler(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/chat" || q.Header.Get("Upgrade") != "websocket" {
			fmt.Fprintf(w, "%s %s %s", q.Method, q.Header.Get("Upgrade"), q.Proto)
			return
		}
		sum := sha1.Sum([]byte(q.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		accept := base64.StdEncoding.EncodeToString(sum[:])
		if q.Header.Get("X-Wrong") != "" {
			accept = "wrong"
		}
		c, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\nhello %s|",
			accept, q.Header.Get("Sec-WebSocket-Protocol"), q.Host)
		b := make([]byte, 64<<10)
		for {
			n, err := rw.Read(b)
			c.Write([]byte(strings.ToUpper(string(b[:n]))))
			if err != nil {
				io.WriteString(c, "|bye")
				return
			}
		}
	}
}
