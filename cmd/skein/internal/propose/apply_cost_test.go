package propose

import (
	"slices"
	"testing"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
)

func TestApplyParsesTheStoredTextOnlyWithoutAFittingPlan(t *testing.T) {
	now := &document.ConfigDocument{Revision: document.Revision{Number: 3}, Text: `list "office" {}`}
	planned := []document.Change{{Kind: "remove", Object: "planned"}}
	for name, c := range map[string]struct {
		plan *document.Plan
		want string
	}{
		"fitting":          {&document.Plan{BasedOn: 3, Changes: planned, Outages: []string{}}, "planned"},
		"refused":          {nil, `list "office"`},
		"old agent":        {&document.Plan{BasedOn: 3, Changes: planned}, `list "office"`},
		"another revision": {&document.Plan{BasedOn: 4, Changes: planned, Outages: []string{}}, `list "office"`},
	} {
		got := difference(now, "", c.plan)
		if !slices.EqualFunc(got, []string{c.want}, func(ch document.Change, object string) bool { return ch.Object == object }) {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

// The cli is nil, so the test panics if the agent is asked for the stored text.
func TestARemovedServerIsNoReasonToLookForRemovedSites(t *testing.T) {
	p := &document.Plan{Changes: []document.Change{{Kind: "remove", Object: config.ServerObject("shop", "s1")}}}
	if err := confirmRemovedSites(t.Context(), nil, new(cobra.Command), p, ""); err != nil {
		t.Error(err)
	}
}
