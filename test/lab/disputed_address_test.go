//go:build e2e

package lab

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// Another machine has an address that is added to the VIP, and that of a new VIP.
func TestOnlyAConfirmedMoveTakesAForeignAddress(t *testing.T) {
	s, _ := newDefaultPair(t, false)
	active, standby := s.roles()
	added, second, free := vip.Next(), vip.Next().Next(), vip.Next().Next().Next()
	s.must(s.client.AddAddr(netip.PrefixFrom(added, 24)))
	s.must(s.client.AddAddr(netip.PrefixFrom(second, 24)))
	has := func(n *fleet.Node, a netip.Addr) bool {
		all, err := n.Host.Addrs()
		s.must(err)
		return slices.Contains(all, netip.PrefixFrom(a, 32))
	}
	disputes := func(vip string, nodes int) {
		s.wait(fmt.Sprintf("%d nodes to dispute %s", nodes, vip), func(st *document.Status) bool {
			calm := func(n document.NodeStatus) bool {
				return n.Report == nil || !slices.Contains(n.Report.Guard.Disputed, vip)
			}
			return len(slices.DeleteFunc(st.Nodes, calm)) == nodes
		})
	}
	text := strings.Replace(s.skein(active, "show"), fmt.Sprintf(`"%v/24"`, vip), fmt.Sprintf(`["%v/24", "%v/24", "%v/24"]`, added, vip, free), 1)
	text += fmt.Sprintf("\nvip \"second\" { address = \"%v/24\" }\n", second)
	s.must(os.WriteFile(active.ConfigurationPath(), []byte(text), 0o600))
	_, _ = active.Skein(s.ctx, "reload") // It may report that a VIP is not up.

	disputes("public", 2)
	s.until("the free address is used", func() bool { return has(active, free) })
	s.skein(active, "vip", "move", "public", standby.Name, "--no-wait")
	if has(active, added) || has(standby, added) || !has(standby, vip) {
		t.Fatal("an ordinary move has taken the foreign address, or left the own one")
	}
	s.skein(active, "vip", "move", "public", standby.Name, "--yes")
	if !has(standby, added) {
		t.Error("the confirmed move has not taken the added address")
	}
	disputes("public", 0)

	disputes("second", 1)
	if out, err := active.Skein(s.ctx, "vip", "move", "second"); err == nil || has(active, second) || has(standby, second) {
		t.Fatalf("a move without a confirmation was not refused: %s", out)
	}
	s.skein(active, "vip", "move", "second", "--yes", "--no-wait")
	if !has(active, second) && !has(standby, second) {
		t.Error("the confirmed move has not taken the new VIP")
	}
	disputes("second", 0)
}
