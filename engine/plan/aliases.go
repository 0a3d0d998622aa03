package plan

import (
	"time"

	"github.com/skeinlb/skein/engine/internal/accounts"
	"github.com/skeinlb/skein/engine/internal/breaker"
	"github.com/skeinlb/skein/engine/internal/counter"
)

// State that outlives a plan is declared below engine/internal. Other packages use these names.
type (
	Counter   = counter.Counter
	Gauge     = counter.Gauge
	Histogram = counter.Histogram
	Times     = counter.Times

	Breaker   = breaker.Breaker
	Admission = breaker.Admission
	Culprit   = breaker.Culprit

	Ban   = accounts.Ban
	Usage = accounts.Usage
)

// BucketEnd returns where a bucket ends and the next one begins.
func BucketEnd(i int) time.Duration { return counter.BucketEnd(i) }
