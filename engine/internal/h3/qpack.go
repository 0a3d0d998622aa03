package h3

import (
	"bufio"
	"errors"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// Requests have no dynamic table of QPACK (RFC 9204): the settings say that ours has no room, so
// each of their field sections stands for itself.

// head is the field section of a request as a header block of HTTP/2, and what the connection has to know of it.
type head struct {
	block    []byte
	connect  bool // the method is CONNECT
	bodiless bool // the method is HEAD: the response has no body
	bare     bool // requests with this method have no body as a rule
	empty    bool // Content-Length is 0
	sized    bool // there is a Content-Length
	priority []byte
	decoded  []byte // scratch for a name and a value
}

var errSection = errors.New("malformed field section")

// decode reads a field section, and stops when it has become more than most bytes: one byte of it can stand for sixty.
func (h *head) decode(in []byte, most int) error {
	*h = head{block: h.block[:0], decoded: h.decoded[:0]}
	inserts, in, ok := h2.Number(in, 8)
	if !ok || inserts != 0 {
		return errSection
	}
	if _, in, ok = h2.Number(in, 7); !ok { // the base, which only the dynamic table needs
		return errSection
	}
	for len(in) > 0 {
		if in, ok = h.field(in); !ok {
			return errSection
		}
		if len(h.block) > most {
			return errTooLarge
		}
	}
	return nil
}

// field reads one field line.
func (h *head) field(in []byte) (rest []byte, ok bool) {
	const ofStatic, ofStaticName = 0x40, 0x10
	var name, value []byte
	var neverIndexed bool
	h.decoded = h.decoded[:0]
	switch c := in[0]; {
	case c&0x80 != 0: // a whole entry
		i, rest, ok := h2.Number(in, 6)
		if !ok || c&ofStatic == 0 || i >= len(static) {
			return nil, false
		}
		h.note(static[i].name, static[i].value)
		h.block = append(h.block, hpacked[i]...)
		return rest, true
	case c&0x40 != 0: // the name of an entry
		i, rest, ok := h2.Number(in, 4)
		if !ok || c&ofStaticName == 0 || i >= len(static) {
			return nil, false
		}
		name, in = static[i].name, rest
		neverIndexed = c&0x20 != 0
	case c&0x20 != 0: // a literal name
		neverIndexed = c&0x10 != 0
		if name, in, ok = h.text(in, 3); !ok {
			return nil, false
		}
	default: // an entry of the dynamic table
		return nil, false
	}
	if value, in, ok = h.text(in, 7); !ok {
		return nil, false
	}
	h.note(name, value)
	if neverIndexed {
		h.block = h2.AppendNeverIndexed(h.block, name, value)
	} else {
		h.block = h2.AppendField(h.block, name, value)
	}
	return in, true
}

// text reads a string whose length has so many bits in the first byte. The bit before them says whether it is in the Huffman code.
func (h *head) text(in []byte, bits int) (s, rest []byte, ok bool) {
	if len(in) == 0 {
		return nil, nil, false
	}
	coded := in[0]&(1<<bits) != 0
	n, in, ok := h2.Number(in, bits)
	if !ok || n > len(in) {
		return nil, nil, false
	}
	s, rest = in[:n], in[n:]
	if coded {
		from := len(h.decoded)
		h.decoded, ok = h2.AppendDecoded(h.decoded, s)
		s = h.decoded[from:]
	}
	return s, rest, ok
}

// note remembers what a field says about the message as a whole.
func (h *head) note(name, value []byte) {
	switch string(name) {
	case ":method":
		switch string(value) {
		case "CONNECT":
			h.connect = true
		case "HEAD":
			h.bodiless, h.bare = true, true
		case "GET", "OPTIONS", "DELETE", "TRACE":
			h.bare = true
		}
	case "content-length":
		h.sized, h.empty = true, string(value) == "0"
	case "priority":
		h.priority = append([]byte{}, value...)
	}
}

// codedFrom is the length from which a value gets the Huffman code. Coding all of them costs 1 % of
// the CPU time of a small response, and saves some twenty bytes.
const codedFrom = 30

// appendField writes a field line without the dynamic table. marked is set if it has arrived as
// never indexed.
func appendField(dst, name, value []byte, marked bool) []byte {
	i, whole := staticEntry(name, value)
	if whole && !marked {
		return h2.AppendNumber(dst, 0xc0, 6, i)
	}
	var neverIndexed byte
	if marked || h2.Sensitive(name) {
		neverIndexed = 1
	}
	if i >= 0 {
		dst = h2.AppendNumber(dst, 0x50|neverIndexed<<5, 4, i)
	} else {
		dst = append(h2.AppendNumber(dst, 0x20|neverIndexed<<4, 3, len(name)), name...)
	}
	if len(value) < codedFrom {
		return append(h2.AppendNumber(dst, 0, 7, len(value)), value...)
	}
	return h2.AppendCoded(dst, 0, 7, value)
}

// staticEntry returns the entry that has the whole field, or else one with its name, or else -1.
func staticEntry(name, value []byte) (i int, whole bool) {
	entries := named[string(name)]
	for _, i := range entries {
		if string(static[i].value) == string(value) {
			return int(i), true
		}
	}
	if len(entries) == 0 {
		return -1, false
	}
	return int(entries[0]), false
}

// named has the entries of the static table by their names, hpacked each of them as HTTP/2 has it.
var named, hpacked = func() (map[string][]uint8, [len(static)][]byte) {
	n, h := map[string][]uint8{}, [len(static)][]byte{}
	for i, f := range static {
		n[string(f.name)] = append(n[string(f.name)], uint8(i))
		h[i] = h2.AppendField(nil, f.name, f.value)
	}
	return n, h
}()

// errEncoderStream is QPACK_ENCODER_STREAM_ERROR.
const errEncoderStream = 0x201

// readInstructions reads the client's encoder stream until it fails. Without a table, the only valid
// instruction sets its capacity to zero.
func readInstructions(in *bufio.Reader) error {
	const noCapacity = 0x20
	for range maxNuisance {
		instruction, err := in.ReadByte()
		if err != nil {
			return err
		}
		if instruction != noCapacity {
			break
		}
	}
	return misuse(errEncoderStream)
}
