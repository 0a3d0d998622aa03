package engine_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestConnectionsToAReplacedServiceAreClosed(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	allow := func(c net.Conn) {
		open.Add(1)
		defer open.Add(-1)
		for br := bufio.NewReader(c); ; {
			if _, err := http.ReadRequest(br); err != nil {
				return
			}
			io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n")
		}
	}
	var next string
	r := start(t, engine.Options{}, func(port int) string {
		origin := named(t, "a")
		next = behindPortal(port, "", serve(t, allow), origin)
		return behindPortal(port, "", serve(t, allow), origin)
	})
	r.get("")
	if err := r.e.Apply(parse(t, next)); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "no connection after the change", func() bool { return open.Load() == 0 })
	r.get("")
	r.end()
	waitFor(t, "no connection after the engine's end", func() bool { return open.Load() == 0 })
}
