package h3

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

func TestAClientGetsAllOfItsStreamsBack(t *testing.T) {
	t.Parallel()
	const limit = 16
	echo := func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		io.WriteString(w, "got "+string(body))
	}
	l := listenWith(t, echo, func(o *Options) { o.Limits = limits(func(l *Limits) { l.Requests, l.Idle = limit, time.Minute }) })
	c := dial(t, l.socket.Addr().String())
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	open := func() *quic.Stream {
		s, err := c.OpenStreamSync(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for i := range 4 * limit {
		s, request, body := open(), frameOf(frameHeaders, get), ""
		switch i % 4 {
		case 1:
			body = "a body"
			request += frameOf(frameData, body)
		case 2:
			s.CancelWrite(0)
			s.CancelRead(0)
			continue
		}
		io.WriteString(s, request)
		s.Close()
		if got, err := io.ReadAll(s); err != nil || !strings.HasSuffix(string(got), "got "+body) {
			t.Fatalf("request %d is answered with %q, %v", i, got, err)
		}
	}
	for range limit { // The server does not hear of these, so only its timer gives the last credits.
		open()
	}
	if _, err := c.OpenStream(); err == nil {
		t.Error("a stream beyond the limit was opened")
	}
}
