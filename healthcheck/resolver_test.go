package healthcheck

import (
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestSentinelsStayWithTheNameServerThatResponds(t *testing.T) {
	const serverFailure, noSuchName = 2, 3
	var failures atomic.Int32
	var conf config.Resolver
	for _, code := range []byte{serverFailure, noSuchName} {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		conf.Servers = append(conf.Servers, netip.MustParseAddrPort(conn.LocalAddr().String()))
		go func() {
			for b := make([]byte, 1500); ; {
				n, from, err := conn.ReadFrom(b)
				if err != nil {
					return
				}
				if code == serverFailure {
					failures.Add(1)
				}
				b[2], b[3] = b[2]|0x80, code // The query becomes its response.
				_, _ = conn.WriteTo(b[:n], from)
			}
		}()
	}
	r := resolverOf(&conf)
	for range 20 {
		_, _ = r.LookupNetIP(t.Context(), "ip4", "sentinel.example.com.")
	}
	if n := failures.Load(); n != 1 {
		t.Errorf("the failing name server got %d queries, want 1", n)
	}
}
