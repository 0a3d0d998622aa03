package hostcheck

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node"
)

// File checks one file, which may be meant for another host. A text that is no configuration is a
// node.hcl if it has that name, or if it is valid as one.
func (c Checker) File(ctx context.Context, name string, text []byte, isNode bool) *Report {
	r := &Report{}
	if !isNode {
		r.Config, r.Found = config.Environment(os.LookupEnv).ParseAny(name, text)
	}
	if conf := r.Config; conf != nil {
		paths := append(c.unusablePaths(ctx, name, text, nil, conf), linkWarnings(name, text, conf)...)
		r.Found = slices.Concat(r.Found, node.Absent(ctx, conf), c.missingNames(ctx, conf), decision.RunTests(conf, decision.Runtime{}), paths)
		return r
	}
	n, asNode := config.ParseNode(name, text)
	if n == nil {
		if isNode || filepath.Base(name) == "node.hcl" {
			r.Found = asNode
		}
		return r
	}
	r.Node, r.Found = n, slices.Concat(asNode, node.Unready(n, text), missingInterfaces(name, text, n), c.unusablePaths(ctx, name, text, n, nil))
	if SamePath(name, c.NodeFile) {
		r.Found = append(r.Found, c.startErrors(ctx, n)...)
	}
	return r
}

// SamePath reports whether two paths lead to one existing file.
func SamePath(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}
