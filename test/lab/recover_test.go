//go:build e2e

package lab

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// recover types the command on a node.
func (s *stage) recover(ctx context.Context, n *fleet.Node) (string, error) {
	return n.Host.Output(ctx, *binary, "cluster", "recover", "--config", filepath.Join(n.Dir, "node.hcl"), "--yes")
}

// lose takes the power from all nodes but left, and returns them.
func (s *stage) lose(left *fleet.Node) (lost []*fleet.Node) {
	s.t.Helper()
	for _, n := range s.fleet.Nodes() {
		if n != left {
			s.must(n.Host.PowerOff())
			lost = append(lost, n)
		}
	}
	return lost
}

// comeBack starts lost nodes with their old data, and waits until each says that left has gone on without it.
func (s *stage) comeBack(ctx context.Context, lost []*fleet.Node, left *fleet.Node) {
	s.t.Helper()
	for _, n := range lost {
		s.must(n.Host.PowerOn())
		s.restart(n)
	}
	for _, n := range lost {
		s.leftBehind(ctx, n, left)
	}
}

// leftBehind waits until n says that the cluster goes on without it, by the word of left.
func (s *stage) leftBehind(ctx context.Context, n, left *fleet.Node) {
	s.t.Helper()
	s.until(n.Name+" says that it was left behind", func() bool {
		st, err := n.Status(ctx)
		return err == nil && slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool {
			return strings.HasPrefix(a.What, "the cluster was recovered without this node, as "+left.Name)
		})
	})
}

// joinsAnew lets n join the cluster of left with an empty directory.
func (s *stage) joinsAnew(ctx context.Context, n, left *fleet.Node) {
	s.t.Helper()
	s.must(n.Stop(ctx))
	s.must(os.RemoveAll(filepath.Join(n.Data, "cluster")))
	token, err := left.Token(ctx, n.Role)
	s.must(err)
	_, err = n.Skein(ctx, "cluster", "join", left.Host.Addr.String(), "--config", filepath.Join(n.Dir, "node.hcl"), "--token", token)
	s.must(err)
	s.restart(n)
}
