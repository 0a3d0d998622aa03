package proxy

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// Twelve clients have sent 64 requests each. Four are read at a time, in the order of their arrival.
func TestAnIterationBeginsABoundedNumberOfStreams(t *testing.T) {
	cr := newCrowd(t)
	sender := h2.New(h2.Config{Client: true, Streams: 100, Window: linkWindow, Total: linkTotal}, new(h2.Block))
	for range 64 {
		s := new(h2.Stream)
		sender.Open(s)
		sender.Head(s, []byte("\x82\x86\x84\x01\x01a"), true) // It is GET http://a/.
	}
	var clients []*client
	for range 12 {
		c, _ := cr.client(string(sender.Out))
		c.beginH2(nil)
		defer c.drop(true)
		clients = append(clients, c)
	}
	for _, want := range []int{4, 8, -1} {
		if got := slices.IndexFunc(clients, func(c *client) bool { return c.readable }); got != want {
			t.Fatalf("the first client that is unread is %d, want %d", got, want)
		}
		if more := cr.w.after(); want == 4 && !more {
			t.Fatal("the loop may sleep while clients wait")
		}
	}
}
