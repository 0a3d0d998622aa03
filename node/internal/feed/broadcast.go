package feed

import "sync"

// backlog bounds the frames that wait for one subscriber.
const backlog = 1024

// Broadcast passes each frame to all subscribers without waiting for any. Its zero value is ready,
// and any goroutine may use it.
type Broadcast struct {
	mu sync.Mutex
	// mu guards the following.
	queues map[chan []byte]struct{}
}

// Join returns the frames from now on. If the subscriber falls behind, the channel is closed: it
// has missed a frame, and has to begin a new stream.
func (b *Broadcast) Join() (frames <-chan []byte, leave func()) {
	queue := make(chan []byte, backlog)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queues == nil {
		b.queues = map[chan []byte]struct{}{}
	}
	b.queues[queue] = struct{}{}
	return queue, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.queues, queue)
	}
}

// Send queues a frame, which must not be changed afterwards.
func (b *Broadcast) Send(frame []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for queue := range b.queues {
		select {
		case queue <- frame:
		default:
			close(queue)
			delete(b.queues, queue)
		}
	}
}
