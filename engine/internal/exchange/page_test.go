package exchange

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine/plan"
)

func TestNoErrorPageEndsBeforeTheNameOfItsBackend(t *testing.T) {
	for kind := range plan.Failure(255) {
		if before, after := meaning(kind); strings.HasSuffix(before, " ") && after == "" {
			t.Errorf("a page ends with %q", before)
		}
	}
}
