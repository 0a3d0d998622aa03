//go:build e2e

package conform

import (
	"io"
	"net"
	"testing"
	"time"
)

// A proxy can send a request, and reset the client's stream before the origin has read it. The
// request must not count for the next case.
func TestARequestThatIsNotReadYetCountsForItsCase(t *testing.T) {
	o, err := NewOrigin()
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	for range 50 {
		c, err := net.Dial("tcp", o.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for _, connection := range []string{"new", "used"} {
			o.begin(Case{})
			if _, err := io.WriteString(c, "GET /a HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			if seen, _ := o.settled(time.Minute); len(seen.whole) != 1 {
				t.Fatalf("on a %s connection: got %d requests, want 1", connection, len(seen.whole))
			}
		}
	}
}
