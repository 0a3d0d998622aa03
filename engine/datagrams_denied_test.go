package engine_test

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/engine"
)

// A client that goes on sending never lets its flow expire. The flow ends when its address is denied.
func TestFlowOfADeniedClientEnds(t *testing.T) {
	server := echoUDP(t, "a")
	var text string
	r := start(t, engine.Options{}, func(port int) string {
		text = fmt.Sprintf("frontend \"f\" {\n bind = [\"127.0.0.1\"]\n udp = %d\n backend = \"b\"\n timeouts { idle = \"1h\" }\n}\nbackend \"b\" {\n server \"s\" { address = \"%v\" }\n}\n", port, server)
		return text
	})
	if got := talkUDP(t, r)("hello"); got != "a hello" {
		t.Fatalf("got %q, want a hello", got)
	}
	if err := r.e.Apply(parse(t, inFrontend(text, `deny = ["banned"]`)+`list "banned" { cidrs = "127.0.0.0/8" }`)); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the end of the flow", func() bool { return r.toServers() == 0 })
}
