package sharing

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/skeinlb/skein/engine/plan"
)

// A frame begins with its kind, and a receiver skips the kinds that it does not know. Keys and IDs
// have eight bytes, other numbers are unsigned varints, and names have their length before them.
const (
	frameUsage    = 1 // A limit's name; for each account its key, count, open, ahead and ban.
	frameClaims   = 2 // A serial; for each server its ID, places, demand and open.
	frameReceipts = 3 // For each node its name, and the serial of its claims.
)

var errFrame = errors.New("a frame about limits is not complete")

func appendName(b []byte, name string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(name))), name...)
}

func appendRecord(b []byte, key uint64, numbers ...int64) []byte {
	b = binary.BigEndian.AppendUint64(b, key)
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(max(0, n)))
	}
	return b
}

// reader reads a frame. After the first error it is empty, and returns zeros.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) bytes(n uint64) []byte {
	if uint64(len(r.rest)) < n {
		r.rest, r.err = nil, errFrame
		return make([]byte, 8)
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) number() int64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || int64(n) < 0 {
		r.rest, r.err = nil, errFrame
		return 0
	}
	r.rest = r.rest[size:]
	return int64(n)
}

func (r *reader) key() uint64  { return binary.BigEndian.Uint64(r.bytes(8)) }
func (r *reader) name() string { return string(r.bytes(uint64(r.number()))) }

// No account has the key 0, so a record with it can carry the Interval of the following ones in the
// place of ahead.
const intervalKey = 0

func encodeUsage(limit string, all []plan.Usage) []byte {
	b := appendName([]byte{frameUsage}, limit)
	var interval time.Duration
	for _, u := range all {
		if u.Interval != interval {
			interval = u.Interval
			b = appendRecord(b, intervalKey, 0, 0, int64(interval), 0)
		}
		b = appendRecord(b, u.Key, int64(u.Count), int64(u.Open), int64(u.Ahead), int64(u.Ban))
	}
	return b
}

func decodeUsage(body []byte) (limit string, all []plan.Usage, err error) {
	r := reader{rest: body}
	var interval time.Duration
	for limit = r.name(); len(r.rest) > 0; {
		u := plan.Usage{
			Key: r.key(), Count: uint32(r.number()), Open: int32(r.number()), Ahead: time.Duration(r.number()), Ban: time.Duration(r.number()),
			Interval: interval,
		}
		if u.Key == intervalKey {
			interval = u.Ahead
		} else {
			all = append(all, u)
		}
	}
	return limit, all, r.err
}

func encodeClaims(serial uint64, claims map[uint64]claim) []byte {
	b := appendRecord([]byte{frameClaims}, serial)
	for id, c := range claims {
		b = appendRecord(b, id, c.places, c.demand, c.open)
	}
	return b
}

func decodeClaims(body []byte) (serial uint64, claims map[uint64]claim, err error) {
	r := reader{rest: body}
	for serial, claims = r.key(), map[uint64]claim{}; len(r.rest) > 0; {
		id := r.key()
		claims[id] = claim{r.number(), r.number(), r.number()}
	}
	return serial, claims, r.err
}

func encodeReceipts(serials map[string]uint64) []byte {
	b := []byte{frameReceipts}
	for node, serial := range serials {
		b = appendRecord(appendName(b, node), serial)
	}
	return b
}

// decodeReceipt returns the serial for one node, or zero.
func decodeReceipt(body []byte, node string) (serial uint64, err error) {
	r := reader{rest: body}
	for len(r.rest) > 0 {
		if name, n := r.name(), r.key(); name == node {
			serial = n
		}
	}
	return serial, r.err
}
