package importer

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/internal/testkit/golden"
)

// -rewrite writes the table.
func TestTheManualHasTheKnownDifferences(t *testing.T) {
	const page, head = "../docs/reference/importing.md", "| Request | The original | skein |\n|---|---|---|\n"
	text, err := os.ReadFile(page)
	before, rest, found := strings.Cut(string(text), head)
	if err != nil || !found {
		t.Fatalf("%s has no table of differences: %v", page, err)
	}
	table := head
	for _, k := range draft.KnownDifferences {
		table += fmt.Sprintf("| %s | %s | %s |\n", k.Request, k.Original, k.Skein)
	}
	_, after, _ := strings.Cut(rest, "\n\n")
	golden.File(t, page, before+table+"\n"+after)
}
