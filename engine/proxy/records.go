package proxy

import "time"

// A client can decrypt a TLS record only when all of it has arrived. A full record is larger than
// TCP's first congestion window, so its first byte would wait for another round trip.
const (
	firstRecord = 1300 // It fits into one packet.
	fullRecord  = 16 << 10

	// TCP begins with a small window again after a retransmission timeout without data.
	recordsRestartAfter = int64(250 * time.Millisecond)
)

// recordSizer makes the first records after a pause small. Each has half the size of all before it,
// which costs seven records more. crypto/tls can do this only once for a connection.
type recordSizer struct {
	sent   int // Bytes since the pause, until the records are full.
	lastAt int64
}

// next returns how many of n bytes are sealed in one call.
func (r *recordSizer) next(n int, now int64) int {
	if now-r.lastAt > recordsRestartAfter {
		r.sent = 0
	}
	r.lastAt = now
	if r.sent < 2*fullRecord {
		n = min(n, max(firstRecord, r.sent/2))
		r.sent += n
	}
	return n
}
