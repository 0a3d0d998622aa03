package main

import (
	"fmt"

	"github.com/skeinlb/skein/api"
)

// shareWords describes a node's part in a VIP with spread.
func shareWords(s api.Share) string {
	words := fmt.Sprintf("%s takes %.0f %% of new connections", s.Node, s.Percent)
	if s.Percent == 0 {
		words = s.Node + " takes no new connections"
	}
	if s.State != api.ShareUnavailable {
		words += fmt.Sprintf(", %d open", s.Connections)
	}
	if s.Why != "" {
		words += ": " + clean(s.Why)
	}
	return words
}

// sharesOfNode returns the shares that a node has in all VIPs.
func sharesOfNode(s *api.Status, node string) (shares []api.Share) {
	for _, v := range s.VIPs {
		for _, share := range v.Shares {
			if share.Node == node {
				shares = append(shares, share)
			}
		}
	}
	return shares
}
