package propose

import (
	"context"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// ReportEdit shows an added or removed server, and how the nodes have taken it.
func (c *Proposer) ReportEdit(ctx context.Context, done *document.ServerEdited) error {
	draw.SortByNode(done.Nodes)
	doc := ApplyDoc{Revision: done.Revision, BasedOn: done.BasedOn, Notes: done.Notes, Changes: done.Changes, Nodes: done.Nodes}
	behind := slices.DeleteFunc(slices.Clone(done.Nodes), func(n document.NodeApplied) bool { return n.OK })
	err := c.Present(term.View{
		Doc:   doc,
		Draw:  func(bool) { c.drawEdit(&doc, behind) },
		Names: func() []string { return []string{fmt.Sprint(doc.Revision)} },
	})
	if err != nil {
		return err
	}
	c.reportChecks(ctx, doc.Revision, doc.Changes, "`skein server remove` takes one out")
	if len(behind) > 0 {
		return term.Silent(term.ExitDifference)
	}
	return nil
}

func (c *Proposer) drawEdit(doc *ApplyDoc, behind []document.NodeApplied) {
	p := term.Painter(c.Color(c.OutTTY))
	c.DrawChanges(doc.Changes)
	if doc.Notes != "" {
		fmt.Fprintf(c.Out, "note: %s\n", term.Clean(doc.Notes))
	}
	for _, n := range doc.Nodes {
		if n.OK {
			c.DrawApplied(&n, doc.Revision)
		} else {
			fmt.Fprintf(c.Out, "  %s %s: %s\n", n.Node, p.Paint(term.Bad, "reports a problem"), term.Clean(n.Error))
		}
	}
	fmt.Fprintf(c.Out, "it runs on %d of %s\n", len(doc.Nodes)-len(behind), term.Count(len(doc.Nodes), "node"))
	if len(behind) > 0 {
		c.Complain(doNot(behind)+" not confirm the change", "a node that is down applies it when it starts; see `skein status`")
	}
}
