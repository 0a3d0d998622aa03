package phrase

import (
	"fmt"
	"strings"

	"github.com/skeinlb/skein/internal/base/typo"
)

// Suggest is the hint for an unknown name: the nearest known one, or otherwise.
func Suggest(name string, known []string, otherwise string) string {
	best, near := 3, "" // a distance of three is no typing mistake any more
	for _, k := range known {
		if d := typo.Distance(strings.ToLower(name), strings.ToLower(k), best); d < best && d < len(k) {
			best, near = d, k
		}
	}
	if near == "" {
		return otherwise
	}
	return fmt.Sprintf("did you mean %q?", near)
}
