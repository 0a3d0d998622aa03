package parent

import (
	"slices"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/config"
)

// Unlisted returns the files of c that the parent opens only if `read_paths` or `write_paths` has
// them, sorted.
func Unlisted(c *config.Config) (read, write []string) {
	usual := newPolicy(Options{})
	for _, p := range Paths(nil, c) {
		if _, err := usual.checkPath(p.op, p.Name); err == nil {
			continue
		}
		if p.Writes() {
			write = append(write, p.Name)
		} else if p.op == privsep.OpRead {
			read = append(read, p.Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(read))), slices.Compact(slices.Sorted(slices.Values(write)))
}
