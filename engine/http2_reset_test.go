package engine_test

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"github.com/skeinlb/skein/engine"
)

// The server hears of each reset and goes on working. The client resets every other stream itself, and has skein reset the rest.
func TestResetStreamsCountUntilTheirServerIsDone(t *testing.T) {
	t.Parallel()
	arrived, done := make(chan bool, 300), make(chan bool)
	var told atomic.Int64
	origin := serve(t, requests(func(q *http.Request, _ int, c net.Conn) string {
		if q.URL.Path == "/slow" {
			arrived <- true
			io.Copy(io.Discard, c)
			told.Add(1)
			<-done
		}
		return okay("done")
	}))
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", origin) })
	f := r.dialFrames(1000)
	for i := range 200 {
		id := f.open("GET", "/slow")
		waitFor(t, "the request to arrive", func() bool { return len(arrived) > i })
		if i%2 == 0 {
			f.WriteRSTStream(id, http2.ErrCodeCancel)
		} else {
			f.WriteWindowUpdate(id, 0)
			nextFrame[*http2.RSTStreamFrame](f)
		}
	}
	waitFor(t, "the server to hear of all resets", func() bool { return told.Load() == 200 })
	f.open("GET", "/")
	if got := nextFrame[*http2.RSTStreamFrame](f).ErrCode; got != http2.ErrCodeRefusedStream {
		t.Errorf("one more request is reset with %v, want REFUSED_STREAM", got)
	}
	close(done)
	waitFor(t, "the connections to the server to end", func() bool { return r.toServers() == 0 })
	f.open("GET", "/")
	if got := f.body(); got != "done" {
		t.Errorf("afterwards: %q", got)
	}
}

func TestFewRequestsOfARapidResetAreBegun(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", named(t, "s")) })
	c, burst := r.dial(), bytes.NewBufferString(http2.ClientPreface)
	f := &framer{http2.NewFramer(burst, c), t, 1}
	f.WriteSettings()
	for range 100 {
		f.WriteRSTStream(f.open("GET", "/"), http2.ErrCodeCancel)
	}
	f.WritePing(false, [8]byte{})
	burst.WriteTo(c)
	for nextFrame[http2.Frame](f).Header().Type != http2.FramePing {
	}
	if n := r.backend().Requests; n != 50 {
		t.Errorf("%d requests were begun, want 50", n)
	}
	f.open("GET", "/")
	burst.WriteTo(c)
	if got := f.body(); got != "s" {
		t.Errorf("afterwards: %q", got)
	}
}

// The stream whose error is one too many ends with its connection, and must not be ended a second time.
func TestAFloodOfStreamErrorsEndsOnlyItsConnection(t *testing.T) {
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", named(t, "s")) })
	f := r.dialFrames(0)
	for away := false; !away; {
		f.WriteWindowUpdate(f.open("POST", "/"), 0)
		for reset := false; !reset && !away; {
			kind := nextFrame[http2.Frame](f).Header().Type
			reset, away = kind == http2.FrameRSTStream, kind == http2.FrameGoAway
		}
	}
	if _, got := r.get(""); got != "s" {
		t.Errorf("another client gets %q", got)
	}
}

// The whole response waits in skein, because the client's window is closed, when the server stops the upload or closes its connection.
func TestAWholeResponseSurvivesTheEndOfItsStreamAtTheServer(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"reset", "close"} {
		t.Run(how, func(t *testing.T) {
			var handled atomic.Bool
			origin := serveFrames(t, func(s *framer, got http2.Frame) bool {
				switch got := got.(type) {
				case *http2.MetaHeadersFrame:
					s.headers(got.StreamID, false, ":status", "413")
					s.WriteData(got.StreamID, true, []byte("too large"))
					if how == "reset" {
						s.WriteRSTStream(got.StreamID, http2.ErrCodeNo)
					}
					s.WritePing(false, [8]byte{})
				case *http2.PingFrame:
					handled.Store(true)
					return how == "reset"
				}
				return true
			})
			r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "http2 = true", origin) })
			f := r.dialFrames(0)
			id := f.open("POST", "/")
			waitFor(t, "the "+how, func() bool { return handled.Load() && (how == "reset" || r.toServers() == 0) })
			f.WriteWindowUpdate(id, 4)
			got := string(nextFrame[*http2.DataFrame](f).Data())
			f.WriteWindowUpdate(id, 100)
			if got += f.body(); got != "too large" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// The first attempt is refused, and the second one breaks within its response. The client must not be told that it may repeat its POST.
func TestRefusedStreamIsNotSentForARequestThatAServerHasBegun(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int64
	origin := serveFrames(t, func(s *framer, got http2.Frame) bool {
		if h, ok := got.(*http2.MetaHeadersFrame); ok {
			if attempts.Add(1) == 1 {
				s.WriteRSTStream(h.StreamID, http2.ErrCodeRefusedStream)
			} else {
				s.headers(h.StreamID, false, ":status", "200")
				s.WritePing(false, [8]byte{})
			}
		}
		return got.Header().Type != http2.FramePing
	})
	f := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "http2 = true", origin) }).dialFrames(1000)
	f.WriteData(f.open("POST", "/"), true, []byte("order"))
	if got := nextFrame[*http2.RSTStreamFrame](f).ErrCode; got != http2.ErrCodeInternal || attempts.Load() != 2 {
		t.Errorf("%v after %d attempts, want INTERNAL_ERROR after 2", got, attempts.Load())
	}
}

// The clients answer no PING, as idle ones often do. Each gets both GOAWAY frames, and the drain ends.
func TestADrainEndsHTTP2ConnectionsThatDoNotAnswer(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", named(t, "s")) })
	clients := make([]*framer, 3)
	for i := range clients {
		clients[i] = r.dialFrames(1000)
		clients[i].open("GET", "/")
		clients[i].body()
	}
	drained := make(chan error, 1)
	go func() { drained <- r.e.Drain(t.Context()) }()
	for _, f := range clients {
		for _, want := range []uint32{1<<31 - 1, 1} {
			if got := nextFrame[*http2.GoAwayFrame](f).LastStreamID; got != want {
				t.Errorf("GOAWAY names stream %d, want %d", got, want)
			}
		}
	}
	if err := <-drained; err != nil {
		t.Error(err)
	}
}

// toServers is how many connections to servers an engine of one loop has.
func (r *rig) toServers() int64 { return r.e.Stats().Loops[0].Servers }
