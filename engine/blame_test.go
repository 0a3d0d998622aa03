package engine_test

import (
	"crypto/tls"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestAFailedHandshakeCountsOnlyForAConfiguredName(t *testing.T) {
	server := serveItsName(t, &tls.Config{Certificates: []tls.Certificate{chain(t, ecKey(t), "one.test")}})
	for name, want := range map[string]bool{"${host}": false, "two.test": true} {
		for _, http2 := range []bool{false, true} {
			var blamed atomic.Bool
			o := engine.Options{Failure: func(string, string, engine.Failure) { blamed.Store(true) }}
			r := start(t, o, func(port int) string {
				return httpFrontend(port, fmt.Sprintf("http2 = %v\ntls { name = %q }", http2, name), server)
			})
			if p, _ := r.get(""); p.StatusCode != 503 || blamed.Load() != want {
				t.Errorf("%s, http2 = %v: status %d, and the server is blamed: %v", name, http2, p.StatusCode, blamed.Load())
			}
		}
	}
}

func TestARefusedConnectionIsTriedOnABackup(t *testing.T) {
	r := start(t, engine.Options{}, func(port int) string {
		text := httpFrontend(port, "", named(t, "backup"), dead(t), dead(t))
		return strings.Replace(text, "address", "backup = true\naddress", 1)
	})
	if p, body := r.get(""); body != "backup" {
		t.Errorf("got %d %q, want the backup's response", p.StatusCode, body)
	}
}
