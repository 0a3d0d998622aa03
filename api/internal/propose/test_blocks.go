package propose

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// TestFindings runs the test blocks of the configuration in v.
func (s *Proposer) TestFindings(v *state.View) config.Diagnostics {
	if s.opts.Test == nil || v.Config == nil {
		return nil
	}
	return s.opts.Test(v)
}

// refuseFailedTests returns an error if a test block would fail after cmd. No force overrides it.
// A rollback is never refused, and a command on a list or map only for tests that it breaks.
func (s *Proposer) refuseFailedTests(v *state.View, cmd state.Command) error {
	if c, ok := cmd.(state.SetConfig); !state.EffectsOf(cmd).Routing || ok && c.Undo > 0 {
		return nil
	}
	step, err := change.Preview(v, s.underAnyName, cmd)
	if err != nil {
		return nil // The log refuses it.
	}
	after := step.After
	failed := s.TestFindings(after)
	if !failed.HasErrors() {
		return nil
	}
	if after.Config != v.Config {
		// The findings must not name the file of another request with the same text.
		after.Read(s.asStored(after.Config.Text))
		return TestError(s.TestFindings(after))
	}
	before := s.TestFindings(v)
	return TestError(slices.DeleteFunc(failed, func(d config.Diagnostic) bool { return slices.Contains(before, d) }))
}

// TestError returns the error for the findings of tests, or nil if none has failed.
func TestError(found config.Diagnostics) error {
	i := slices.IndexFunc(found, func(d config.Diagnostic) bool { return d.Severity == config.Error })
	if i < 0 {
		return nil
	}
	return &document.Error{
		Code: document.CodeInvalidConfig, Diagnostics: document.Diagnostics(found), Hint: "if the new result is intended, change the test first",
		Message: fmt.Sprintf("after this change, %s; nothing was changed", found[i].Summary),
	}
}
