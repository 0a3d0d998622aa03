package h2

import "bytes"

// Index is an encoder's copy of the dynamic table, for HPACK and QPACK. The zero value is empty.
//
// It evicts nothing. The fields that a site repeats are in its first responses, and a field that
// differs each time must not displace them. So each name gets only a few values.
type Index struct {
	data    []byte
	entries []entry
	next    int // The entry after the last one found: responses repeat the order of their fields.
}

// maxValues bounds the entries of one name. Once they are used, a party that controls a value can
// add no further guesses of another one (RFC 7541 7.1).
const maxValues = 6

// Len returns the number of entries.
func (x *Index) Len() int { return len(x.entries) }

// Find returns the number of a field's entry, from 0 for the oldest.
func (x *Index) Find(name, value []byte) (i int, ok bool) {
	i = x.next
	for range x.entries {
		if i == len(x.entries) {
			i = 0
		}
		e := x.entries[i]
		if int(e.value) == len(value) && x.named(e, name) && bytes.HasPrefix(x.data[int(e.at)+len(name):], value) {
			x.next = i + 1
			return i, true
		}
		i++
	}
	return 0, false
}

func (x *Index) named(e entry, name []byte) bool {
	return int(e.name) == len(name) && bytes.HasPrefix(x.data[e.at:], name)
}

// Add enters a field if it is worth a place in a table of that capacity, and reports whether it was.
func (x *Index) Add(name, value []byte, capacity int) bool {
	free := capacity - len(x.data) - len(x.entries)*entryCost
	need := len(name) + len(value) + entryCost
	if need > free {
		return false
	}
	values := 0
	for _, e := range x.entries {
		if x.named(e, name) {
			values++
		}
	}
	if values >= maxValues || values > 0 && need > free/2 {
		return false
	}
	x.entries = append(x.entries, entry{uint32(len(x.data)), uint16(len(name)), uint16(len(value))})
	x.data = append(append(x.data, name...), value...)
	return true
}

// Volatile reports whether the values of a field are too seldom the same to be indexed.
func Volatile(name []byte) bool {
	switch string(name) {
	case "date", "content-length", "etag", "last-modified", "expires", "age", "location", "content-range", "content-disposition", "x-request-id":
		return true
	}
	return false
}

// Sensitive reports whether a field may have a cookie or a credential. The size of a response would
// show whether a guess equals an indexed value (RFC 7541 7.1.3).
func Sensitive(name []byte) bool {
	for i, c := range name {
		for _, word := range secretWords[c&31] {
			if len(name)-i >= len(word) && string(name[i:i+len(word)]) == word {
				return true
			}
		}
	}
	return false
}

// secretWords has the parts of sensitive names, by the low bits of their first letter.
var secretWords = func() (by [32][]string) {
	for _, word := range []string{"cookie", "auth", "token", "secret", "session", "key", "csrf", "xsrf", "jwt", "password", "signature", "nonce"} {
		by[word[0]&31] = append(by[word[0]&31], word)
	}
	return by
}()
