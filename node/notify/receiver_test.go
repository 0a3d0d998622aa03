package notify

import (
	"net"
	"net/textproto"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/notify/notice"
)

// The README's node.hcl has no name, because the node takes that of its host.
func TestMailOfANodeWithoutAWrittenNameHasASender(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	node, problems := config.ParseNode("node.hcl", []byte(`
		members       = ["192.0.2.1"]
		secret_file   = "/etc/skein/cluster.secret"
		notify "ops" {
		  mail = "ops@example.com"
		  smtp = "`+l.Addr().String()+`"
		}`))
	if node == nil {
		t.Fatal(problems)
	}
	// The delivery fails, because the server hangs up after the sender.
	go func() { _ = wayOf("lb1", node.Notify[0])(t.Context(), notice.Message{Text: "test"}) }()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	server, line := textproto.NewConn(conn), ""
	for reply := "220 ready"; !strings.HasPrefix(line, "MAIL"); reply = "250 ok" {
		if err := server.PrintfLine("%s", reply); err != nil {
			t.Fatal(err)
		}
		if line, err = server.ReadLine(); err != nil {
			t.Fatal(err)
		}
	}
	if !strings.HasPrefix(line, "MAIL FROM:<skein@lb1") {
		t.Errorf("got %q, want the node's name as the domain", line)
	}
}
