//go:build e2e && long

package lab

import (
	"testing"
	"time"
)

// With two balancers, neither hears the other after one is cut off, so the other hosts decide. The
// one that is cut off still hears its switch. The holder must keep the address when its agent is
// replaced by one that has never heard a node.
func TestAnUpgradeDoesNotReturnAnAddressToANodeThatIsCutOff(t *testing.T) {
	s := newFrontStage(t, 2)
	s.must(s.front.Admit(s.owner().Host, false))
	s.until("the client is served again", s.served)
	holder := s.owner()
	s.skein(holder, "node", "upgrade", holder.Name)
	for range 15 {
		time.Sleep(time.Second)
		if n := s.owner(); n != holder {
			t.Fatalf("the address has moved from %s to %s, which is cut off", holder.Name, n.Name)
		}
	}
	s.until("the client is still served", s.served)
}
