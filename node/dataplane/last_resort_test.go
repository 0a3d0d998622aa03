package dataplane

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine/plan"
)

// A server refuses connections until it is down, and then listens. Its next probe is a second or
// more away, as when Certbot has just started.
func TestAnOnlyServerThatRefusesIsTriedByEveryRequest(t *testing.T) {
	const challenges, slowCheck = "/.well-known/acme-challenge/*", `check "tcp" {
		interval = "1h"
		rise     = 100
	}`
	for _, c := range []struct {
		name, path, backend string
		want                int
	}{
		{"no check", "/*", `check "none" {}`, http.StatusOK},
		{"a check", "/*", slowCheck, http.StatusServiceUnavailable},
		{"a check, and only challenges", challenges, slowCheck, http.StatusOK},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			front, server := freeAddress(t), &faultyServer{address: freeAddress(t)}
			p := runPlane(t, 1, fmt.Sprintf(`site "http://%s" {
				route %q {
					servers = %q
					%s
				}
			}`, front, c.path, server.address, c.backend))
			get := func() int {
				response, err := http.Get("http://" + front + plan.ChallengePath + "token")
				if err != nil {
					t.Fatal(err)
				}
				response.Body.Close()
				return response.StatusCode
			}
			isUsable := func() bool { return p.Plans().Get().Backends[0].Takes() }
			for isUsable() {
				if got := get(); got != http.StatusServiceUnavailable {
					t.Fatalf("got %d while the server refuses, want 503", got)
				}
				time.Sleep(10 * time.Millisecond)
			}
			server.start(t)
			defer server.Crash()
			if got := get(); got != c.want {
				t.Errorf("got %d once the server listens, want %d", got, c.want)
			}
		})
	}
}
