package healthcheck

import (
	"fmt"
	"net"
	"testing"

	"github.com/skeinlb/skein/config"
)

// A server without a check is probed after traffic has failed there. One for syslog has no TCP port, and answers nothing.
func TestAUDPServerWithoutACheckComesBack(t *testing.T) {
	l, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conf, diags := config.Parse("test.hcl", fmt.Appendf(nil,
		"frontend \"f\" {\n bind = \"127.0.0.1\"\n udp = 5514\n backend = \"b\"\n}\nbackend \"b\" {\n server \"s\" { address = %q }\n}\n", l.LocalAddr()))
	if conf == nil {
		t.Fatal(diags)
	}
	target := Targets(conf)[0]
	if said, err := newProbe(target)(t.Context()); err != nil {
		t.Errorf("while it listens: %q, %v", said, err)
	}
	// A connected socket keeps the port, and the kernel refuses the datagrams of all others.
	deaf, err := net.Dial("udp", l.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer deaf.Close()
	target.Address = deaf.LocalAddr().(*net.UDPAddr).AddrPort()
	for range 20 { // on a busy machine the probe's time may be over before it reads
		if _, good := ask(t, target); !good {
			return
		}
	}
	t.Error("the probe passes where nobody listens")
}
