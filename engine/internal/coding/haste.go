package coding

import "time"

const (
	backlog  = 2 // With so many bodies waiting for their turn, a loop is in haste.
	hasteFor = int64(time.Second)
)

// Haste decides when a loop prefers gzip, which needs the least CPU. It outlasts the queue that
// began it: with the better coding, that would build up again at once. The zero value is ready.
type Haste struct{ until int64 }

// Lasts reports whether a body that begins now, while so many wait, should get gzip. The time is
// in nanoseconds.
func (h *Haste) Lasts(now int64, waiting int) bool {
	if waiting >= backlog {
		h.until = now + hasteFor
	}
	return now < h.until
}
