package feed

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed/feedtest"
)

// journal is a Receiver that passes on what happens.
type journal chan string

func (j journal) Receive(node string, frame []byte) error {
	j <- node + ": " + string(frame)
	return nil
}

func (j journal) Ended(node string) { j <- node + " ended" }

func (j journal) want(t *testing.T, want string) {
	t.Helper()
	if got := <-j; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestAQuietStreamLastsAndASilentOneBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		l := feedtest.NewListener()
		wg.Go(func() {
			Serve(ctx, l, func(ctx context.Context, s *Stream) {
				_ = s.Send([]byte("hello"))
				<-ctx.Done()
			})
		})
		var nodes watch.Value[[]string]
		nodes.Set([]string{"a"})
		silent := true
		dial := func(ctx context.Context, _ string) (net.Conn, error) {
			if silent { // The other end neither writes nor closes, as after a power loss.
				silent = false
				conn, _ := net.Pipe()
				return conn, nil
			}
			return l.Dial(ctx)
		}
		j := make(journal, 8)
		wg.Go(func() { Subscribe(ctx, &nodes, dial, j) })
		j.want(t, "a ended")
		j.want(t, "a: hello")
		select {
		case got := <-j:
			t.Fatalf("a quiet stream gave %q", got)
		case <-time.After(time.Minute):
		}
		nodes.Set(nil)
		j.want(t, "a ended")
	})
}

func TestASubscriberThatFallsBehindLearnsOfIt(t *testing.T) {
	var b Broadcast
	frames, leave := b.Join()
	defer leave()
	for range backlog + 2 {
		b.Send([]byte{1})
	}
	got := 0
	for range frames {
		got++
	}
	if got != backlog {
		t.Errorf("got %d frames before the end, want %d", got, backlog)
	}
}
