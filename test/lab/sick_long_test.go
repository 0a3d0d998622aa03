//go:build e2e && long

package lab

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/internal/lab"
)

func TestEverySicknessMovesTheVIP(t *testing.T) {
	for _, sickness := range lab.Sicknesses {
		for family, ipv6 := range map[string]bool{"IPv4": false, "IPv6": true} {
			t.Run(fmt.Sprint(sickness.Key, " ", family), func(t *testing.T) {
				t.Parallel()
				playSickness(t, sickness, ipv6)
			})
		}
	}
}

// This is the recipe of the page on failover. A NAT rule diverts the port, which no server check shows.
func TestHostCheckThroughTheLocalNodeMovesTheVIP(t *testing.T) {
	s, front := newDefaultPair(t, false, `check "site" { http = "http://127.0.0.1/healthz" }`)
	active, standby := s.roles()
	const rule = "priority -100; fib daddr type local tcp dport 80 redirect to 81; }"
	(&forwarded{stage: s}).shell(active.Host, "nft 'table ip fault { chain a { type nat hook prerouting "+rule+"; chain b { type nat hook output "+rule+"; }'")
	s.servedBy(standby, front, "host_unfit")
}
