//go:build e2e

package healthcheck

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/skeinlb/skein/config"
)

// A server of gRPC says by its health service whether it, or one of its services, takes calls.
func TestServersOfGRPCAreAskedForTheirHealth(t *testing.T) {
	serve := func(register func(*grpc.Server)) netip.AddrPort {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s := grpc.NewServer()
		register(s)
		t.Cleanup(s.Stop)
		go func() { _ = s.Serve(l) }() // It ends with Stop.
		return netip.MustParseAddrPort(l.Addr().String())
	}
	h := health.NewServer()
	h.SetServingStatus("shop.Cart", healthpb.HealthCheckResponse_NOT_SERVING)
	well := serve(func(s *grpc.Server) { healthpb.RegisterHealthServer(s, h) })
	without := serve(func(*grpc.Server) {})
	for _, c := range []struct {
		addr    netip.AddrPort
		service string
		said    string
		good    bool
	}{
		{well, "", "SERVING", true},
		{well, "shop.Cart", "NOT_SERVING", false},
		{well, "shop.None", "does not have that service", false},
		{without, "", "has no health service", false},
	} {
		if said, good := ask(t, Target{Address: c.addr, Check: &config.Check{Kind: config.CheckGRPC, Service: c.service, Timeout: 10 * time.Second}}); !strings.Contains(said, c.said) || good != c.good {
			t.Errorf("%q: %q, %v; want %q", c.service, said, good, c.said)
		}
	}
}
