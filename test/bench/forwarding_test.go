//go:build e2e

package main

import "testing"

func TestForwardingSharesAreTakenWithinRounds(t *testing.T) {
	// The machine gets slower with each round, and the first sample of nat is disturbed.
	unbalanced, haproxy, nat := []float64{20, 40, 60}, []float64{40, 80, 120}, []float64{70, 50, 75}
	if got := addedShare(nat, unbalanced, haproxy).Median; got != 0.25 {
		t.Errorf("the share is %.2f, want 0.25", got)
	}
}
