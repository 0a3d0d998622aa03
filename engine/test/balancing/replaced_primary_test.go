package balancing_test

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

func TestAReplacedPrimaryLosesItsSessions(t *testing.T) {
	t.Parallel()
	for setting, stays := range map[string]bool{"": false, `on_down = "keep"`: true} {
		addr := kit.Serve(t, func(c net.Conn) { _, _ = io.Copy(c, c) })
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.Frontend("tcp", port, setting, addr) })
		c := r.Dial()
		echoes := func() bool {
			_, _ = io.WriteString(c, "hi") // The read reports a closed connection.
			_, err := io.ReadFull(c, make([]byte, 2))
			if errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("%q: the session has lasted until the test's deadline", setting)
			}
			return err == nil
		}
		for _, replaced := range []bool{false, true} {
			if !echoes() {
				t.Fatalf("%q: the session has ended before another server was the primary", setting)
			}
			r.Engine.SetHealth([]engine.ServerHealth{{Backend: "b", Server: "s1", Replaced: replaced}})
		}
		if !stays {
			kit.WaitFor(t, "the end of the session", func() bool { return !echoes() })
		} else if !echoes() {
			t.Errorf("%q: the session has ended", setting)
		}
	}
}
