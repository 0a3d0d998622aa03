package propose

import (
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/state"
)

// ShutOut names what refuses clients in after that before admits, or returns "". Those are the
// openings of the way back, so a mistyped host or a removed site shuts nobody out.
func (s *Proposer) ShutOut(before, after *state.View) string {
	all := change.Tightened(before.Config, after.Config)
	for _, f := range s.derive(after, before) {
		subject := strings.TrimPrefix(f.Name, f.Kind.Of(""))
		switch f.Kind {
		case document.EffectOpened, document.EffectLoginLost, document.EffectAdmitted:
			all = append(all, "an access rule of "+subject)
		case document.EffectUnknown:
			all = append(all, "what may be an access rule of "+subject)
		}
	}
	return phrase.List(all)
}
