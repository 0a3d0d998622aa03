package h3

import (
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
)

// The loop reads nothing at first, though its windows are open. Then every upload goes on.
func TestUploadsDoNotPileUpBehindABusyLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const uploads, piece = 60, 1000
		near, far := net.Pipe()
		defer near.Close()
		c := &conn{limits: Limits{Requests: uploads}}
		l := newLink(c, near)
		var wg sync.WaitGroup
		c.mu.Lock()
		for range uploads {
			r := &request{c: c}
			l.http.Open(&r.Stream)
			wg.Go(func() {
				if err := l.data(r, make([]byte, piece), false); err != nil {
					t.Error(err)
				}
			})
		}
		c.mu.Unlock()
		synctest.Wait()
		if n := len(l.http.Out); n > linkBatch+2*piece {
			t.Errorf("%d bytes wait for the loop, want about %d", n, linkBatch)
		}
		go io.Copy(io.Discard, far)
		wg.Wait()
	})
}
