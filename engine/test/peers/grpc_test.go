//go:build e2e

package peers_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/interop"
	testgrpc "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/status"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

func serveGRPC(t *testing.T) net.Addr {
	_, at := serverGRPC(t)
	return at
}

func serverGRPC(t *testing.T) (*grpc.Server, net.Addr) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	testgrpc.RegisterTestServiceServer(s, interop.NewTestServer())
	t.Cleanup(s.Stop)
	go func() { _ = s.Serve(l) }() // It ends with Stop.
	return s, l.Addr()
}

func dialGRPC(t *testing.T, r *kit.Rig) *grpc.ClientConn {
	t.Helper()
	cc, err := grpc.NewClient("passthrough:///"+r.Addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cc.Close() })
	return cc
}

// The project of gRPC has fourteen ways to find out whether two programs understand each other. These functions end the process when they fail.
func TestGRPCIsUnderstood(t *testing.T) {
	t.Parallel()
	a, b := serveGRPC(t), serveGRPC(t)
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, " http2 = true", a, b) })
	cc := dialGRPC(t, r)
	tc := testgrpc.NewTestServiceClient(cc)
	for _, c := range []struct {
		name string
		f    func(context.Context)
	}{
		{"empty_unary", func(ctx context.Context) { interop.DoEmptyUnaryCall(ctx, tc) }},
		{"large_unary", func(ctx context.Context) { interop.DoLargeUnaryCall(ctx, tc) }},
		{"client_streaming", func(ctx context.Context) { interop.DoClientStreaming(ctx, tc) }},
		{"server_streaming", func(ctx context.Context) { interop.DoServerStreaming(ctx, tc) }},
		{"ping_pong", func(ctx context.Context) { interop.DoPingPong(ctx, tc) }},
		{"empty_stream", func(ctx context.Context) { interop.DoEmptyStream(ctx, tc) }},
		{"timeout_on_sleeping_server", func(ctx context.Context) { interop.DoTimeoutOnSleepingServer(ctx, tc) }},
		{"cancel_after_begin", func(ctx context.Context) { interop.DoCancelAfterBegin(ctx, tc) }},
		{"cancel_after_first_response", func(ctx context.Context) { interop.DoCancelAfterFirstResponse(ctx, tc) }},
		{"custom_metadata", func(ctx context.Context) { interop.DoCustomMetadata(ctx, tc) }},
		{"status_code_and_message", func(ctx context.Context) { interop.DoStatusCodeAndMessage(ctx, tc) }},
		{"special_status_message", func(ctx context.Context) { interop.DoSpecialStatusMessage(ctx, tc) }},
		{"unimplemented_service", func(ctx context.Context) {
			interop.DoUnimplementedService(ctx, testgrpc.NewUnimplementedServiceClient(cc))
		}},
		{"unimplemented_method", func(ctx context.Context) { interop.DoUnimplementedMethod(ctx, cc) }},
	} {
		t.Run(c.name, func(t *testing.T) { c.f(t.Context()) })
	}

	// Requests are balanced, not connections.
	for range 20 {
		if _, err := tc.EmptyCall(t.Context(), &testgrpc.Empty{}); err != nil {
			t.Fatal(err)
		}
	}
	servers := r.Backend().Servers
	if servers[0].Requests < 10 || servers[1].Requests < 10 {
		t.Errorf("the servers had %d and %d requests", servers[0].Requests, servers[1].Requests)
	}
	if n := r.Engine.Stats().Frontends[0].Connections; n != 1 {
		t.Errorf("it took %d connections", n)
	}
}

// What skein answers by itself is understood by clients of gRPC too.
func TestClientsOfGRPCUnderstandWhyNobodyAnswers(t *testing.T) {
	t.Parallel()
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, " http2 = true", kit.Dead(t)) })
	_, err := testgrpc.NewTestServiceClient(dialGRPC(t, r)).EmptyCall(t.Context(), &testgrpc.Empty{})
	if s := status.Convert(err); s.Code() != codes.Unavailable || s.Message() == "" {
		t.Errorf("%v", err)
	}
}

// A stream that waits for news begins anew when its server is gone, but only if it hears that in the way of gRPC: a reset looks like a mistake of the program.
func TestStreamsOfGRPCThatBreakMayBeginAnew(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, more string
		breaks     func(*grpc.Server)
	}{
		{"the server ends", "", (*grpc.Server).Stop},
		{"nothing happens for too long", "\n timeouts { server = " + kit.Brief + " }", func(*grpc.Server) {}},
	} {
		s, at := serverGRPC(t)
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, " http2 = true"+c.more, at) })
		stream, err := testgrpc.NewTestServiceClient(dialGRPC(t, r)).FullDuplexCall(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_ = stream.Send(&testgrpc.StreamingOutputCallRequest{ResponseParameters: []*testgrpc.ResponseParameters{{Size: 10}}}) // Recv reports an error.
		if _, err := stream.Recv(); err != nil {
			t.Fatal(err)
		}
		c.breaks(s)
		if _, err := stream.Recv(); status.Code(err) != codes.Unavailable {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestALongPageIsCutForClientsOfGRPC(t *testing.T) {
	t.Parallel()
	r := kit.Start(t, engine.Options{}, func(port int) string {
		page := fmt.Sprintf("page {\nstatus = 413\nbody = %q\n}\nmax_body = 1", strings.Repeat("x", 4000))
		return kit.InFrontend(kit.HTTPFrontend(port, "http2 = true", serveGRPC(t)), page)
	})
	_, err := testgrpc.NewTestServiceClient(dialGRPC(t, r)).EmptyCall(t.Context(), &testgrpc.Empty{})
	if got := status.Convert(err).Message(); got != strings.Repeat("x", 1024) {
		t.Errorf("the message has %d bytes: %.80s", len(got), got)
	}
}
