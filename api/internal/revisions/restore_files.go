package revisions

import (
	"context"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// keepSupplied puts the cluster's version into b for each certificate and secret that a host's file
// supplies, and returns those whose version in b was another one. A file counts only when it
// changes, so it would never replace what a restore has brought back.
func (s *Handlers) keepSupplied(ctx context.Context, v *state.View, b *document.Backup) (kept []string, err error) {
	nodes := s.peers.StatusOf(ctx, document.Selection{Files: true}).Nodes
	for i, c := range b.Imported {
		object := "certificate " + c.Name
		if stored, ok := v.Certificate(c.Name); ok && !s.hasCertificate(v, c) && supplied(nodes, object, stored.By) {
			if b.Imported[i], err = s.openCertificate(stored); err != nil {
				return nil, err
			}
			kept = append(kept, object)
		}
	}
	for i, one := range b.Secrets {
		object := "secret " + one.Name
		if stored, ok := v.Secret(one.Name); ok && !s.hasSecret(v, one.Name, one.Value) && supplied(nodes, object, stored.By) {
			value, err := s.opts.Open(state.SecretPurpose(one.Name), stored.Value)
			if err != nil {
				return nil, err
			}
			b.Secrets[i].Value, kept = string(value), append(kept, object)
		}
	}
	return kept, nil
}

// supplied reports whether a host's file has the cluster's version of an object. The host that has
// stored it counts also while it is down, or while its file is refused.
func supplied(nodes []document.NodeStatus, object, storedBy string) bool {
	return slices.ContainsFunc(nodes, func(n document.NodeStatus) bool {
		isAuthor := storedBy == state.FilesAuthor+n.Name
		if n.Report == nil {
			return isAuthor
		}
		return slices.ContainsFunc(n.Report.Files, func(f document.FileReport) bool { return f.Object == object && (isAuthor || !f.Differs) })
	})
}
