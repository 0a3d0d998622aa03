package parse

import (
	"path"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// filesAreWhole checks the syntax of each file of a directory by itself, so that nothing that one
// file leaves open continues in the next. It also puts the directory's name into the positions.
func (p *Parser) filesAreWhole() bool {
	if len(p.Src) > config.MaxSize {
		return true // The whole text is refused.
	}
	seen := map[string]bool{}
	for i := range p.Parts {
		f := &p.Parts[i]
		f.Shown = path.Join(p.File, f.Name)
		if !syntax.GoodFileName(f.Name) || seen[f.Name] {
			at := hcl.Pos{Line: f.Mark, Column: 1}
			p.Errorf(hcl.Range{Start: at, End: at}, "correct the line that begins with "+config.Quote(config.FileMark), "%q cannot be the name of a further file", f.Name)
		}
		seen[f.Name] = true
		if p.Trees.IsWhole(f.Text) && !strings.HasSuffix(f.Name, ".json") {
			continue
		}
		if alone := syntax.NewSource(f.Shown, f.Text); alone.Parse() == nil {
			for _, d := range alone.Errors.Kept {
				if p.Errors.Count(d.Pos) {
					p.Errors.Add(d)
				}
			}
		}
	}
	return p.Errors.Total == 0
}
