package healthcheck

import (
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"github.com/skeinlb/skein/config"
)

func TestSentinelsStayWithTheNameServerThatResponds(t *testing.T) {
	var failures atomic.Int32
	var conf config.Resolver
	for _, code := range []int{dns.RcodeServerFailure, dns.RcodeNameError} {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		conf.Servers = append(conf.Servers, netip.MustParseAddrPort(conn.LocalAddr().String()))
		go func() {
			_ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
				if code == dns.RcodeServerFailure {
					failures.Add(1)
				}
				_ = w.WriteMsg(new(dns.Msg).SetRcode(q, code))
			}))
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
