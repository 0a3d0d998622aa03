// Package feed streams observed state from a node to the other nodes that subscribe to it.
//
// A stream carries frames in one direction, in order, and begins anew after every break. The
// package does not know what a frame means. The one rule: a stream that has gone silent ends within
// Silence, so that neither end relies on a dead one.
package feed

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

const (
	// MaxFrame is the largest frame in bytes.
	MaxFrame = 16 << 20
	// Silence is how long a stream may carry nothing, or take nothing, before it ends.
	Silence = 3 * time.Second

	keepAliveEvery = time.Second
	// The pause between attempts to subscribe doubles from the first value to the second.
	firstRetry, lastRetry = 20 * time.Millisecond, 500 * time.Millisecond
)

// Stream is the sending end of one subscription. Any goroutine may use it.
type Stream struct {
	conn net.Conn
	mu   sync.Mutex // It keeps frames whole.
}

// Conn returns the connection, by which the caller identifies the subscriber.
func (s *Stream) Conn() net.Conn { return s.conn }

// Send sends one frame. An empty frame is not delivered. After an error the stream has ended.
func (s *Stream) Send(frame []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.conn.SetWriteDeadline(time.Now().Add(Silence))
	if err == nil {
		whole := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(frame)), uint32(len(frame)))
		_, err = s.conn.Write(append(whole, frame...))
	}
	if err != nil {
		s.conn.Close()
	}
	return err
}

// Serve calls publish for each subscriber that l accepts, until ctx ends. The context of publish
// ends with its stream, and the stream ends when publish returns. Serve closes l.
func Serve(ctx context.Context, l net.Listener, publish func(context.Context, *Stream)) {
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return // The listener is closed.
		}
		ctx, end := context.WithCancel(ctx)
		context.AfterFunc(ctx, func() { conn.Close() })
		s := &Stream{conn: conn}
		wg.Go(func() { defer end(); publish(ctx, s) })
		wg.Go(func() { defer end(); _, _ = io.Copy(io.Discard, conn) }) // It returns when the subscriber leaves.
		wg.Go(func() {
			for watch.Next(ctx, watch.Again(keepAliveEvery)) && s.Send(nil) == nil {
			}
		})
	}
}

// Receiver gets the frames of all subscriptions. Calls for one node follow one another.
type Receiver interface {
	// Receive handles a frame, which is valid only during the call. An error ends the stream.
	Receive(node string, frame []byte) error
	// Ended is called after the last frame of a stream.
	Ended(node string)
}

// Dial opens a connection to the feed of a node.
type Dial func(ctx context.Context, node string) (net.Conn, error)

// Subscribe keeps a subscription to each node of the newest list, until ctx ends.
func Subscribe(ctx context.Context, nodes *watch.Value[[]string], dial Dial, r Receiver) {
	running := map[string]func(){}
	follow := func(wanted []string) {
		for node, stop := range running {
			if !slices.Contains(wanted, node) {
				stop()
				delete(running, node)
			}
		}
		for _, node := range wanted {
			if running[node] != nil {
				continue
			}
			one, cancel := context.WithCancel(ctx)
			done := make(chan struct{})
			running[node] = func() { cancel(); <-done }
			go func() { defer close(done); subscribe(one, node, dial, r) }()
		}
	}
	nodes.Each(ctx, follow)
	follow(nil)
}

func subscribe(ctx context.Context, node string, dial Dial, r Receiver) {
	for pause := firstRetry; ; pause = min(2*pause, lastRetry) {
		dialing, cancel := context.WithTimeout(ctx, Silence)
		conn, err := dial(dialing, node)
		cancel()
		if err == nil {
			began := time.Now()
			stop := context.AfterFunc(ctx, func() { conn.Close() })
			_ = receive(conn, node, r) // Every error leads to a new stream.
			stop()
			conn.Close()
			r.Ended(node)
			if time.Since(began) > lastRetry {
				pause = firstRetry
			}
		}
		if !watch.Next(ctx, time.After(pause)) {
			return
		}
	}
}

func receive(conn net.Conn, node string, r Receiver) error {
	in := bufio.NewReader(conn)
	var head [4]byte
	var frame []byte
	for {
		if err := conn.SetReadDeadline(time.Now().Add(Silence)); err != nil {
			return err
		}
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return err
		}
		size := int(binary.BigEndian.Uint32(head[:]))
		if size > MaxFrame {
			return fmt.Errorf("a frame has %d bytes", size)
		}
		frame = slices.Grow(frame[:0], size)[:size]
		if _, err := io.ReadFull(in, frame); err != nil {
			return err
		}
		if size == 0 {
			continue
		}
		if err := r.Receive(node, frame); err != nil {
			return err
		}
	}
}
