package h2

// NameSet is a set of field names that may also contain others by chance. The zero value is empty.
//
// It carries the names that a sender has marked as never indexed, which a proxy has to mark too
// (RFC 7541 6.2.3). A false match only keeps one more field out of the table.
type NameSet uint64

// Add enters a name in lower case.
func (s *NameSet) Add(name []byte) { *s |= bitOf(name) }

// Has reports whether name may be in s.
func (s NameSet) Has(name []byte) bool { return s != 0 && s&bitOf(name) != 0 }

func bitOf(name []byte) NameSet {
	var hash uint32
	for _, c := range name {
		hash = hash*31 + uint32(c)
	}
	return 1 << (hash % 64)
}
