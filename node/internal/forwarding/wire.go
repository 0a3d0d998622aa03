package forwarding

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/skeinlb/skein/internal/network/director/forward"
)

// A frame is a series of records, each with a kind and a length of one byte. A receiver skips kinds
// that it does not know, and bytes at the end of a record. Numbers are big-endian. Times travel as
// ages in nanoseconds, because each host has its own clock.
const (
	recordOpened    = 1 // A connection has begun on the sender.
	recordKnown     = 2 // The sender has a connection in its table.
	recordClosed    = 3
	recordSticky    = 4
	recordListBegin = 5
	recordListEnd   = 6 // Since recordListBegin, the holder of an address has sent all its connections.
	recordProxied   = 7 // An engine serves this UDP flow.
)

// frameSize is where a frame is full.
const frameSize = 64 << 10

// frames collects records, and sends each frame that is full.
type frames struct {
	next []byte
	send func(frame []byte)
}

// add takes f.next with further records.
func (f *frames) add(frame []byte) {
	if f.next = frame; len(frame) >= frameSize {
		f.flush()
	}
}

func (f *frames) flush() {
	if len(f.next) > 0 {
		f.send(f.next)
		f.next = nil
	}
}

func appendRecord(b []byte, kind byte, body func([]byte) []byte) []byte {
	start := len(b)
	b = body(append(b, kind, 0))
	b[start+1] = byte(len(b) - start - 2)
	return b
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func appendFlow(b []byte, f forward.Flow) []byte {
	b = append(append(b, f.Source[:]...), f.Destination[:]...)
	return append(b, f.SourcePort[0], f.SourcePort[1], f.DestinationPort[0], f.DestinationPort[1], f.Protocol)
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func age(now, then forward.Time) uint64 { return uint64(max(0, now.Sub(then))) }

func appendEntry(b []byte, kind byte, e forward.Entry, now forward.Time) []byte {
	return appendRecord(b, kind, func(b []byte) []byte {
		b = appendFlow(appendFlow(b, e.Flow), e.Other)
		b = appendNumbers(b, e.ID, e.Frontend, e.Server, age(now, e.Born), age(now, e.Seen), age(now, e.Confirmed),
			e.BytesIn, e.BytesOut, uint64(e.Responses))
		return append(b, byte(e.Method), byte(e.State), bit(e.WasOpen), bit(e.ClientFIN), bit(e.ServerFIN))
	})
}

func appendClosed(b []byte, e forward.Entry) []byte {
	return appendRecord(b, recordClosed, func(b []byte) []byte { return appendNumbers(appendFlow(b, e.Flow), e.ID) })
}

func appendSticky(b []byte, k forward.StickyKey, e forward.StickyEntry, now forward.Time) []byte {
	return appendRecord(b, recordSticky, func(b []byte) []byte {
		return appendNumbers(append(b, k.Client[:]...), k.Table, e.Server, age(now, e.Used))
	})
}

func appendProxied(b []byte, flow forward.Flow, seen, now forward.Time) []byte {
	return appendRecord(b, recordProxied, func(b []byte) []byte { return appendNumbers(appendFlow(b, flow), age(now, seen)) })
}

func appendListEnd(b []byte, a forward.Address) []byte {
	return appendRecord(b, recordListEnd, func(b []byte) []byte { return append(b, a[:]...) })
}

var errShort = errors.New("a record about forwarded connections is too short")

// record reads the body of one record. Beyond its end it returns zeros and sets short.
type record struct {
	body  []byte
	now   forward.Time
	short bool
}

// nextRecord splits the first record from a frame.
func nextRecord(frame []byte, now forward.Time) (kind byte, r record, rest []byte, err error) {
	if len(frame) < 2 || len(frame) < 2+int(frame[1]) {
		return 0, record{}, nil, errShort
	}
	end := 2 + int(frame[1])
	return frame[0], record{body: frame[2:end], now: now}, frame[end:], nil
}

func (r *record) bytes(n int) []byte {
	if len(r.body) < n {
		r.short = true
		return make([]byte, n)
	}
	b := r.body[:n]
	r.body = r.body[n:]
	return b
}

func (r *record) number() uint64           { return binary.BigEndian.Uint64(r.bytes(8)) }
func (r *record) time() forward.Time       { return r.now.Add(-time.Duration(r.number())) }
func (r *record) address() forward.Address { return forward.Address(r.bytes(16)) }

func (r *record) flow() forward.Flow {
	return forward.Flow{
		Source: r.address(), Destination: r.address(),
		SourcePort: forward.Port(r.bytes(2)), DestinationPort: forward.Port(r.bytes(2)), Protocol: r.bytes(1)[0],
	}
}

func (r *record) entry() (e forward.Entry) {
	e.Flow, e.Other = r.flow(), r.flow()
	e.ID, e.Frontend, e.Server = r.number(), r.number(), r.number()
	e.Born, e.Seen, e.Confirmed = r.time(), r.time(), r.time()
	e.BytesIn, e.BytesOut, e.Responses = r.number(), r.number(), uint32(r.number())
	flags := r.bytes(5)
	e.Method, e.State = forward.Method(flags[0]), forward.State(flags[1])
	e.WasOpen, e.ClientFIN, e.ServerFIN = flags[2] != 0, flags[3] != 0, flags[4] != 0
	return e
}

func (r *record) sticky() (k forward.StickyKey, e forward.StickyEntry) {
	k.Client, k.Table = r.address(), r.number()
	return k, forward.StickyEntry{Server: r.number(), Used: r.time()}
}
