//go:build e2e

// Package grpchealth_test runs the health check against the real library of gRPC.
package grpchealth_test

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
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
		if said, good := ask(t, c.addr, c.service); !strings.Contains(said, c.said) || good != c.good {
			t.Errorf("%q: %q, %v; want %q", c.service, said, good, c.said)
		}
	}
}

// ask returns the result of the first probe.
func ask(t *testing.T, at netip.AddrPort, service string) (why string, up bool) {
	key := healthcheck.Key{Backend: "b", Server: "s"}
	check := &config.Check{Kind: config.CheckGRPC, Service: service, Timeout: 10 * time.Second, Interval: time.Second, Rise: 1, Fall: 1}
	checker := healthcheck.New(slog.New(slog.DiscardHandler))
	checker.Set([]healthcheck.Target{{Key: key, Address: at, Check: check}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() { _ = checker.Run(ctx) }() // It ends with ctx.
	verdicts, err := checker.Verdicts().Wait(ctx, func(all healthcheck.Verdicts) bool { return all.Of(key).Probed })
	if err != nil {
		t.Fatal(err)
	}
	return verdicts.Of(key).Why, verdicts.Of(key).Up
}
