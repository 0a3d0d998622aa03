package filesync

import (
	"context"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// peers has the files of the other hosts. It asks for their reports at most once.
type peers struct {
	opts  *Options
	asked bool
	nodes []document.NodeStatus
}

func (p *peers) others(ctx context.Context) []document.NodeStatus {
	if !p.asked {
		p.asked = true
		if list, err := p.opts.API.StatusOf(ctx, document.Selection{Files: true}); err == nil { // The next look asks again.
			p.nodes = slices.DeleteFunc(list.Nodes, func(n document.NodeStatus) bool { return n.Name == p.opts.Node.Get().Name })
		}
	}
	return p.nodes
}

func fileOf(n document.NodeStatus, object string) document.FileReport {
	if n.Report != nil {
		for _, f := range n.Report.Files {
			if f.Object == object {
				return f
			}
		}
	}
	return document.FileReport{}
}

// allPending reports whether every other balancer has a version pending. A listed host that is no
// member at the moment has not.
func (p *peers) allPending(ctx context.Context, object, sum string) bool {
	members := p.opts.Views.Get().Nodes
	missing := func(a netip.Addr) bool {
		return !slices.ContainsFunc(members, func(n state.Node) bool { return n.Advertise.Addr() == a })
	}
	if slices.ContainsFunc(p.opts.Node.Get().Members, missing) || len(p.others(ctx)) != len(members)-1 {
		return false
	}
	return !slices.ContainsFunc(p.nodes, func(n document.NodeStatus) bool {
		f := fileOf(n, object)
		return n.Role != string(state.Witness) && (f.Sum != sum || !f.Pending)
	})
}

// originOf returns a host whose file has the version last.Sum. The last report of a host that is
// down still counts.
func (p *peers) originOf(ctx context.Context, object string, last origin) origin {
	if p.others(ctx) == nil {
		return last
	}
	found := origin{Sum: last.Sum}
	for _, n := range p.nodes {
		switch f := fileOf(n, object); {
		case f.Sum == last.Sum:
			return origin{Sum: f.Sum, Node: n.Name, Path: f.Path}
		case n.Name == last.Node && n.Report == nil:
			found = last
		}
	}
	return found
}

func (p *peers) isDown(ctx context.Context, node string) bool {
	return slices.ContainsFunc(p.others(ctx), func(n document.NodeStatus) bool { return n.Name == node && n.Report == nil })
}
