package state

import "testing"

func TestAStarStandsForNoCertificateThatSkeinOrders(t *testing.T) {
	for name, want := range map[string]bool{"shop": true, "acme:shop.test": false, "local:shop.test": false} {
		if got := new(Certificate{Name: name}).ServesUnnamed(); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
