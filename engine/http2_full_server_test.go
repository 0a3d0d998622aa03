package engine_test

import (
	"net"
	"path/filepath"
	"testing"

	"golang.org/x/net/http2"

	"github.com/skeinlb/skein/engine"
)

// The server answers a large upload without reading it. So skein has to read while it cannot write.
func TestAnHTTP2ServerIsReadWhileItsSocketIsFull(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	full := make(chan bool)
	origin := serveOn(t, l, func(c net.Conn) {
		s := newFramer(t, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		s.WriteWindowUpdate(0, 1<<30)
		<-full
		s.headers(1, true, ":status", "413")
		<-t.Context().Done()
	})
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "http2 = true", origin) })
	f := r.dialFrames(1000)
	id := f.open("POST", "/")
	uploadAll(f, id)
	close(full)
	if got := nextFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"); got != "413" {
		t.Errorf("status %s", got)
	}
}

// uploadAll uploads until skein gives no more room on the stream.
func uploadAll(f *framer, id uint32) {
	room, _ := nextFrame[*http2.SettingsFrame](f).Value(http2.SettingInitialWindowSize)
	for quiet := 0; quiet < 20; quiet++ {
		for ; room > 0; quiet = 0 {
			n := min(room, 16<<10)
			f.WriteData(id, false, make([]byte, n))
			room -= n
		}
		f.WritePing(false, [8]byte{})
		for got := nextFrame[http2.Frame](f); got.Header().Type != http2.FramePing; got = nextFrame[http2.Frame](f) {
			if w, ok := got.(*http2.WindowUpdateFrame); ok && w.StreamID == id {
				room += w.Increment
			}
		}
	}
}
