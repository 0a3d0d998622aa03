package members

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/service"
)

// membership is what `cluster init -o json` and `cluster join -o json` print.
type membership struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
}

// membershipOf returns the cluster that this host's certificate is from, if it is for that node.
func membershipOf(conf *config.Node) (membership, bool) {
	cluster, ok := service.ClusterOf(conf)
	return membership{Cluster: cluster, Node: conf.Name}, ok
}

// isMemberAt reports whether the node at addr counts this host as a member. The certificate alone
// does not say that: the host may have been removed, or belong to another cluster.
// It returns an error if that node gives no answer.
func isMemberAt(ctx context.Context, conf *config.Node, addr string) (bool, error) {
	identity, err := client.Identity(conf.DataDir)
	if err != nil {
		return false, err
	}
	member := client.NewTLS(client.WithPort(addr), identity)
	defer member.Close()
	l, err := member.Nodes(ctx)
	if alert := (*net.OpError)(nil); errors.As(err, &alert) && alert.Op == "remote error" {
		return false, nil // TLS: it refuses this host's certificate.
	}
	return err == nil && slices.ContainsFunc(l.Nodes, func(n document.NodeStatus) bool { return n.Name == conf.Name }), err
}

// lastMembers returns the addresses of the other nodes as this host last knew them, and whether it
// has learned of its own removal. It asks the agent, or else reads the data.
func lastMembers(ctx context.Context, conf *config.Node) (others []string, removed bool) {
	agent := client.New(filepath.Join(conf.DataDir, node.SocketName))
	defer agent.Close()
	if l, err := agent.Nodes(ctx); err == nil {
		for _, n := range l.Nodes {
			if n.Name != conf.Name {
				others = append(others, n.Address)
			}
		}
		return others, len(others) > 0 && len(others) == len(l.Nodes)
	}
	stored, err := node.OpenRecovery(ctx, conf)
	if err != nil {
		return nil, false
	}
	defer stored.Close()
	for _, p := range stored.Peers {
		others = append(others, p.Address)
	}
	return others, stored.Removed()
}

// checkNotRemoved returns an error if the cluster of this host's certificate has removed the host.
// A host that was down at its removal does not know of it, so the word of the others counts first.
func checkNotRemoved(ctx context.Context, conf *config.Node, m membership) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	others, removed := lastMembers(ctx, conf)
	for _, addr := range others {
		ask, cancel := context.WithTimeout(ctx, 3*time.Second)
		member, err := isMemberAt(ask, conf, addr)
		if cancel(); err == nil {
			removed = !member
			break
		}
	}
	if !removed {
		return nil
	}
	return advice.Errorf("stop its agent and move "+node.ClusterDir(conf)+" away. Then `skein cluster init` creates a new cluster, and `skein cluster join` joins one",
		"this host has the data of %s, which cluster %s does not accept as a node any more; nothing was changed", m.Node, m.Cluster)
}

// stayMember ends `cluster init` or `cluster join` on a host that is a member already.
func (c *Commands) stayMember(ctx context.Context, m membership, start bool) error {
	if start {
		if err := service.Enable(ctx); err != nil {
			return err
		}
	}
	c.Outcome.Unchanged = fmt.Sprintf("%s is a node of cluster %s", m.Node, m.Cluster)
	return c.Present(term.View{Doc: m, Names: func() []string { return []string{m.Cluster} }})
}

// becomeMember runs the steps after the host has become a member. With an output format for
// programs, what they print goes to standard error.
func (c *Commands) becomeMember(m membership, steps func() error) error {
	c.Outcome.Changed = true
	if !c.Machine() {
		return steps()
	}
	var out io.Writer
	out, c.Out = c.Out, c.ErrOut
	err := steps()
	if c.Out = out; err != nil {
		return err
	}
	return c.Present(term.View{Doc: m, Names: func() []string { return []string{m.Cluster} }})
}
