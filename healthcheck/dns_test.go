package healthcheck

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/lab"
)

// A resolver is well when it answers, also that there is no such name.
func TestResolversAreAskedForAName(t *testing.T) {
	for _, c := range []struct {
		code dnsmessage.RCode
		said string
		good bool
	}{
		{dnsmessage.RCodeSuccess, "DNS Success", true},
		{dnsmessage.RCodeNameError, "DNS NameError", true},
		{dnsmessage.RCodeServerFailure, "DNS ServerFailure for up.example.", false},
	} {
		l, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			b := make([]byte, 512)
			n, from, err := l.ReadFrom(b)
			var m dnsmessage.Message
			if err != nil || m.Unpack(b[:n]) != nil || m.Questions[0].Name.String() != "up.example." {
				return
			}
			m.ID++ // somebody else's
			m.Response = true
			other, _ := m.Pack()
			l.WriteTo(other, from)
			m.ID--
			m.RCode = c.code
			own, _ := m.Pack()
			l.WriteTo(own, from)
		}()
		said, good := ask(t, Target{Address: netip.MustParseAddrPort(l.LocalAddr().String()), Check: &config.Check{Kind: config.CheckDNS, Name: "up.example.", Timeout: 10 * time.Second}})
		if good != c.good || !strings.Contains(said, c.said) {
			t.Errorf("%v: %q, %v", c.code, said, good)
		}
	}
	closed, err := lab.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	addr := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(closed))
	if said, good := ask(t, Target{Address: addr, Check: &config.Check{Kind: config.CheckDNS, Name: ".", Timeout: 10 * time.Second}}); good || said != "connection refused" {
		t.Errorf("nobody there: %q, %v", said, good)
	}
}
