package parse_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestATCPSessionMayBeIdleForAnHourUnlessTheFileHasATimeout(t *testing.T) {
	const asWritten = 0
	for _, c := range []struct {
		defaults, frontend, backend string
		want                        time.Duration
	}{
		{"", "", "", time.Hour},
		{"", `timeouts { client = "10m" }`, "", 10 * time.Minute},
		{`server = "24h"`, "", "", 24 * time.Hour},
		{"", `timeouts { client = "1h" }`, `timeouts { server = "2h" }`, asWritten},
		{"", "", `timeouts { tunnel = "1m" }`, asWritten},
		{"", `timeouts { client = "60s" }`, "", asWritten},
		{"", "", `timeouts { server = "30s" }`, asWritten},
		{`client = "1m"`, "", "", asWritten},
		{`server = "1m"`, "", "", asWritten},
		{"", `forwarding = "nat"`, "", asWritten},
	} {
		text := fmt.Appendf(nil, `defaults {
			timeouts { %s }
		}
		frontend "f" {
			bind    = "198.51.100.1"
			tcp     = 1883
			backend = "b"
			%s
		}
		backend "b" {
			server "s" { address = "198.51.100.21:1883" }
			%s
		}`, c.defaults, c.frontend, c.backend)
		conf, found := config.ParseFile("edge.hcl", text)
		if len(found) > 0 {
			t.Fatalf("%+v: got %v", c, found)
		}
		var got time.Duration
		if f := conf.Frontends[0]; f.DefaultIdle != nil {
			got = f.IdleSession(conf.Backends[0].Timeouts)
		}
		if got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
