package protocols_test

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// A sender that wants no response ends its body and resets the stream in one write.
func TestAWholeBodyArrivesAlthoughAResetFollowsAtOnce(t *testing.T) {
	t.Parallel()
	begun, arrived := make(chan struct{}), make(chan int64, 1)
	server := kit.ServeHTTP(t, func(_ http.ResponseWriter, q *http.Request) {
		close(begun)
		n, _ := io.Copy(io.Discard, q.Body)
		arrived <- n
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.With(kit.HTTPFrontend(port, "", server), "", "http2 = true") })
	c, err := net.Dial("tcp", r.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	out, head := bytes.NewBufferString(http2.ClientPreface), new(bytes.Buffer)
	frames, encoder := http2.NewFramer(out, nil), hpack.NewEncoder(head)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	send := func() { _, err := out.WriteTo(c); must(err) }
	for _, f := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":authority", "x"}, {":path", "/"}, {"content-length", "24001"}} {
		must(encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}))
	}
	must(frames.WriteSettings())
	must(frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: head.Bytes(), EndHeaders: true}))
	must(frames.WriteData(1, false, []byte{0}))
	send()
	select {
	case <-begun:
	case <-time.After(20 * time.Second):
		t.Fatal("the request has not reached the server")
	}
	must(frames.WriteData(1, false, make([]byte, 12000)))
	must(frames.WriteData(1, true, make([]byte, 12000)))
	must(frames.WriteRSTStream(1, http2.ErrCodeCancel))
	send()
	if n := <-arrived; n != 24001 {
		t.Errorf("the server got %d bytes, want 24001", n)
	}
}
