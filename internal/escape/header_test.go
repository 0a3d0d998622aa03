package escape_test

import (
	"testing"

	"github.com/skeinlb/skein/internal/escape"
)

func TestOnlyTheOuterBlanksOfANameAreEscaped(t *testing.T) {
	if got, _ := fill(escape.OfHeader("X-User"), "@", escape.Name, " ann lee "); got != "%20ann lee%20" {
		t.Errorf("got %q", got)
	}
}
