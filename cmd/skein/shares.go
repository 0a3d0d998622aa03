package main

import (
	"fmt"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// shareWords describes a node's part in a VIP with spread.
func shareWords(s document.Share) string {
	words := fmt.Sprintf("%s takes %.0f %% of new connections", s.Node, s.Percent)
	if s.Percent == 0 {
		words = s.Node + " takes no new connections"
	}
	if s.State != document.ShareUnavailable {
		words += fmt.Sprintf(", %d open", s.Connections)
	}
	if s.Why != "" {
		words += ": " + term.Clean(s.Why)
	}
	return words
}

// sharesOfNode returns the shares that a node has in all VIPs.
func sharesOfNode(s *document.Status, node string) (shares []document.Share) {
	for _, v := range s.VIPs {
		for _, share := range v.Shares {
			if share.Node == node {
				shares = append(shares, share)
			}
		}
	}
	return shares
}
