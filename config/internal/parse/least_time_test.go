package parse_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// Nothing measures the servers of UDP flows.
func TestLeastTimeGetsAWarningForUDP(t *testing.T) {
	for mode, warns := range map[string]bool{"http": false, "tcp": false, "udp": true} {
		c, diags := config.Parse("edge.hcl", fmt.Appendf(nil, `frontend "f" {
  bind    = "127.0.0.1"
  %s      = 8000
  backend = "b"
}
backend "b" {
  balance = "least_time"
  server "s" { address = "127.0.0.1:9000" }
}`, mode))
		findings := fmt.Sprint([]config.Diagnostic(diags))
		if c == nil || strings.Contains(findings, "has no response times") != warns {
			t.Errorf("%s: got %s", mode, findings)
		}
	}
}
