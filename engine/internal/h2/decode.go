package h2

// A Block is a decoded header block: its fields in order of arrival, pseudo-header fields included. It is used again for the next one.
type Block struct {
	Fields []Field
	Over   bool // more than the limits allow; what is beyond them was decoded and thrown away

	NeverIndexed NameSet

	asked // of a request

	size, crumbs int    // These count the bytes as a head of HTTP/1.1 has them, and the cookies.
	excess       int    // fields that were thrown away
	text         []byte // what Fields point into
	decoded      []byte // strings of the field at hand that were in the Huffman code
}

// Field is one field of a header block.
type Field struct{ Name, Value []byte }

// Limits bound a header block.
type Limits struct {
	Size   int // of names and values together
	Fields int
}

// decode reads a whole header block, and keeps in t what the encoder wants remembered. It reports false for what no encoder may write: the two sides
// then have different tables, and the connection is lost.
func (b *Block) decode(t *table, in []byte, lim Limits) bool {
	b.Fields, b.text, b.Over, b.excess = b.Fields[:0], b.text[:0], false, 0
	b.size, b.crumbs, b.NeverIndexed = 0, 0, 0
	for first := true; len(in) > 0; first = false {
		var name, value []byte
		var ok bool
		switch c := in[0]; {
		case c&0x80 != 0: // an entry of a table
			var i int
			if i, in, ok = Number(in, 7); ok {
				name, value, ok = t.lookup(i)
			}
		case c&0xe0 == 0x20: // another size of the table: before all fields
			var n int
			if n, in, ok = Number(in, 5); !ok || !first || n > tableSize {
				return false
			}
			t.resize(n)
			if len(in) > 0 && in[0]&0xe0 == 0x20 { // down and up again, that it be emptied
				if n, in, ok = Number(in, 5); !ok || n > tableSize {
					return false
				}
				t.resize(n)
			}
			continue
		default:
			name, value, in, ok = b.literal(t, in)
			if c&0xf0 == neverIndexed {
				b.NeverIndexed.Add(name)
			}
		}
		if !ok {
			return false
		}
		b.take(name, value, lim)
	}
	return true
}

// literal reads a field that is spelled out, its value at least.
func (b *Block) literal(t *table, in []byte) (name, value, rest []byte, ok bool) {
	b.decoded = b.decoded[:0]
	remember, bits := in[0]&0x40 != 0, 4
	if remember {
		bits = 6
	}
	i, in, ok := Number(in, bits)
	switch {
	case !ok:
		return nil, nil, nil, false
	case i == 0:
		name, in, ok = b.str(in)
	default:
		name, _, ok = t.lookup(i)
	}
	if !ok {
		return nil, nil, nil, false
	}
	if value, in, ok = b.str(in); !ok {
		return nil, nil, nil, false
	}
	if remember {
		t.add(name, value)
		if i != 0 && t.len() > 0 { // the name's former bytes may be gone
			name, value = t.get(0)
		}
	}
	return name, value, in, true
}

// maxCrumbs bounds the cookies that count as one field. Browsers keep 180 for each domain.
const maxCrumbs = 1000

// take copies a field to where it stays.
func (b *Block) take(name, value []byte, lim Limits) {
	n := len(b.text)
	if string(name) == "cookie" && b.crumbs < maxCrumbs { // All are one field (RFC 9113 8.2.3).
		b.size += len("; ") + len(value)
		b.crumbs++
	} else {
		b.size += len(name) + len(value)
	}
	if b.Over || len(b.Fields)-b.crumbs >= lim.Fields || b.size > lim.Size {
		b.Over = true
		b.excess++
		return
	}
	if need := n + len(name) + len(value); need > cap(b.text) { // Fields may point into the former one
		b.text = append(make([]byte, 0, max(need, min(lim.Size, max(2*cap(b.text), 4<<10)))), b.text...)
	}
	mid := n + len(name)
	b.text = append(append(b.text, name...), value...)
	b.Fields = append(b.Fields, Field{b.text[n:mid:mid], b.text[mid:len(b.text):len(b.text)]})
}

// str reads a string. One that is not in the Huffman code stays where it is.
func (b *Block) str(in []byte) (s, rest []byte, ok bool) {
	if len(in) == 0 {
		return nil, nil, false
	}
	coded := in[0]&0x80 != 0
	n, in, ok := Number(in, 7)
	if !ok || n > len(in) {
		return nil, nil, false
	}
	s, rest = in[:n], in[n:]
	if coded {
		from := len(b.decoded)
		b.decoded, ok = AppendDecoded(b.decoded, s)
		s = b.decoded[from:]
	}
	return s, rest, ok
}

// lookup finds an entry of the static table or, behind it, of t.
func (t *table) lookup(i int) (name, value []byte, ok bool) {
	switch {
	case i <= 0:
		return nil, nil, false
	case i < len(static):
		return staticBytes[i].Name, staticBytes[i].Value, true
	case i-len(static) < t.len():
		name, value = t.get(i - len(static))
		return name, value, true
	}
	return nil, nil, false
}

// Number reads an integer whose first byte has so many bits for it (RFC 7541 5.1). None that means anything is larger than 2^28.
func Number(in []byte, bits int) (n int, rest []byte, ok bool) {
	if len(in) == 0 {
		return 0, nil, false
	}
	most := 1<<bits - 1
	n, in = int(in[0])&most, in[1:]
	if n < most {
		return n, in, true
	}
	for shift := 0; shift < 28 && len(in) > 0; shift += 7 {
		c := in[0]
		in = in[1:]
		n += int(c&0x7f) << shift
		if c&0x80 == 0 {
			return n, in, true
		}
	}
	return 0, nil, false
}

// staticBytes is static as what decoding gives.
var staticBytes = func() (out [len(static)]Field) {
	for i, f := range static {
		out[i] = Field{[]byte(f.name), []byte(f.value)}
	}
	return out
}()
