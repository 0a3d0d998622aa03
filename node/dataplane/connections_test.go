package dataplane

import (
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/lab"
)

// What the API is told of a connection leads back to it.
func TestAConnectionIsClosedByTheNameThatItIsShownWith(t *testing.T) {
	port, err := lab.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("frontend \"f\" {\n bind = \"127.0.0.1\"\n http = %d\n route \"r\" {\n redirect = \"/\"\n }\n}\n", port)
	c, diags := config.Parse("test.hcl", []byte(text))
	if c == nil {
		t.Fatal(diags)
	}
	e, err := engine.New(engine.Options{Loops: 1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- e.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	if err := e.Apply(c); err != nil {
		t.Fatal(err)
	}
	client, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.SetDeadline(time.Now().Add(10 * time.Second))
	fmt.Fprint(client, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	if _, err := client.Read(make([]byte, 4096)); err != nil {
		t.Fatal(err)
	}
	n := &Plane{opts: Options{Node: "lb1"}, engine: e}
	shown, count := n.Connections(document.ConnectionChoice{}, 10, false)
	if count != 1 || shown[0].Client != client.LocalAddr().String() || shown[0].State != "idle" || shown[0].BytesIn == 0 {
		t.Fatalf("%d: %+v", count, shown)
	}
	found, _ := e.Connections(engine.ConnectionChoice{}, 1)
	if id := document.ConnectionID("lb1", found[0].ID); id != shown[0].ID {
		t.Errorf("it is %s, and was shown as %s", id, shown[0].ID)
	}
	for _, c := range []struct {
		choice document.ConnectionChoice
		want   int
	}{{document.ConnectionChoice{Frontend: "other"}, 0}, {document.ConnectionChoice{IDs: []uint64{found[0].ID}}, 1}} {
		if _, count := n.Connections(c.choice, 0, true); count != c.want {
			t.Errorf("%+v: %d were closed, want %d", c.choice, count, c.want)
		}
	}
	if _, err := client.Read(make([]byte, 1)); err == nil {
		t.Error("it is still open")
	}
}
