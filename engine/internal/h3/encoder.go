package h3

import (
	"bufio"
	"encoding/binary"

	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// tableSize bounds the dynamic table of a connection's responses.
const tableSize = 4096

// encoder writes the field sections of one connection (RFC 9204). The zero value has no table.
//
// A section refers only to entries that the client has acknowledged, so no response waits for a
// lost packet of another one. No entry is evicted, so sections need not be tracked, and the
// Required Insert Count never wraps.
type encoder struct {
	index        h2.Index
	capacity     int
	acknowledged int
	instructions []byte     // These wait for the encoder stream.
	neverIndexed h2.NameSet // The caller sets it for each section.
	lines        []byte     // Scratch.
}

// appendSection writes the fields of a response, or its trailers.
func (e *encoder) appendSection(dst []byte, fields []h2.Field) []byte {
	required, lines := 0, e.lines[:0]
	for _, f := range fields {
		if e.neverIndexed.Has(f.Name) {
			lines = appendField(lines, f.Name, f.Value, true)
		} else if i, ok := e.entry(f); ok {
			required = max(required, i+1)
			lines = h2.AppendNumber(lines, 0x80, 6, e.acknowledged-1-i)
		} else {
			lines = appendField(lines, f.Name, f.Value, false)
		}
	}
	e.lines = lines
	if required == 0 {
		return append(append(dst, 0, 0), lines...)
	}
	dst = h2.AppendNumber(dst, 0, 8, required+1)
	dst = h2.AppendNumber(dst, 0, 7, e.acknowledged-required) // The Base is e.acknowledged.
	return append(dst, lines...)
}

// entry returns the entry that may stand for f. If there is none, it inserts one for later sections.
func (e *encoder) entry(f h2.Field) (i int, ok bool) {
	if e.capacity == 0 || h2.Volatile(f.Name) {
		return 0, false
	}
	if i, ok := e.index.Find(f.Name, f.Value); ok {
		return i, i < e.acknowledged
	}
	i, whole := staticEntry(f.Name, f.Value)
	if whole || h2.Sensitive(f.Name) || !e.index.Add(f.Name, f.Value, e.capacity) {
		return 0, false
	}
	b := e.instructions
	if e.index.Len() == 1 {
		b = h2.AppendNumber(append(b, streamEncoder), 0x20, 5, e.capacity)
	}
	if i >= 0 {
		b = h2.AppendNumber(b, 0xc0, 6, i)
	} else {
		b = h2.AppendCoded(b, 0x40, 5, f.Name)
	}
	e.instructions = h2.AppendCoded(b, 0, 7, f.Value)
	return 0, false
}

// acknowledge takes an Insert Count Increment, and reports whether it is valid.
func (e *encoder) acknowledge(n uint64) bool {
	if n == 0 || n > uint64(e.index.Len()-e.acknowledged) {
		return false
	}
	e.acknowledged += int(n)
	return true
}

// sendInstructions sends new entries, if QUIC takes them now. Otherwise they go with a later
// response. The caller holds c.mu.
func (c *conn) sendInstructions() {
	if len(c.encoder.instructions) == 0 {
		return
	}
	if c.encoderStream == nil {
		s, err := c.OpenUniStream()
		if err != nil {
			return
		}
		s.SetPriority(0, false)
		c.encoderStream = s
	}
	if c.encoderStream.TryWriteAll(c.encoder.instructions) == nil {
		c.encoder.instructions = nil
	}
}

// errDecoderStream is QPACK_DECODER_STREAM_ERROR.
const errDecoderStream http3.ErrCode = 0x202

// readAcknowledgements reads the client's decoder stream until it fails. Acknowledgements of
// sections and cancellations of streams mean nothing to this encoder.
func (c *conn) readAcknowledgements(in *bufio.Reader) error {
	for {
		first, err := in.ReadByte()
		if err != nil {
			return err
		}
		mask := byte(0x3f)
		if first&0x80 != 0 {
			mask = 0x7f
		}
		n := uint64(first & mask)
		if n == uint64(mask) {
			more, err := binary.ReadUvarint(in)
			if err != nil {
				return err
			}
			n += min(more, 1<<62)
		}
		isIncrement := first&0xc0 == 0
		c.mu.Lock()
		c.decoderCredit--
		valid := !isIncrement || c.encoder.acknowledge(n)
		flood := c.decoderCredit < -maxNuisance
		c.mu.Unlock()
		switch {
		case !valid:
			return misuse(errDecoderStream)
		case flood:
			return misuse(http3.ErrCodeExcessiveLoad)
		}
	}
}
