package standin

import (
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// Upstream is the copy of an upstream of nginx with the locations that use it, for a comparison in
// which servers fail. It has no checks, so only requests find a failure.
type Upstream struct {
	Name   string
	Backup []bool        // for each server; the first is no backup
	Uses   []draft.Place // The copy has the location "/N" for the use with the index N.

	// Write returns the blocks that serve the copy at Frontend(slot), with its servers at port 80 of
	// the slot's first addresses.
	Write func(slot int, unit time.Duration) string
}

// These are multiples of a unit. The uses with the shortest timeout give up on a slow server, and
// the others wait for it.
const (
	ShortTimeout = 2
	SlowResponse = 4
	LongTimeout  = 6
)
