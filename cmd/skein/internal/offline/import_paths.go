package offline

import (
	"bytes"
	"context"
	"slices"

	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/node/hostcheck"
)

// pathNotes names the paths and links that the service cannot use in the result of an import,
// with the places in the original files.
func (c *Commands) pathNotes(ctx context.Context, files []importer.File, res *importer.Result) (notes []draft.Note) {
	conf, _ := config.ParseFile("", res.Text) // The report has its errors.
	const required = "members = [\"192.0.2.1\"]\nsecret_file = \"/etc/skein/cluster.secret\"\n"
	var permitting *config.Node // Without it, the node.hcl of this host decides.
	if len(res.ReadPaths)+len(res.WritePaths) > 0 {
		permitting, _ = config.ParseNode(session.DefaultNodeFile, []byte(required)) // It is valid.
		permitting.ReadPaths, permitting.WritePaths = res.ReadPaths, res.WritePaths
	}
	found := c.proposer.Checker().PresentObstacles(ctx, permitting, conf)
	for _, h := range res.Hosts {
		n, _ := config.ParseNode(h.Name, append([]byte(required), h.Text...))
		found = append(found, c.proposer.Checker().PresentObstacles(ctx, n, nil)...)
	}
	placeOf := func(path string) draft.Place {
		in := max(0, slices.IndexFunc(files, func(f importer.File) bool { return bytes.Contains(f.Data, []byte(path)) }))
		return draft.Place{File: files[in].Name, Line: hostcheck.WarningAt("", files[in].Data, path).Pos.Line}
	}
	for _, o := range found {
		if !slices.ContainsFunc(notes, func(n draft.Note) bool { return n.What == o.Path }) {
			notes = append(notes, draft.Note{Place: placeOf(o.Path), Kind: draft.Changed, What: o.Path, Why: "skein.service cannot use this path", Way: o.Err.Error()})
		}
	}
	for _, l := range hostcheck.FindOutsideLinks(conf) {
		notes = append(notes, draft.Note{Place: placeOf(l.Root), Kind: draft.Decide, What: "root", Why: l.Summary, Way: l.Hint})
	}
	return notes
}
