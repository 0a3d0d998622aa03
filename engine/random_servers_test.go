package engine_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// order is one exchange of TestRandomTraffic. It travels in the path, so the server knows how to
// behave and both sides know every byte.
type order struct {
	backend, behaviour   string
	id, upload, download int
}

func (o order) path() string {
	return fmt.Sprintf("/%s/%s/%d/%d/%d", o.backend, o.behaviour, o.id, o.upload, o.download)
}

func orderOf(path string) (o order) {
	fmt.Sscan(strings.ReplaceAll(path, "/", " "), &o.backend, &o.behaviour, &o.id, &o.upload, &o.download)
	return o
}

var randomBytes = sync.OnceValue(func() []byte { return noise(2 << 20) })

// content returns n bytes that no other order has.
func (o order) content(n int) []byte { return randomBytes()[o.id:][:n] }

// behaviours lists what the server of each backend can do. A response that begins with "bad" must
// not look complete, and one that begins with "odd" may end in any way.
var behaviours = map[string][]string{
	"plain":   {"length", "chunks", "pause", "bad-abort"},
	"tls":     {"length", "chunks", "pause", "bad-abort"},
	"h2":      {"length", "chunks", "pause", "bad-abort", "odd-early"},
	"fastcgi": {"length", "chunks", "pause"},
	"rude":    {"odd-early", "odd-close", "odd-idle-close", "bad-reset", "bad-garbage"},
	"frames":  {"length", "length", "bad-no-body", "bad-data-first", "bad-reset"},
}

// obey is the handler of all servers that net/http runs.
func obey(t *testing.T) http.HandlerFunc {
	var posted sync.Map
	return func(w http.ResponseWriter, q *http.Request) {
		o := orderOf(q.URL.Path)
		if _, again := posted.LoadOrStore(o.id, true); again && q.Method == "POST" {
			t.Errorf("%s was sent twice", o.path())
		}
		if o.behaviour != "odd-early" {
			got, err := io.ReadAll(q.Body)
			// The FastCGI server of net/http reports no error for a request that is cut off.
			short := err == nil && len(got) < o.upload && o.backend != "fastcgi"
			if short || !bytes.HasPrefix(o.content(o.upload), got) {
				t.Errorf("%s: the server got %d wrong bytes", o.path(), len(got))
			}
		}
		body := o.content(o.download)
		switch o.behaviour {
		case "length", "odd-early":
			w.Header().Set("Content-Length", fmt.Sprint(len(body)))
			w.Write(body)
		case "chunks", "pause", "bad-abort":
			w.Write(body[:len(body)/2])
			w.(http.Flusher).Flush()
			if o.behaviour == "bad-abort" {
				panic(http.ErrAbortHandler)
			} else if o.behaviour == "pause" {
				time.Sleep(5 * time.Millisecond)
			}
			w.Write(body[len(body)/2:])
		default:
			c, _, _ := w.(http.Hijacker).Hijack()
			obeyRaw(c.(*net.TCPConn), o.behaviour, body)
		}
	}
}

func obeyRaw(c *net.TCPConn, behaviour string, body []byte) {
	defer c.Close()
	switch behaviour {
	case "odd-close":
		fmt.Fprintf(c, "HTTP/1.0 200 OK\r\n\r\n%s", body)
	case "odd-idle-close":
		io.WriteString(c, okay(string(body)))
	case "bad-reset":
		c.SetLinger(0)
	case "bad-garbage":
		c.Write(body)
	case "tunnel":
		io.WriteString(c, "HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n")
		echoStream(c)
	}
}

// echoStream copies without splicing, because the pipes for that would look like a leak.
func echoStream(c net.Conn) { io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c}) }

// obeyFrames is a strict HTTP/2 server without a header table, for small responses to GET.
func obeyFrames(t *testing.T, c net.Conn) {
	io.CopyN(io.Discard, c, int64(len(http2.ClientPreface)))
	f := newFramer(t, c, http2.Setting{ID: http2.SettingHeaderTableSize, Val: 0})
	f.ReadMetaHeaders = nil
	for updateDue := false; ; {
		frame, err := f.ReadFrame()
		if err != nil {
			return
		}
		switch frame := frame.(type) {
		case *http2.SettingsFrame:
			updateDue = frame.IsAck()
		case *http2.HeadersFrame:
			block := frame.HeaderBlockFragment()
			if updateDue && block[0] != 0x20 {
				t.Error("the size of the header table was not confirmed")
			}
			updateDue = false
			fields, _ := hpack.NewDecoder(0, nil).DecodeFull(block)
			request := http2.MetaHeadersFrame{Fields: fields}
			respondInFrames(f, frame.StreamID, orderOf(request.PseudoValue("path")))
		}
	}
}

func respondInFrames(f *framer, id uint32, o order) {
	switch o.behaviour {
	case "length":
		f.headers(id, false, ":status", "200")
		f.WriteData(id, true, o.content(o.download))
	case "bad-no-body":
		f.headers(id, true, ":status", "200", "content-length", "10")
	case "bad-data-first":
		f.WriteData(id, true, []byte(okay("forged")))
	case "bad-reset":
		f.headers(id, false, ":status", "200")
		f.WriteRSTStream(id, http2.ErrCodeInternal)
	}
}
