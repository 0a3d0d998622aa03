package engine_test

import (
	"bufio"
	"fmt"
	"testing"

	"golang.org/x/net/http2"

	"github.com/skeinlb/skein/engine"
)

func TestAnAnswerToHEADGetsNoLengthThatItsHTTP2ServerHasNotSaid(t *testing.T) {
	t.Parallel()
	origin := serveFrames(t, func(s *framer, got http2.Frame) bool {
		if h, ok := got.(*http2.MetaHeadersFrame); ok {
			s.headers(h.StreamID, true, ":status", "200")
		}
		return true
	})
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "http2 = true", origin) })
	c := r.dial()
	in := bufio.NewReader(c)
	for _, tc := range []struct{ method, want string }{{"HEAD", ""}, {"GET", "0"}} {
		resp, _ := ask(t, c, in, tc.method, fmt.Sprintf("%s / HTTP/1.1\r\nHost: x\r\n\r\n", tc.method))
		if got := resp.Header.Get("Content-Length"); got != tc.want {
			t.Errorf("%s: Content-Length %q, want %q", tc.method, got, tc.want)
		}
	}
}

func TestTrailersAreAskedForInAnyLetterCase(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", named(t, "a")) })
	f := r.dialFrames(1 << 16)
	f.open("GET", "/", "te", "Trailers")
	if got := nextFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"); got != "200" {
		t.Errorf("got %s", got)
	}
}
