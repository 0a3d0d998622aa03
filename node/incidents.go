package node

import (
	"context"
	"slices"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
)

// inheritIncidents passes the open incidents of the other nodes to this node's judge, which may get
// their clients at any moment. It also reports when that happens.
func (n *Node) inheritIncidents(ctx context.Context, server *api.Server) {
	var before *document.Status
	for {
		status, observed := server.Observed()
		if status != nil {
			n.plane.InheritIncidents(status.Nodes)
			if before != nil && gainsClients(before, status) {
				n.plane.Outcomes().ClientsMoved()
			}
			before = status
		}
		if !watch.Next(ctx, nil, observed) {
			return
		}
	}
}

// gainsClients reports whether clients of another node come to this one between two statuses.
func gainsClients(before, after *document.Status) bool {
	was := partsOf(before)
	for vip, part := range partsOf(after) {
		if part > was[vip] {
			return true
		}
	}
	return false
}

// partsOf returns the node's part of the clients of each VIP, from 0 to 1. Without VIPs, something
// else divides the clients among the nodes that run.
func partsOf(s *document.Status) map[string]float64 {
	parts := map[string]float64{}
	for _, v := range s.VIPs {
		if v.Holder == s.AsOf.Node {
			parts[v.Name] = 1
		}
		for _, share := range v.Shares {
			if share.Node == s.AsOf.Node {
				parts[v.Name] = share.Percent / 100
			}
		}
	}
	if len(s.VIPs) == 0 {
		running := slices.DeleteFunc(slices.Clone(s.Nodes), func(n document.NodeStatus) bool { return !n.Alive })
		parts[""] = 1 / float64(max(len(running), 1))
	}
	return parts
}
