package term

import (
	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// PrintFound prints diagnostics with their lines and carets.
func (c *Terminal) PrintFound(found config.Diagnostics) {
	if len(found) > 0 {
		found.Print(c.ErrOut, c.Color(c.ErrTTY))
	}
}

// PrintDiagnostics prints those that an agent has found.
func (c *Terminal) PrintDiagnostics(ds []document.Diagnostic) { c.PrintFound(advice.Findings(ds)) }
