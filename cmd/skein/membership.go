package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/config"
)

// membership is what `cluster init -o json` and `cluster join -o json` print.
type membership struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
}

// membershipOf returns the cluster that this host's certificate is from, if it is for that node.
func membershipOf(conf *config.Node) (m membership, ok bool) {
	identity, err := client.Identity(conf.DataDir)
	if err != nil || identity.Certificates[0].Leaf == nil {
		return m, false
	}
	for _, u := range identity.Certificates[0].Leaf.URIs {
		if strings.TrimPrefix(u.Path, "/node/") == conf.Name {
			return membership{Cluster: u.Host, Node: conf.Name}, true
		}
	}
	return m, false
}

// isMemberAt reports whether the node at addr counts this host as a member. The certificate alone
// does not say that: the host may have been removed, or belong to another cluster.
func isMemberAt(ctx context.Context, conf *config.Node, addr string) bool {
	identity, err := client.Identity(conf.DataDir)
	if err != nil {
		return false
	}
	member := client.NewTLS(client.WithPort(addr), identity)
	defer member.Close()
	l, err := member.Nodes(ctx)
	return err == nil && slices.ContainsFunc(l.Nodes, func(n api.NodeStatus) bool { return n.Name == conf.Name })
}

// stayMember ends `cluster init` or `cluster join` on a host that is a member already.
func (c *cli) stayMember(ctx context.Context, m membership, start bool) error {
	if start {
		if err := startService(ctx); err != nil {
			return err
		}
	}
	c.outcome.Unchanged = fmt.Sprintf("%s is a node of cluster %s", m.Node, m.Cluster)
	return c.show(view{doc: m, names: func() []string { return []string{m.Cluster} }})
}

// becomeMember runs the steps after the host has become a member. With an output format for
// programs, what they print goes to standard error.
func (c *cli) becomeMember(m membership, steps func() error) error {
	c.outcome.Changed = true
	if !c.machine() {
		return steps()
	}
	var out io.Writer
	out, c.out = c.out, c.errOut
	err := steps()
	if c.out = out; err != nil {
		return err
	}
	return c.show(view{doc: m, names: func() []string { return []string{m.Cluster} }})
}
