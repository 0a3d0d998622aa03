package lab

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
)

// The client of the virtual machines runs a Load on a host that no World has made.
func TestALoadRunsOnThisMachine(t *testing.T) {
	h, err := Here("client", "lo")
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { cancel() }))
	defer server.Close()
	load := &Load{Target: netip.MustParseAddrPort(server.Listener.Addr().String())}
	must(t, load.Run(ctx, h)) // It ends only when the server has had a request.
}
