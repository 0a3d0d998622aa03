//go:build e2e && long

package lab

import "testing"

func TestECMPKeepsTheConnectionsOfLivingNodesWithFRR(t *testing.T) { playECMP(t, "FRR") }
