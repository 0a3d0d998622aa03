//go:build e2e && long

package lab

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/skeinlb/skein/node/acme/acmetest"
)

// The checks of a server time out while the parent hangs. That says nothing about the server.
func TestAHangingParentTakesNoServerDown(t *testing.T) {
	s := newUnprivileged(t, 1)
	n := s.nodes[0]
	s.daemon(n, 8080, nil)
	s.addToNodeFile(n, `script "ready" { command = ["/bin/true"] }`)
	s.startAll(`
vip "public" { address = "198.51.100.10/24" }
site "http://198.51.100.10" {
  servers = "198.51.100.1:8080"
  check "script" {
    name = "ready"
    fall = 1
  }
}
`)
	s.serves(vip, 80, n.Name)
	const alarm = "parent process does not respond"
	s.must(syscall.Kill(s.parentOf(n), syscall.SIGSTOP))
	s.prints(n, alarm, "status")
	s.serves(vip, 80, n.Name)
	s.must(syscall.Kill(s.parentOf(n), syscall.SIGCONT))
	s.until("the alarm has ended", func() bool { return !strings.Contains(fmt.Sprint(n.Skein(s.ctx, "status")), alarm) })
}

// The CA listens on the node's loopback, and believes every proof.
func TestAnAgentWithoutRootOrdersACertificate(t *testing.T) {
	serial(t) // The CA sets environment variables.
	s := newUnprivileged(t, 1)
	n, authority := s.nodes[0], acmetest.New(t, acmetest.Options{Host: "127.0.0.1:14000"})
	l, err := n.Host.Listen("tcp", "127.0.0.1:14000")
	s.must(err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: authority}}
	server.StartTLS()
	defer server.Close()
	s.startAll(fmt.Sprintf(`
acme {
  directory = %q
  ca        = <<EOT
%sEOT
}
vip "public" { address = "198.51.100.10/24" }
site "shop.example.com" {
  respond { status = 200 }
}
`, authority.Directory, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	s.prints(n, "Pebble", "cert", "list", "-o", "json")
	s.isUnprivileged(n.Agent().Pid, networkCapabilities)
}
