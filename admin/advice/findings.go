package advice

import (
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// Findings converts the diagnostics of an agent, so that they print like those of the parser.
func Findings(ds []document.Diagnostic) (found config.Diagnostics) {
	for _, d := range ds {
		sev := config.Error
		if d.Severity == config.Warning.String() {
			sev = config.Warning
		}
		found = append(found, config.Diagnostic{
			Severity: sev, Pos: config.Pos{File: d.File, Line: d.Line, Column: d.Column},
			Summary: d.Summary, Hint: d.Hint, Line: d.Source, Width: max(d.Width, 1),
		})
	}
	return found
}
