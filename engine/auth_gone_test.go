package engine_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
)

// behindPortal is a frontend that asks a service about each request; more goes into the frontend.
func behindPortal(port int, more string, portal, origin net.Addr) string {
	return inFrontend(httpFrontend(port, "", origin), "auth = \"portal\"\n"+more) +
		fmt.Sprintf("forward_auth \"portal\" {\n url = \"http://%v/\"\n timeout = \"5m\"\n copy_headers = [\"X-User\"]\n}\n", portal)
}

func TestQuestionEndsWithItsClient(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	portal := serve(t, func(c net.Conn) {
		http.ReadRequest(bufio.NewReader(c))
		open.Add(1)
		io.Copy(io.Discard, c)
		open.Add(-1)
	})
	r := start(t, engine.Options{}, func(port int) string { return behindPortal(port, "", portal, named(t, "a")) })
	c := r.dial()
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	waitFor(t, "the question", func() bool { return open.Load() == 1 })
	c.(*net.TCPConn).SetLinger(0)
	c.Close()
	waitFor(t, "the end of the question", func() bool { return open.Load() == 0 })
}

func TestPasswordsOfClientsThatLeftTakeNoPlaces(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string { return passworded(t, port, 9, named(t, "a")) })
	const head = "GET / HTTP/1.1\r\nHost: x\r\n"
	for range 400 {
		c := r.dial()
		ask(t, c, bufio.NewReader(c), "GET", head+"\r\n"+head+basic("ann", "wrong")+"\r\n") // the first answer shows that both were read
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
	if resp, body := r.get(basic("ann", "a:b c")); resp.StatusCode != 200 {
		t.Errorf("got %q, want status 200", body)
	}
}
