package h2

// These are the first bits of HPACK's representations (RFC 7541 6).
const (
	indexed      = 0x80
	withIndexing = 0x40
	sizeUpdate   = 0x20
	neverIndexed = 0x10
)

// refillAfter is how many bytes of fields may find no place before the table is emptied. So a
// connection that lasts for days learns the fields of a changed site.
const refillAfter = 64 << 10

// encoder writes the fields of one connection with a dynamic table. The peer must get
// every block that it writes, in that order.
type encoder struct {
	Index
	capacity int
	stale    bool // The next block empties the table, and announces the capacity.
	missed   int
}

// limit takes the peer's SETTINGS_HEADER_TABLE_SIZE.
func (e *encoder) limit(size uint32) {
	if n := int(min(size, tableSize)); n != e.capacity {
		e.capacity, e.stale = n, true
	}
}

// begin writes what has to be at the beginning of a block.
func (e *encoder) begin(dst []byte) []byte {
	if !e.stale {
		return dst
	}
	*e = encoder{capacity: e.capacity, Index: Index{data: e.data[:0], entries: e.entries[:0]}}
	dst = append(dst, sizeUpdate)
	if e.capacity > 0 {
		dst = AppendNumber(dst, sizeUpdate, 5, e.capacity)
	}
	return dst
}

// appendField writes a field whose name is in lower case.
func (e *encoder) appendField(dst, name, value []byte) []byte {
	if Volatile(name) {
		return AppendField(dst, name, value)
	}
	if i, ok := e.Find(name, value); ok {
		return AppendNumber(dst, indexed, 7, len(static)+e.Len()-1-i)
	}
	switch {
	case Sensitive(name):
		return AppendNeverIndexed(dst, name, value)
	case !e.Add(name, value, e.capacity):
		e.missed += len(value)
		e.stale = e.missed > refillAfter && e.Len() > 0
		return AppendField(dst, name, value)
	}
	i := staticName(name)
	dst = AppendNumber(dst, withIndexing, 6, i)
	if i == 0 {
		dst = AppendCoded(dst, 0, 7, name)
	}
	return AppendCoded(dst, 0, 7, value)
}
